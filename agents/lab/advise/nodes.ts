/** `balsa advise nodes`: which nodes can be removed, alone and together, and what that saves. */
import { shellWord } from "../../api/text/shell_word.ts";
import type { KubeObject } from "../../api/meta.ts";
import * as rows from "../../api/resources.ts";
import { badRequest } from "../../api/status.ts";
import type { Pod, PodDisruptionBudget } from "../../api/types.ts";
import { resourceName } from "../../client/informer_set.ts";
import { type ClusterSnapshot, readSnapshot } from "../explain/cluster.ts";
import { counted, listed, section } from "../fork/format_report.ts";
import { type Image, listingOf, nameOf, type Origin } from "../fork/image.ts";
import { DECISIVE } from "../fork/omissions.ts";
import type { Move, NodesAdvice, Removal, RemovalStep, Report } from "../fork/reports.ts";
import { blockersOf, budgetFinder, controllerOf } from "./blockers.ts";
import { EXAMPLE_PRICES, hasPrice, HOURS_PER_MONTH, priceOf, type Prices } from "./prices.ts";
import { Removals, type Trial } from "./removals.ts";

/** A cluster, ready for trials. */
export interface NodeTrials {
  readonly snapshot: ClusterSnapshot;
  readonly nodes: readonly KubeObject[];
  readonly budgetsOf: ReturnType<typeof budgetFinder>;
  /** UIDs of the controllers whose template has a nodeName. */
  readonly pinning: ReadonlySet<string>;
  readonly trials: Removals;
}

const OWNERS = [rows.replicaSets, rows.statefulSets, rows.jobs, rows.replicationControllers];

/** Errors: rejects with ApiError if the prices don't match the nodes. */
export async function adviseNodes(
  origin: Origin,
  image: Image,
  prices: Prices = EXAMPLE_PRICES,
): Promise<NodesAdvice> {
  const cluster = await prepareTrials(origin, image);
  const examples = countExamplePrices(cluster.nodes, prices);
  const removals = evaluateRemovals(cluster, prices);
  const steps = cheapestSteps(cluster, removals);
  const removed = new Set(steps.map(({ node }) => node));
  const perMonth = (some: readonly Removal[]) => round(HOURS_PER_MONTH * priceOfAll(some), 2);
  const advice = {
    removals,
    steps,
    keep: removals.map(({ node }) => node).filter((node) => !removed.has(node)),
    currency: prices.currency,
    costPerMonth: perMonth(removals),
    savingsPerMonth: perMonth(removals.filter(({ node }) => removed.has(node))),
  };
  return { ...advice, report: reportOf(advice, origin, examples) };
}

/** Errors: throws ApiError for an unknown node, or for example prices in another currency. */
function countExamplePrices(nodes: readonly KubeObject[], prices: Prices): number {
  const names = new Set(nodes.map(nameOf));
  const unknown = Object.keys(prices.nodes).filter((name) => !names.has(name));
  if (unknown.length > 0) {
    throw badRequest(`the price table: the cluster has no node ${listed(unknown)}`);
  }
  const without = nodes.filter((node) => !hasPrice(node, prices)).map(nameOf);
  if (without.length > 0 && prices.currency !== EXAMPLE_PRICES.currency) {
    throw badRequest(
      `the price table: no price in ${prices.currency} for ${listed(without)}; ` +
        "add them to nodes or instanceTypes, or set resources",
    );
  }
  return without.length;
}

export async function prepareTrials(origin: Origin, image: Image): Promise<NodeTrials> {
  // A removal must not cost other pods their place. It would also invalidate all shared columns.
  const { profiles = [{}] } = origin.scheduler;
  const plain = profiles.map((it) => ({ ...it, preemption: false, deallocation: false }));
  const config = { ...origin.scheduler, profiles: plain, shareColumns: false };
  const areClaimsUnread = origin.unread.has("persistentvolumeclaims");
  const snapshot = await readSnapshot(listingOf(image), { config, areClaimsUnread });
  const owners = (await Promise.all(OWNERS.map((it) => snapshot.read(it)))).flat();
  const pinning = owners.filter(({ spec }) => spec?.template?.spec?.nodeName);
  return {
    snapshot,
    pinning: new Set(pinning.map(({ metadata }) => metadata.uid!)),
    nodes: await snapshot.read(rows.nodes),
    budgetsOf: budgetFinder(await snapshot.read<PodDisruptionBudget>(rows.disruptionBudgets)),
    trials: new Removals(snapshot),
  };
}

/** Evaluates the removal of each node while all others stay. */
export function evaluateRemovals(cluster: NodeTrials, prices: Prices): Removal[] {
  const { snapshot, nodes, budgetsOf, pinning, trials } = cluster;
  const podsByNode = Map.groupBy(snapshot.pods, ({ spec }) => spec.nodeName);
  return nodes.map((object) => {
    const node = object.metadata.name!;
    const { moves, blockers: unplaced, undo } = trials.remove(node);
    undo();
    const blockers = [
      ...blockersOf(object, podsByNode.get(node) ?? [], budgetsOf, pinning),
      ...unplaced,
    ];
    const pricePerHour = round(priceOf(object, prices), 6);
    return { node, isRemovable: blockers.length === 0, pricePerHour, moves, blockers };
  });
}

