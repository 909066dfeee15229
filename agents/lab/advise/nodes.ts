/** `balsa advise nodes`: which nodes can be removed, alone and together, and what that saves. */
import type { KubeObject } from "../../api/meta.ts";
import * as rows from "../../api/resources.ts";
import { badRequest } from "../../api/status.ts";
import { shellWord } from "../../api/text/shell_word.ts";
import type { Pod } from "../../api/types.ts";
import { controllerOf } from "../fork/copy/copied_objects.ts";
import type { Fork } from "../fork/fork.ts";
import { listed } from "../fork/format_report.ts";
import { type Image, nameOf, objectsOf, type Origin } from "../fork/image.ts";
import type { NodesAdvice, Removal, RemovalStep, Reserve } from "../fork/reports.ts";
import { protectionsOf } from "./blockers.ts";
import { Rehearsal } from "./drain/rehearsal.ts";
import { keepReserve } from "./drain/reserve.ts";
import { isMisjudged, shareDrains } from "./drain/share_drains.ts";
import {
  drainAlone,
  type DrainedNode,
  drainTogether,
  type Verdict,
} from "./drain/verify_removals.ts";
import {
  cheapestSteps,
  evaluateRemovals,
  type NodeTrials,
  prepareTrials,
  priceOfAll,
  requestedPercents,
  round,
  withinHeadroom,
} from "./estimate_nodes.ts";
import { type IdleNeeds, idleNeedsOf, sparingLastNodes } from "./idle_needs.ts";
import { reportNodes } from "./nodes_report.ts";
import { EXAMPLE_PRICES, hasPrice, HOURS_PER_MONTH, type Prices } from "./prices.ts";
import { LARGE_NODES, openSecondThread } from "./second_thread.ts";

export interface NodesQuestion {
  readonly prices?: Prices;
  /** Nodes that are to stay: names, or labels as `key=value`. */
  readonly keep?: readonly string[];
  /** Share of the remaining nodes' CPU and memory that is to stay unrequested. Default 0. */
  readonly headroomPercent?: number;
  /** Events for which the nodes that stay are to have room. Default: none. */
  readonly reserves?: readonly Reserve[];
}

const OTHER_ORDER = "the pods might fit if their replacements come in a favourable order";

/**
 * Every verdict is the result of a drain in a temporary fork; the estimate only proposes the nodes
 * to remove together.
 * Errors: rejects with ApiError if the question does not match the nodes.
 */
