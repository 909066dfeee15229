/**
 * The estimate of `balsa advise nodes`: the scheduler alone places copies of the running pods. It
 * proposes the nodes to remove together, and their order.
 */
import type { KubeObject } from "../../api/meta.ts";
import * as rows from "../../api/resources.ts";
import type { Pod, PodDisruptionBudget } from "../../api/types.ts";
import { type ClusterSnapshot, readSnapshot } from "../explain/cluster.ts";
import { type Image, listingOf, type Origin } from "../fork/image.ts";
import type { Removal } from "../fork/reports.ts";
import { blockersOf, budgetFinder, protectionsOf } from "./blockers.ts";
import { priceOf, type Prices } from "./prices.ts";
import { Removals, type Trial } from "./removals.ts";

/** A cluster, ready for trials. */
export interface NodeTrials {
  readonly snapshot: ClusterSnapshot;
  readonly nodes: readonly KubeObject[];
  readonly budgetsOf: ReturnType<typeof budgetFinder>;
  /** UIDs of the controllers whose template has a nodeName. */
  readonly pinning: ReadonlySet<string>;
  readonly trials: Removals;
  readonly nowMillis: number;
}

const OWNERS = [rows.replicaSets, rows.statefulSets, rows.jobs, rows.replicationControllers];

/** @param pods those of the image, if they are decoded already */
export async function prepareTrials(
  origin: Origin,
  image: Image,
  pods?: readonly Pod[],
): Promise<NodeTrials> {
  // A removal must not cost other pods their place. It would also invalidate all shared columns.
  const { profiles = [{}] } = origin.scheduler;
  const plain = profiles.map((it) => ({ ...it, preemption: false, deallocation: false }));
  const config = { ...origin.scheduler, profiles: plain, shareColumns: false };
  const areClaimsUnread = origin.unread.has("persistentvolumeclaims");
  const snapshot = await readSnapshot(listingOf(image, pods), { config, areClaimsUnread });
  const owners = (await Promise.all(OWNERS.map((it) => snapshot.read(it)))).flat();
  const pinning = owners.filter(({ spec }) => spec?.template?.spec?.nodeName);
  return {
    snapshot,
    pinning: new Set(pinning.map(({ metadata }) => metadata.uid!)),
    nodes: await snapshot.read(rows.nodes),
    budgetsOf: budgetFinder(await snapshot.read<PodDisruptionBudget>(rows.disruptionBudgets)),
    trials: new Removals(snapshot),
    nowMillis: image.nowMillis,
  };
}

/** Evaluates the removal of each node while all others stay. */
export function evaluateRemovals(
  cluster: NodeTrials,
  prices: Prices,
  keep: readonly string[] = [],
): Removal[] {
  const { snapshot, nodes, budgetsOf, pinning, trials, nowMillis } = cluster;
  const podsByNode = Map.groupBy(snapshot.pods, ({ spec }) => spec.nodeName);
  return nodes.map((object) => {
    const node = object.metadata.name!;
    const { moves, blockers: unplaced, undo } = trials.remove(node);
    undo();
    const pods = podsByNode.get(node) ?? [];
    const blockers = [
      ...protectionsOf(object, pods, { nowMillis, keep }),
      ...blockersOf(pods, budgetsOf, pinning),
      ...unplaced,
    ];
    const pricePerHour = round(priceOf(object, prices), 6);
    return { node, isRemovable: blockers.length === 0, pricePerHour, moves, blockers, caveats: [] };
  });
}

/** Removes nodes greedily in two orders, and takes the better result. */
export function cheapestSteps(
  cluster: NodeTrials,
  removals: readonly Removal[],
  headroomPercent = 0,
) {
  const candidates = removals.filter(({ isRemovable }) => isRemovable);
  const { table } = cluster.snapshot.scheduler;
  const shareOf = (used: number, offered: number) => offered > 0 ? used / offered : 1;
  const sizeOf = ({ node }: Removal) => table.cpuAllocatable[table.rowOf(node)] || 1;
  const loadOf = ({ node }: Removal) => {
    const row = table.rowOf(node);
    return Math.max(
      shareOf(table.cpuRequested[row], table.cpuAllocatable[row]),
      shareOf(table.memoryRequested[row], table.memoryAllocatable[row]),
    );
  };
  const orders = [
    (it: Removal) => it.pricePerHour / sizeOf(it),
    (it: Removal) => it.pricePerHour * (1 - loadOf(it)),
  ].map((gainOf) => {
    const ranked = candidates.map((it) => ({ it, gain: round(gainOf(it), 9), load: loadOf(it) }));
    return ranked.sort((a, b) => b.gain - a.gain || a.load - b.load).map(({ it }) => it);
  });
  const sets = orders.map((order) => {
    const { removed } = removeInOrder(cluster, order);
    const allowed = new Set(
      withinHeadroom(cluster, removed.map(({ node }) => node), headroomPercent),
    );
    return removed.filter(({ node }) => allowed.has(node));
  });
  return safeSteps(cluster, sets.reduce((a, b) => priceOfAll(b) > priceOfAll(a) ? b : a));
}

