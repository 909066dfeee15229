/** Compares the throughput that `etcdctl check perf` measures in a minute. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { systemTest } from "../system/tools.ts";
import {
  Etcdctl,
  type MemberProcess,
  startAlone,
  withDirectory,
} from "../system/store/member_process.ts";

systemTest(
  "etcdctl check perf has similar results for a member and etcd",
  ["etcd-3.5", "etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const [ours, etcd] = await Promise.all([
        startAlone("balsa", join(directory, "ours")),
        startAlone("etcd-3.5", join(directory, "etcd")),
      ]);
      try {
        // Both at the same time, so that other load on the machine affects both.
        const [got, expected] = await Promise.all([ours, etcd].map(checkPerf));
        assert.ok(
          got.writesPerSecond >= 0.9 * expected.writesPerSecond,
          `--- ours\n${got.text}\n--- etcd\n${expected.text}`,
        );
      } finally {
        await Promise.all([ours.stop(), etcd.stop()]);
      }
    }),
);

/** A minute of the tool's smallest load, 150 writes per second; all must succeed. */
async function checkPerf({ url }: MemberProcess) {
  const { stdout, stderr } = await new Etcdctl("3.5", url).try(["check", "perf", "--load=s"]);
  const text = stdout + stderr;
  assert.doesNotMatch(text, /too many errors/i);
  const throughput = /Throughput (?:is|too low:) (\d+) writes\/s/.exec(text);
  assert.ok(throughput !== null, text);
  return { text, writesPerSecond: Number(throughput[1]) };
}
