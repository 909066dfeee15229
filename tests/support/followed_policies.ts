/** A scheduler that follows the file of a policy. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { EMPTY_NODE, EMPTY_POD, EMPTY_SPEC, Scheduler } from "../../scheduler/mod.ts";
import { until } from "../until.ts";
import { systemClock } from "../../agents/machine/clock.ts";
import { withPolicy } from "../../agents/kube_scheduler/policy/cluster_policy.ts";
import { FollowedPolicy } from "../../agents/kube_scheduler/policy/follow_policy.ts";

export const directory = await Deno.makeTempDir();
addEventListener("unload", () => Deno.removeSync(directory, { recursive: true }));

export async function fileOf(name: string, text: string): Promise<string> {
  const path = join(directory, name);
  await Deno.writeTextFile(path, text);
  return path;
}

/** A scheduler with three nodes that all have sufficient resources. */
export async function start(path: string, deadlineMillis = 30_000) {
  const logged: string[] = [];
  const policy = await FollowedPolicy.start({
    path,
    clock: systemClock,
    log: (message, { error = "" }) => void logged.push(`${message}: ${error}`),
    deadlineMillis,
  });
  const scheduler = new Scheduler(withPolicy({ seed: 1 }, policy.plugin));
  for (const name of ["a", "b", "c"]) {
    const allocatable = { ...EMPTY_NODE.allocatable, cpuMilli: 1e6, memoryBytes: 1e12 };
    scheduler.setNode({ ...EMPTY_NODE, name, allocatable, allowedPods: 100 }, 0);
  }
  let count = 0;
  const place = () => {
    const template = scheduler.templates.intern(EMPTY_SPEC);
    const uid = String(count++);
    scheduler.setPending({ ...EMPTY_POD, uid, name: uid, template }, "default-scheduler", 0);
    const [action] = scheduler.plan(0, 1);
    assert(action.kind !== "reject");
    return action.nodeName;
  };
  return { policy, place, logged, scheduler };
}

/** @param text a policy whose `score` prints its process ID, and then never returns */
export async function checkEndsWithScheduler(name: string, text: string): Promise<void> {
  const program = `
      import { PolicyProcess } from "${
        import.meta.resolve("../../agents/kube_scheduler/policy/process/policy_process.ts")
      }";
      const process = new PolicyProcess(${
        JSON.stringify({ path: await fileOf(name, text), text })
      });
      process.loaded();
      console.error = (pid) => [console.log(pid), Deno.kill(Deno.pid, "SIGKILL")];
      process.request({ request: "score", pod: { gpu: null }, nodes: [{}] }, 60_000);`;
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", program] })
    .output();
  const pid = new TextDecoder().decode(stdout).trim();
  assert.match(pid, /^\d+$/);
  const state = () => Deno.readTextFile(`/proc/${pid}/status`).catch(() => "State: Z");
  await until(async () => /State:\s+Z/.test(await state()));
}