export async function adviseNodes(fork: Fork, question: NodesQuestion = {}): Promise<NodesAdvice> {
  const image = await fork.image();
  const nodes = objectsOf(image, rows.nodes);
  const keep = nodesToKeep(nodes, question);
  const isLarge = nodes.length >= LARGE_NODES;
  await using thread = await openSecondThread(fork, isLarge);
  if (isLarge) thread.start("drainEach", []);
  const trial = await Rehearsal.forkOf(fork);
  let rehearsal: Rehearsal | undefined;
  try {
    const pods = await trial.list<Pod>(rows.pods);
    const podsByNode = Map.groupBy(pods, ({ spec }) => spec.nodeName);
    const protections = new Map(nodes.map((it) => [
      nameOf(it),
      protectionsOf(it, podsByNode.get(nameOf(it)) ?? [], { nowMillis: image.nowMillis, keep }),
    ]));
    const cluster = await prepareTrials(fork.origin, image, pods);
    const estimates = evaluateRemovals(cluster, question.prices ?? EXAMPLE_PRICES, keep);
    const { own, other, late } = shareDrains(
      estimates.filter(({ node }) => protections.get(node)!.length === 0),
    );
    const [otherVerdicts, lateVerdicts] = [other, late].map((some) =>
      some.length === 0 ? () => [] : thread.start("drainEach", some)
    );
    rehearsal = await Rehearsal.start(trial);
    const start = rehearsal.mark();
    const verdicts = new Map([...await drainAlone(rehearsal, own), ...await otherVerdicts()]);
    const idleNeeds = idleNeedsOf(image, cluster.nodes);
    const known = () => {
      const removals = estimates.map((it) => {
        const blockers = protections.get(it.node)!;
        const verdict = blockers.length > 0
          ? { moves: [], blockers, caveats: [] }
          : verdicts.get(it.node);
        return verdict === undefined ? it : removalOf(it, verdict, idleNeeds);
      });
      return { cluster, estimates, idleNeeds, removals };
    };
    let steps = await removeTogether(rehearsal, known(), question);
    for (const [node, verdict] of await lateVerdicts()) verdicts.set(node, verdict);
    const { removals } = known();
    if (isMisjudged(late, removals)) {
      await rehearsal.rewind(start);
      steps = await removeTogether(rehearsal, known(), question);
    }
    const reserves = [...new Set(question.reserves)];
    const reduced = await keepReserve(rehearsal, start, { steps, reserves });
    const order = reduced.steps.map(({ node }) => node);
    const noted = reduced.steps
      .map((it, at) => ({
        ...it,
        caveats: [...it.caveats, ...idleNeeds(order.slice(0, at + 1)).map(({ note }) => note)],
      }));
    const found = { removals, ...reduced, steps: noted, isEstimate: false };
    return adviceOf(fork.origin, cluster, question, found);
  } finally {
    await (rehearsal ?? trial).close();
  }
}

function removalOf(estimate: Removal, verdict: Verdict, idleNeeds: IdleNeeds): Removal {
  const { blockers, moves } = verdict;
  const isClose = estimate.isRemovable && moves.length > 0 && blockers.length > 0 &&
    blockers.every(({ kind }) => kind === "noNode");
  const needs = blockers.length === 0 ? idleNeeds([estimate.node]) : [];
  const { kept = [], noted = [] } = Object.groupBy(
    needs,
    (need) => need.isBlocking ? "kept" : "noted",
  );
  const caveats = [
    ...verdict.caveats,
    ...isClose ? [OTHER_ORDER] : [],
    ...noted.map(({ note }) => note),
  ];
  const all = [
    ...blockers,
    ...kept.map(({ note }) => ({ kind: "pinned" as const, pod: "", message: note })),
  ];
  return { ...estimate, moves, blockers: all, caveats, isRemovable: all.length === 0 };
}

/** The scheduler alone places copies of the running pods. Errors: as `adviseNodes`. */
export async function estimateNodes(
  origin: Origin,
  image: Image,
  question: NodesQuestion = {},
): Promise<NodesAdvice> {
  if (question.reserves?.length) throw badRequest("an estimate can't check reserves");
  const cluster = await prepareTrials(origin, image);
  const keep = nodesToKeep(cluster.nodes, question);
  const removals = evaluateRemovals(cluster, question.prices ?? EXAMPLE_PRICES, keep);
  const steps = cheapestSteps(cluster, removals, question.headroomPercent).map((it) => ({
    ...it,
    caveats: [],
    waited: [],
  }));
  const reserve = { reserves: [], kept: [], shortages: [] };
  return adviceOf(origin, cluster, question, { removals, steps, reserve, isEstimate: true });
}

/** Errors: as `checkQuestion`. */
function nodesToKeep(nodes: readonly KubeObject[], question: NodesQuestion): string[] {
  const keep = (question.keep ?? []).flatMap((text) => nodesNamedBy(text, nodes));
  checkQuestion(nodes, question.prices ?? EXAMPLE_PRICES, keep);
  return keep;
}

/** A label that no node has is returned as it is, and then rejected like an unknown name. */
function nodesNamedBy(text: string, nodes: readonly KubeObject[]): string[] {
  const [, key, value] = /^([^=]+)=(.*)$/.exec(text) ?? [];
  const labelled = nodes.filter(({ metadata }) => key && metadata.labels?.[key] === value);
  return labelled.length > 0 ? labelled.map(nameOf) : [text];
}

