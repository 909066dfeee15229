/**
 * Tests of a store leader that crashes or becomes unresponsive during writes: the others continue
 * within two seconds.
 */
import { systemTest } from "../../system/tools.ts";
import { ServerGroup, type TestServer } from "../../system/servers/group.ts";
import { assertHolds, Writer } from "../../system/servers/writer.ts";
import { assertInTime } from "../../time_limit.ts";

/** The documented limit. */
const LONGEST_MILLIS = 2_000;

systemTest(
  "a crashed or unresponsive store leader loses no acknowledged write",
  [],
  async () => {
    const group = await ServerGroup.create();
    const written: string[] = [];
    /** @returns the leader, which something was done to while others took writes */
    const without = async (act: (leader: TestServer) => Promise<void>): Promise<TestServer> => {
      const leader = await group.leader();
      const others = servers.filter(({ name }) => name !== leader.name);
      const writers = others.map((server) => new Writer(server));
      await Promise.all(writers.map((writer) => writer.more(10)));
      writers.forEach((writer) => writer.forgetLongest());
      await act(leader);
      await Promise.all(writers.map((writer) => writer.more(20)));
      for (const writer of writers) {
        const { longestMillis } = writer;
        written.push(...await writer.stop());
        assertInTime("the slowest write", longestMillis, LONGEST_MILLIS);
      }
      return leader;
    };
    const servers: TestServer[] = [];
    try {
      servers.push(await group.start("one"));
      servers.push(await group.join("two", servers[0]), await group.join("three", servers[0]));
      const silent = await without(({ pid }) => Promise.resolve(Deno.kill(pid, "SIGSTOP")));
      Deno.kill(silent.pid, "SIGCONT");
      const dead = await without((leader) => leader.kill());
      servers[servers.indexOf(dead)] = await group.start(dead.name);
      for (const server of servers) await assertHolds(server, written);
    } finally {
      await group.close();
    }
  },
);
