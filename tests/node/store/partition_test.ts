/** Tests of three real members whose links are cut. */
import assert from "node:assert/strict";
import { run } from "../../system/cluster.ts";
import { requireTool, systemTest } from "../../system/tools.ts";
import { Group, Load } from "../../system/store/group.ts";
import { type MemberOptions, withDirectory } from "../../system/store/member_process.ts";

systemTest(
  "three members in separate networks are disconnected under load",
  ["etcdctl-3.5", "ip", "root"],
  () =>
    withDirectory(async (directory) => {
      const network = await Network.make();
      const group = await Group.start({ directory, place: (index) => network.place(index) });
      try {
        const load = new Load(group);
        const leader = await group.leader();
        await load.survive("the leader is cut off", () => network.cut(leader));
        const others = [0, 1, 2].filter((i) => i !== leader);
        await group.etcdctl(...others).ok(["put", "etcdctl", "while cut off"]);
        await network.join(leader);
        await returned(group, leader);
        assert.equal(
          await group.etcdctl(leader).ok(["get", "etcdctl"]),
          "etcdctl\nwhile cut off\n",
        );
        const next = await group.leader();
        await load.survive("a follower is cut off", () => network.cut((next + 1) % 3));
        assert.equal(
          await group.leader((next + 1) % 3),
          next,
          "a cut-off follower moved the leader",
        );
        await network.join((next + 1) % 3);
        await returned(group, (next + 1) % 3);
        assert(await load.finish() > 100);
      } finally {
        await group.stop();
        await network.remove();
      }
    }),
);

async function returned(group: Group, index: number): Promise<void> {
  const health = ["endpoint", "health", "--command-timeout=1s"];
  const isHealthy = async () => (await group.etcdctl(index).try(health)).code === 0;
  await group.members[index].until("its return", isHealthy);
}

/** A bridge with one namespace a member behind it. */
class Network {
  readonly #id: string;
  readonly #subnet: string;

  private constructor() {
    const number = Deno.pid % 200;
    this.#id = `bst${number}`;
    this.#subnet = `10.213.${number}`;
  }

  static async make(): Promise<Network> {
    const network = new Network();
    await network.remove();
    const id = network.#id;
    await ip(`link add ${id} type bridge`);
    await ip(`addr add ${network.#subnet}.1/24 dev ${id}`);
    await ip(`link set ${id} up`);
    for (const i of [0, 1, 2]) {
      await ip(`netns add ${id}n${i}`);
      await ip(`link add ${id}v${i} type veth peer name eth0 netns ${id}n${i}`);
      await ip(`link set ${id}v${i} master ${id} up`);
      await ip(`-n ${id}n${i} addr add ${network.#subnet}.${10 + i}/24 dev eth0`);
      await ip(`-n ${id}n${i} link set eth0 up`);
      await ip(`-n ${id}n${i} link set lo up`);
    }
    return network;
  }

  place(index: number): Pick<MemberOptions, "host" | "inside"> {
    return {
      host: `${this.#subnet}.${10 + index}`,
      inside: [requireTool("ip"), "netns", "exec", `${this.#id}n${index}`],
    };
  }

  cut(index: number): Promise<void> {
    return ip(`link set ${this.#id}v${index} down`);
  }

  join(index: number): Promise<void> {
    return ip(`link set ${this.#id}v${index} up`);
  }

  /** Including the leftovers of an earlier run with this name. */
  async remove(): Promise<void> {
    const program = requireTool("ip");
    for (const i of [0, 1, 2]) await run(program, ["netns", "del", `${this.#id}n${i}`]);
    for (const i of [0, 1, 2]) await run(program, ["link", "del", `${this.#id}v${i}`]);
    await run(program, ["link", "del", this.#id]);
  }
}

async function ip(words: string): Promise<void> {
  const { code, stderr } = await run(requireTool("ip"), words.split(" "));
  assert.equal(code, 0, `ip ${words}: ${stderr}`);
}
