/** Tests of one volume's reconciler, with random arrivals, departures, delays and failures. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { settle } from "../../machine/manual_clock.ts";
import { VolumeReconciler } from "./volume_reconciler.ts";

const PODS = ["a", "b", "c"];
const EVENT = fc.record({
  kind: fc.constantFrom("arrive", "leave", "succeed", "succeed", "succeed", "fail"),
  index: fc.nat(2),
});

class Machine {
  readonly violations: string[] = [];
  readonly records = new Set<string>();
  readonly mounts = new Set<string>();
  readonly calls: PromiseWithResolvers<void>[] = [];
  isStaged = false;
  readonly reconciler = new VolumeReconciler({
    unpublish: ({ directory }) => this.call().then(() => void this.mounts.delete(directory)),
    unstage: async () => {
      await this.call();
      this.check(this.mounts.size === 0, "unstaged under a mount");
      this.isStaged = false;
    },
    forget: async ({ directory }) => {
      await this.call();
      this.check(!this.mounts.has(directory), "a mount has no record");
      this.records.delete(directory);
      this.check(!this.isStaged || this.records.size > 0, "a staged volume has no record");
    },
    onUnused: () => this.check(!this.isStaged && this.records.size === 0, "unused too early"),
  });

  check(isRight: boolean, violation: string): void {
    if (!isRight) this.violations.push(violation);
  }

  call(): Promise<void> {
    this.calls.push(Promise.withResolvers());
    return this.calls.at(-1)!.promise;
  }

  /** A call that fails has had its effect. */
  arrive(directory: string): Promise<void> {
    return this.reconciler.want({ directory, podUid: directory }, async (note) => {
      await this.call();
      this.records.add(directory);
      note("recorded");
      await this.call();
      note("staged");
      this.isStaged = true;
      await this.call();
      note("mounted");
      this.check(this.isStaged, "published without being staged");
      this.mounts.add(directory);
      await this.call();
    });
  }
}

Deno.test("a volume is never unstaged under a pod, and nothing remains after the last one", async () => {
  await fc.assert(fc.asyncProperty(fc.array(EVENT, { size: "large" }), async (events) => {
    const machine = new Machine();
    const leave = (pod: string) => machine.reconciler.release(pod);
    for (const { index, kind } of events) {
      if (kind === "arrive") machine.arrive(PODS[index]).catch(() => {});
      else if (kind === "leave") leave(PODS[index]).catch(() => {});
      else {
        const [call] = machine.calls.splice(index % Math.max(1, machine.calls.length), 1);
        if (kind === "fail") call?.reject(new Error("failed"));
        else call?.resolve();
      }
      for (let turn = 0; turn < 10; turn++) await null;
    }
    const leaving = Promise.all(PODS.map(leave));
    do {
      for (const call of machine.calls.splice(0)) call.resolve();
      await settle();
    } while (machine.calls.length > 0);
    await leaving;
    assert.deepEqual(machine.violations, []);
    assert.deepEqual([machine.isStaged, machine.mounts.size, machine.records.size], [false, 0, 0]);
  }));
});