/** Omits each node without which the remaining schedulable ones would have too little headroom. */
export function withinHeadroom(
  { nodes, snapshot: { scheduler: { table } } }: NodeTrials,
  order: readonly string[],
  percent = 0,
): string[] {
  if (percent === 0) return [...order];
  const rows = nodes.map(({ metadata }) => table.rowOf(metadata.name!));
  const usableOn = (row: number) => {
    const share = table.nodes[row]!.unschedulable ? 0 : 1 - percent / 100;
    return [share * table.cpuAllocatable[row], share * table.memoryAllocatable[row]];
  };
  let spare = [table.cpuRequested, table.memoryRequested].map((requested, at) =>
    rows.reduce((sum, row) => sum + usableOn(row)[at] - requested[row], 0)
  );
  return order.filter((node) => {
    const left = usableOn(table.rowOf(node)).map((usable, at) => spare[at] - usable);
    if (left.some((amount) => amount < 0)) return false;
    spare = left;
    return true;
  });
}

/** The percentages of CPU and memory that are requested if only these nodes stay. */
export function requestedPercents(
  { nodes, snapshot: { scheduler: { table } } }: NodeTrials,
  staying: readonly string[],
): number[] {
  const all = nodes.map(({ metadata }) => table.rowOf(metadata.name!));
  const open = staying.map((name) => table.rowOf(name))
    .filter((row) => !table.nodes[row]!.unschedulable);
  const sum = (rows: readonly number[], column: ArrayLike<number>) =>
    rows.reduce((total, row) => total + column[row], 0);
  return [[table.cpuRequested, table.cpuAllocatable], [
    table.memoryRequested,
    table.memoryAllocatable,
  ]]
    .map(([requested, room]) =>
      Math.round(100 * sum(all, requested) / (sum(open, room) || Infinity))
    );
}

/** Places pods in the order of a drain in a fork. Leaves the cluster as it was. */
function removeInOrder(cluster: NodeTrials, order: readonly Removal[]) {
  const { trials, snapshot: { scheduler: { table } } } = cluster;
  const done: { readonly removal: Removal; readonly trial: Trial; readonly pods: Pod[] }[] = [];
  for (const removal of order) {
    if (table.nodeCount === 1) break;
    const trial = trials.remove(removal.node, "smallestFirst");
    if (trial.blockers.length > 0) trial.undo();
    else done.push({ removal, trial, pods: [...trials.podsOn(removal.node)] });
  }
  for (const { trial } of done.toReversed()) trial.undo();
  return { done, removed: done.map(({ removal }) => removal) };
}

/** Repeats the removals as a user would, with all nodes cordoned first, until every step works. */
function safeSteps(cluster: NodeTrials, wanted: readonly Removal[]) {
  for (let order = wanted;;) {
    const uncordon = cluster.trials.cordon(order.map(({ node }) => node));
    const { done, removed } = removeInOrder(cluster, order);
    uncordon();
    if (removed.length === order.length) {
      return done.map(({ removal: { node }, trial: { moves }, pods }) => ({ node, moves, pods }));
    }
    // A node that stays takes pods of others, so some of those that failed can still be removed.
    const isRemoved = new Set(removed);
    const failed = order.filter((it) => !isRemoved.has(it));
    const staying = new Set(failed.slice(-Math.ceil(failed.length / 2)));
    order = order.filter((it) => !staying.has(it));
  }
}

export function priceOfAll(removals: readonly Removal[]): number {
  return removals.reduce((sum, { pricePerHour }) => sum + pricePerHour, 0);
}

export function round(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}
