/** The row of `bench/apiserver/writes.ts` with three servers: what a write costs the other two. */
import { run, type StartWay } from "../../tests/system/cluster.ts";
import { ServerGroup } from "../../tests/system/servers/group.ts";
import { type DataItem, summarize } from "../harness/result.ts";

/** Microseconds of CPU time per write. */
interface ServerCost {
  readonly all: number;
  readonly main: number;
  readonly store: number;
}

export interface GroupCost {
  /** The follower that receives the requests. */
  readonly own: ServerCost;
  readonly other: ServerCost;
  /** Leads the store, and runs the controllers and the scheduler. */
  readonly leader: ServerCost;
}

const MEASURED_SERVERS = 3;
const NAMES = {
  own: "an own write",
  other: "a write of another server",
  leader: "the same, on the leader with its controllers",
} as const;

/**
 * @param load flags of the program, apart from the servers
 * Errors: rejects if a request fails, or if the store gets another leader.
 */
export async function measureGroup(
  program: string,
  way: StartWay,
  load: readonly string[],
): Promise<GroupCost> {
  const group = await ServerGroup.create(
    "--bind-address",
    "127.0.0.1",
    "--cluster-cidr",
    "10.0.0.0/11",
  );
  group.way = way;
  try {
    const first = await group.start("one");
    const servers = [await group.join("two", first), await group.join("three", first), first]
      .map(({ kubeconfig, pid }) => ({ kubeconfig, pids: [pid] }));
    const flags = [`-servers=${JSON.stringify(servers)}`, ...load];
    const { code, stdout, stderr } = await run(program, flags);
    if (code !== 0) throw new Error(`the load failed: ${stderr}`);
    if (await group.leader() !== first) {
      throw new Error("the store has another leader; run it again");
    }
    const [own, other, leader] = stdout.trim().split("\n").map((line) => JSON.parse(line).data);
    return { own, other, leader };
  } finally {
    await group.close();
  }
}

/**
 * Writes per second at which the busiest thread is saturated, if every thread has a core, and clients
 * use all servers equally. The leader's extra work in the store grows with its followers.
 */
function writeLimit({ leader, other, own }: GroupCost, servers: number): number {
  const main = Math.max(leader.main, other.main) + (own.main - other.main) / servers;
  const perFollower = Math.max(0, leader.store - other.store) / (MEASURED_SERVERS - 1);
  const store = other.store + perFollower * (servers - 1) + (own.store - other.store) / servers;
  return 1e6 / Math.max(main, store);
}

/** Each value is the median of the samples. */
export function groupItems(samples: readonly GroupCost[]): DataItem[] {
  const item = (Name: string, unit: string, valueOf: (cost: GroupCost) => number): DataItem => ({
    data: { Average: summarize(samples.map(valueOf)).Perc50 },
    unit,
    labels: { Name, Servers: `${MEASURED_SERVERS}` },
  });
  return [
    ...(["own", "other", "leader"] as const).flatMap((role) => [
      item(`${NAMES[role]}: all threads`, "µs", (cost) => cost[role].all),
      item("· main thread", "µs", (cost) => cost[role].main),
      item("· the store's thread", "µs", (cost) => cost[role].store),
    ]),
    item(
      "another server's write, of an own one: all threads",
      "%",
      ({ other, own }) => 100 * other.all / own.all,
    ),
    item("· main thread", "%", ({ other, own }) => 100 * other.main / own.main),
    item(
      "calculated limit if one server gets all requests",
      "writes/s",
      ({ own }) => 1e6 / own.main,
    ),
    ...[3, 6].map((servers) =>
      item(
        `calculated limit with ${servers} servers`,
        "writes/s",
        (cost) => writeLimit(cost, servers),
      )
    ),
  ];
}
