/**
 * Tests of a custom policy in a running scheduler: it is called, reloaded, and ignored if it hangs.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { until } from "../../../tests/until.ts";
import { checkPolicy } from "./follow_policy.ts";
import {
  checkEndsWithScheduler,
  directory,
  fileOf,
  start,
} from "../../../tests/support/followed_policies.ts";

const preferring = (name: string) => `export default {
    filter: (_pod: unknown, node: { name: string }) => node.name !== "c" || "c is mine",
    score: (_pod: unknown, node: { name: string }) => node.name === "${name}" ? 90 : 10,
  };`;

Deno.test("the policy decides, and is replaced when its file changes", async () => {
  const path = await fileOf("mine.ts", preferring("b"));
  const { policy, place, logged, scheduler } = await start(path);
  try {
    assert.deepEqual([place(), place()], ["b", "b"]);
    const changed = Promise.withResolvers<void>();
    policy.onChange = () => {
      scheduler.table.reconsider();
      changed.resolve();
    };
    await Deno.writeTextFile(path, preferring("a"));
    await changed.promise;
    assert.equal(place(), "a");
    assert.deepEqual(logged, ["reloaded the scheduling policy after a change of its file: "]);
  } finally {
    policy.stop();
  }
});

Deno.test("a version that never loads does not delay the next one", async () => {
  const path = await fileOf("slow.ts", preferring("b"));
  const { policy, place, logged } = await start(path);
  try {
    policy.fail("for this test");
    const mark = join(directory, "loading");
    await Deno.writeTextFile(
      path,
      `Deno.writeTextFileSync(${JSON.stringify(mark)}, ""); for (;;);`,
    );
    await until(() => Deno.stat(mark).then(() => true, () => false));
    await Deno.writeTextFile(path, preferring("a"));
    await until(() => logged.length === 3);
    assert.equal(
      logged[1],
      "invalid scheduling policy; none is used: its file changed before it had loaded",
    );
    assert.equal(place(), "a");
  } finally {
    policy.stop();
  }
});

Deno.test("a policy that never returns is disabled; the result of one that throws is ignored", async () => {
  const hanging = "export default { score() { for (;;); } };";
  const hung = await start(await fileOf("hangs.js", hanging), 300);
  const first = hung.place();
  assert(["a", "b", "c"].includes(first));
  // Other scores spread pods, like without a policy.
  assert.notEqual(hung.place(), first);
  assert.equal(hung.logged.length, 1);
  assert.match(hung.logged[0], /ignoring it until its file changes: score took more than 0.3 s/);
  hung.policy.stop();

  const throwing = "export default { score() { throw new Error('no') } };";
  const failed = await start(await fileOf("throws.js", throwing));
  assert.notEqual(failed.place(), failed.place());
  assert.deepEqual(failed.logged, [
    "scheduling policy failed; its result was ignored: no (throws.js, line 1)",
  ]);
  failed.policy.stop();
});

Deno.test("whole columns of scores are accepted, and an invalid policy is rejected", async () => {
  const columns = `export default { scoreRows(_pod, nodes, scores, from, to) {
    for (let row = from; row < to; row++) scores[row] = 50 - nodes.podCount[row] + row;
  } };`;
  const { policy, place } = await start(await fileOf("columns.js", columns));
  assert.equal(place(), "c");
  policy.stop();
  await assert.rejects(checkPolicy(await fileOf("none.js", "export const x = 1")), /no default/);
  await assert.rejects(checkPolicy(await fileOf("odd.js", "export default (")), /can't be loaded/);
  await assert.rejects(checkPolicy(join(directory, "absent.js")), /can't be loaded/);
});

Deno.test("a cluster accepts built-in names, and rejects other names and oracles", async () => {
  for (const name of ["fgd", "easy-backfill"]) assert.equal(await checkPolicy(name), name);
  await assert.rejects(checkPolicy("easy"), /neither a .ts or .py file nor one of .*easy-backfill/);
  const oracle = await fileOf(
    "oracle.js",
    "export default { oracle: true, order: (job) => job.durationMillis };",
  );
  await assert.rejects(checkPolicy(oracle), /it is an oracle/);
});

Deno.test("the endless loop of a policy ends if the scheduler is killed", () =>
  checkEndsWithScheduler(
    "loops.js",
    "export default { score() { console.log(Deno.pid); for (;;); } };",
  ));
