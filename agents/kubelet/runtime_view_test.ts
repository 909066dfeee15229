/** Tests of the kubelet's cached state of the runtime. */
import assert from "node:assert/strict";
import { fakeRuntime } from "../../tests/fakes/container_runtime.ts";
import { ManualClock } from "../machine/manual_clock.ts";
import type { EndEvents, SandboxConfig } from "./runtime_port.ts";
import { NO_RUNTIME_STATE, RuntimeView } from "./runtime_view.ts";

function start() {
  const clock = new ManualClock();
  const runtime = fakeRuntime(() => {});
  const changes: string[] = [];
  let ends = 0;
  const onChange = (uid: string) => changes.push(uid);
  const view = new RuntimeView({ runtime, clock, onChange, onEnded: () => ends++ });
  const run = (uid: string) =>
    runtime.runSandbox({ metadata: { uid, attempt: 0 } } as SandboxConfig, "");
  return { changes, clock, ends: () => ends, run, runtime, view };
}

Deno.test("refreshing one pod does not change the state of others", async () => {
  const { changes, run, runtime, view } = start();
  const first = await run("a");
  await view.relist();
  await run("b");
  await runtime.stopSandbox(first);
  await view.look("b");
  assert.deepEqual(changes, ["a", "b"]);
  assert.equal(view.of("a").sandboxes[0].ready, true);
  await view.relist();
  assert.deepEqual(changes, ["a", "b", "a"]);
  assert.equal(view.of("a").sandboxes[0].ready, false);
});

Deno.test("a late response does not replace newer state", async () => {
  const { run, runtime, view } = start();
  const { listSandboxes } = runtime;
  const responses = Promise.withResolvers<void>();
  runtime.listSandboxes = async () => {
    const listed = await listSandboxes();
    await responses.promise;
    return listed;
  };
  const early = view.relist();
  runtime.listSandboxes = listSandboxes;
  const id = await run("a");
  await view.look("a");
  responses.resolve();
  await early;
  assert.equal(view.of("a").sandboxes.length, 1);

  const late = Promise.withResolvers<void>();
  runtime.listSandboxes = async () => {
    const listed = await listSandboxes();
    await late.promise;
    return listed;
  };
  const before = view.relist();
  runtime.listSandboxes = listSandboxes;
  await runtime.removeSandbox(id);
  await view.look("a");
  late.resolve();
  await before;
  assert.equal(view.of("a"), NO_RUNTIME_STATE);
  assert.deepEqual([...view.pods()], []);
});

Deno.test("a runtime with container events is listed after an event, and otherwise every 30 s", async () => {
  const { clock, ends, runtime, view } = start();
  await view.relist();
  assert.equal(view.isDue, true, "this one never tells");

  let events: EndEvents | undefined;
  runtime.followEnds = (given) => {
    events = given;
    return Promise.resolve(() => {});
  };
  clock.jump(30_000);
  await view.relist();
  assert.equal(view.isDue, true, "something may have ended before it began to tell");
  clock.jump(3_000);
  assert.equal(view.isDue, false);
  events!.onEnded();
  assert.deepEqual([ends(), view.isDue], [1, true]);
  clock.jump(3_000);
  assert.equal(view.isDue, false);
  clock.jump(24_000);
  assert.equal(view.isDue, true, "half a minute has passed");
  await view.relist();
  assert.equal(view.isDue, false);
  events!.onLost();
  assert.equal(view.isDue, true);
});