/** Removes nodes greedily in two orders, and takes the better result. */
function cheapestSteps(cluster: NodeTrials, removals: readonly Removal[]): RemovalStep[] {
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
  const sets = orders.map((order) => removeInOrder(cluster, order).removed);
  return safeSteps(cluster, sets.reduce((a, b) => priceOfAll(b) > priceOfAll(a) ? b : a));
}

/** Leaves the cluster as it was. */
function removeInOrder(cluster: NodeTrials, order: readonly Removal[]) {
  const { trials, snapshot: { scheduler: { table } } } = cluster;
  const done: { readonly removal: Removal; readonly trial: Trial; readonly pods: Pod[] }[] = [];
  for (const removal of order) {
    if (table.nodeCount === 1) break;
    const trial = trials.remove(removal.node);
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
      const steps = done.map((it) => stepOf(cluster, it.removal.node, it.trial.moves, it.pods));
      return steps;
    }
    // A node that stays takes pods of others, so some of those that failed can still be removed.
    const isRemoved = new Set(removed);
    const failed = order.filter((it) => !isRemoved.has(it));
    const staying = new Set(failed.slice(-Math.ceil(failed.length / 2)));
    order = order.filter((it) => !staying.has(it));
  }
}

function stepOf(
  { budgetsOf }: NodeTrials,
  node: string,
  moves: readonly Move[],
  pods: readonly Pod[],
): RemovalStep {
  const withVolume = (type: "emptyDir" | "hostPath") =>
    pods.filter(({ spec }) => spec.volumes?.some((volume) => volume[type])).map(nameOf);
  const [scratch, local] = [withVolume("emptyDir"), withVolume("hostPath")];
  const bare = pods.filter((pod) => controllerOf(pod) === undefined).map(nameOf);
  const slow = [...Map.groupBy(pods.flatMap(budgetsOf), (budget) => budget)]
    .filter(([{ status }, { length }]) => length > (status?.disruptionsAllowed ?? 0));
  const note = (text: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`${text} ${listed(names)}`];
  const flags = [
    "--ignore-daemonsets",
    ...scratch.length > 0 ? ["--delete-emptydir-data"] : [],
    ...bare.length > 0 ? ["--force"] : [],
  ];
  return {
    node,
    moves,
    commands: [
      `kubectl drain ${shellWord(node)} ${flags.join(" ")}`,
      `kubectl delete node ${shellWord(node)}`,
    ],
    notes: [
      ...note("waits for replacements because of", slow.map(([budget]) => nameOf(budget))),
      ...note("loses the emptyDir data of", scratch),
      ...note("loses the hostPath data of", local),
      ...note("does not replace", bare),
    ],
  };
}

function reportOf(advice: Omit<NodesAdvice, "report">, origin: Origin, examples: number): Report {
  const { removals, steps, keep, currency, costPerMonth, savingsPerMonth } = advice;
  const removable = removals.filter(({ isRemovable }) => isRemovable);
  const money = (amount: number) => `${amount.toFixed(2)} ${currency}`;
  const unread = DECISIVE.map(resourceName).filter((name) => origin.unread.has(name));
  const warning = `Incomplete: ${unread.join(", ")} could not be read, and can prevent ` +
    "removals. Repeat with permission to list them before you follow the steps.";
  const forSome = examples < removals.length ? ` for ${counted(examples, "node")}` : "";
  const summary = [
    ...unread.length > 0 ? [warning] : [],
    `${removable.length} of ${counted(removals.length, "node")} can be removed one at a time, ` +
    `${steps.length} together.`,
    `The cheapest set found has ${counted(keep.length, "node")}: it saves ` +
    `${money(savingsPerMonth)} of ${money(costPerMonth)} per month` +
    (examples > 0 ? `, at example prices${forSome} (--prices sets others).` : "."),
  ];
  const formatMoves = (moves: readonly Move[]) =>
    listed(moves.map(({ pod, to }) => `${pod} → ${to}`)) || "no pods to move";
  const cordon = `kubectl cordon ${steps.map(({ node }) => shellWord(node)).join(" ")}`;
  const sections = [
    ...section(
      "Nodes that can be removed one at a time",
      ["node", "per month", "its pods would run on"],
      removable.map((
        it,
      ) => [it.node, money(it.pricePerHour * HOURS_PER_MONTH), formatMoves(it.moves)]),
    ),
    ...section(
      "Nodes that can't be removed",
      ["node", "pod", "reason"],
      removals.flatMap(({ node, blockers }) =>
        blockers.map(({ pod, message }) => [node, pod || "-", message])
      ),
    ),
    ...section(
      unread.length > 0 ? "Steps, not checked against the objects that could not be read" : "Steps",
      ["step", "command"],
      steps.length === 0 ? [] : [
        ["1", cordon],
        ...steps.map(({ commands, moves, notes }, at) => [
          String(at + 2),
          `${commands.join(" && ")}  # ${[formatMoves(moves), ...notes].join("; ")}`,
        ]),
      ],
    ),
  ];
  return { title: `Nodes of ${origin.source}`, summary, sections, omissions: origin.omissions };
}

function priceOfAll(removals: readonly Removal[]): number {
  return removals.reduce((sum, { pricePerHour }) => sum + pricePerHour, 0);
}

function round(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}