/** Errors: throws ApiError for an unknown node, or for example prices in another currency. */
function checkQuestion(nodes: readonly KubeObject[], prices: Prices, keep: readonly string[]) {
  const names = new Set(nodes.map(nameOf));
  const named = { "the price table": Object.keys(prices.nodes), "the nodes to keep": keep };
  for (const [where, given] of Object.entries(named)) {
    const unknown = given.filter((name) => !names.has(name));
    if (unknown.length > 0) {
      throw badRequest(`${where}: the cluster has no node ${listed(unknown)}`);
    }
  }
  const without = nodes.filter((node) => !hasPrice(node, prices)).map(nameOf);
  if (without.length > 0 && prices.currency !== EXAMPLE_PRICES.currency) {
    throw badRequest(
      `the price table: no price in ${prices.currency} for ${listed(without)}; ` +
        "add them to nodes or instanceTypes, or set resources",
    );
  }
}

async function removeTogether(
  rehearsal: Rehearsal,
  { cluster, estimates, idleNeeds, removals }:
    & Record<"estimates" | "removals", readonly Removal[]>
    & {
      readonly cluster: NodeTrials;
      readonly idleNeeds: IdleNeeds;
    },
  { headroomPercent }: NodesQuestion,
): Promise<DrainedNode[]> {
  const proposed = new Set(
    cheapestSteps(cluster, removals, headroomPercent).map(({ node }) => node),
  );
  const dearestFirst = (some: readonly Removal[]) =>
    some.toSorted((a, b) => b.pricePerHour - a.pricePerHour).map(({ node }) => node);
  // The estimate can't propose the nodes that it wrongly takes to be needed.
  const disputed = removals.filter((it, at) => it.isRemovable && !estimates[at].isRemovable);
  const limited = (nodes: Iterable<string>) =>
    withinHeadroom(cluster, sparingLastNodes(idleNeeds, nodes), headroomPercent);
  const order = limited(new Set([...proposed, ...dearestFirst(disputed)]));
  const steps = await drainTogether(rehearsal, order.slice(0, removals.length - 1));
  if (steps.length > 0 || removals.length === 1) return steps;
  const single = limited(dearestFirst(removals.filter(({ isRemovable }) => isRemovable))).slice(
    0,
    1,
  );
  return await drainTogether(rehearsal, single);
}

type Step = Omit<DrainedNode, "blockers" | "hasRace">;

function adviceOf(
  origin: Origin,
  cluster: NodeTrials,
  { prices = EXAMPLE_PRICES }: NodesQuestion,
  found: Pick<NodesAdvice, "removals" | "reserve" | "isEstimate"> & {
    readonly steps: readonly Step[];
  },
): NodesAdvice {
  const { removals, steps } = found;
  const removed = new Set(steps.map(({ node }) => node));
  const perMonth = (some: readonly Removal[]) => round(HOURS_PER_MONTH * priceOfAll(some), 2);
  const advice = {
    ...found,
    steps: steps.map((step) => stepOf(cluster, step)),
    keep: removals.map(({ node }) => node).filter((node) => !removed.has(node)),
    currency: prices.currency,
    costPerMonth: perMonth(removals),
    savingsPerMonth: perMonth(removals.filter(({ node }) => removed.has(node))),
  };
  const examples = cluster.nodes.filter((node) => !hasPrice(node, prices)).length;
  const facts = {
    examples,
    nodes: cluster.nodes,
    percents: requestedPercents(cluster, advice.keep),
  };
  return { ...advice, report: reportNodes(advice, origin, facts) };
}

function stepOf(
  { budgetsOf }: NodeTrials,
  { node, moves, pods, caveats, waited }: Step,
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
      ...note("must be deleted before another node takes", waited),
      ...caveats,
    ],
  };
}
