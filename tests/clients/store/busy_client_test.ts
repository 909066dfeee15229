/** Tests of a busy client with etcd's own library, whose many pings must not count as a flood. */
import assert from "node:assert/strict";
import { systemTest } from "../../system/tools.ts";
import { connect, Etcdctl, startAlone, withDirectory } from "../../system/store/member_process.ts";

const PUTS = 9_000;
const AT_ONCE = 3;

systemTest(
  "a busy etcdctl watch keeps its connection",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const member = await startAlone("balsa", directory);
      const store = await connect(member.url);
      const watch = new Etcdctl("3.5", member.url).spawn(["watch", "--prefix", "k", "--rev=1"]);
      try {
        const bytes = (text: string) => new TextEncoder().encode(text);
        const write = async () => {
          for (let i = 0; i < PUTS / AT_ONCE; i++) {
            const response = await store.put({ kind: "put", key: bytes("key"), value: bytes("x") });
            assert.equal(response.kind, "put");
          }
        };
        const heard = countLines(watch.stdout, 3 * PUTS);
        await Promise.all(Array.from({ length: AT_ONCE }, write));
        assert.equal(await heard, 3 * PUTS, "three lines an event");
        assert.doesNotMatch(member.log, /refused/);
      } finally {
        watch.kill("SIGKILL");
        await watch.stdin.close();
        await watch.stderr.cancel();
        await watch.status;
        await store.close();
        await member.stop();
      }
    }),
);

async function countLines(stream: ReadableStream<Uint8Array>, wanted: number): Promise<number> {
  let lines = 0;
  for await (const chunk of stream) {
    for (const byte of chunk) if (byte === 10) lines++;
    if (lines >= wanted) break;
  }
  return lines;
}
