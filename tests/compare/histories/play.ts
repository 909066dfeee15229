/** Plays many histories at the same time in both clusters, each in a namespace of its own. */
import { namespaces, nodes, serviceAccounts } from "../../../agents/api/resources.ts";
import type { Client } from "../../../agents/client/client.ts";
import { systemClock } from "../../../agents/machine/clock.ts";
import { NotesApi } from "../../control_plane/scenarios/notes_api.ts";
import { ABSENT_SERVICE } from "../../control_plane/scenarios/obstacles.ts";
import { clientOf } from "../../system/cluster.ts";
import { pause } from "../../system/store/member_process.ts";
import type { Peers } from "../peer.ts";
import { ClusterView } from "./cluster_view.ts";
import { Downtime } from "./downtime.ts";
import { Actor, type Cluster, playHistory, type Rest } from "./history.ts";
import type { NamedHistory } from "./kinds/all.ts";
import { template } from "./kinds/steps.ts";
import { type Load, startMetricsServer } from "./metrics_server.ts";
import { nodeOf, NodePlayer } from "./node_player.ts";
import { persist } from "./persist.ts";
import { NODE, PodPlayer } from "./pod_player.ts";
import { Reaction } from "./reaction.ts";
import type { Recording } from "./recording.ts";

/** A history that differs is replayed with less concurrent load. */
const REPEAT_SHARE = 4;
const POLL_MILLIS = 1_000;
const PROGRESS_MILLIS = 30_000;
const STAGGER_MILLIS = 300;
const SLOW_MILLIS = 1_500;
/**
 * Pods start once nothing in their namespace has changed for this time and that of a reaction:
 * controllers have then done all that they do without new pods.
 */
const START_MILLIS = 300;

/** One play of a history: the rests of the real Kubernetes, and Balsa's. */
export interface Play {
  readonly theirs: readonly Rest[];
  readonly ours: readonly Rest[];
}

export interface Outcome {
  readonly name: string;
  readonly plays: readonly Play[];
}

export interface PlayOptions {
  readonly parallel: number;
  /** No history begins after this time, but for those that are played again. */
  readonly minutes: number;
  /** How often a history is played again that differs. */
  readonly repeats: number;
  /** Spares the real Kubernetes the first play of histories that it has. */
  readonly recording: Recording;
  /** Time between restarts of Balsa, which must change no result. 0 = none. */
  readonly restartSeconds: number;
  readonly restartBalsa: () => Promise<void>;
  /** Receives each play that differs, while others continue. */
  readonly onDifference: (name: string, play: Play) => void;
}

interface Side extends Cluster {
  readonly name: string;
  /** Each cluster reaches a step at another moment. */
  readonly loads: Map<string, Load>;
  readonly stop: () => Promise<void>;
}

export async function playAll(
  peers: Peers,
  histories: readonly NamedHistory[],
  options: PlayOptions,
): Promise<Outcome[]> {
  // An interrupted run may have left objects.
  const run = `histories-${crypto.randomUUID().slice(0, 4)}`;
  const sides = await Promise.all(
    [peers.kubernetes, peers.balsa].map((peer) => startSide(peer, run, peers.kubernetes.isEarlier)),
  );
  const stage = new Stage(sides, run, options);
  const cancelReport = systemClock.every(PROGRESS_MILLIS, () => console.error(stage.progress()));
  const restarts = restartRepeatedly(sides[1].downtime, options);
  const play = async () => {
    const { parallel, minutes, repeats } = options;
    const end = performance.now() + minutes * 60_000;
    await stage.playSome(histories, { width: parallel, end, isFirst: true });
    const begun = histories.filter(({ name }) => stage.plays.has(name));
    const isDifferent = ({ name }: NamedHistory) => !stage.plays.get(name)!.some(isEqualPlay);
    const width = Math.ceil(parallel / REPEAT_SHARE);
    for (let repeat = 0; repeat < repeats; repeat++) {
      await stage.playSome(begun.filter(isDifferent), { width, end: Infinity, isFirst: false });
    }
    return begun.map(({ name }) => ({ name, plays: stage.plays.get(name)! }));
  };
  try {
    return await Promise.race([play(), restarts.failed]);
  } finally {
    cancelReport();
    await restarts.stop();
    for (const side of sides) await side.stop();
  }
}

/** `failed` rejects if Balsa does not start again. */
function restartRepeatedly(
  downtime: Downtime,
  { restartSeconds, restartBalsa }: PlayOptions,
): { readonly failed: Promise<never>; readonly stop: () => Promise<void> } {
  const { promise: failed, reject } = Promise.withResolvers<never>();
  let restarted = Promise.resolve();
  const restart = () => {
    if (downtime.endMillis === Infinity) return;
    console.error("Balsa restarts");
    restarted = downtime.during(restartBalsa).catch(reject);
  };
  const cancel = restartSeconds > 0 ? systemClock.every(restartSeconds * 1_000, restart) : null;
  const stop = () => {
    cancel?.();
    return restarted;
  };
  return { failed, stop };
}

class Stage {
  readonly plays = new Map<string, Play[]>();
  readonly #sides: readonly Side[];
  readonly #run: string;
  readonly #options: PlayOptions;
  #turn = Promise.resolve();
  #namespaces = 0;

  constructor(sides: readonly Side[], run: string, options: PlayOptions) {
    this.#sides = sides;
    this.#run = run;
    this.#options = options;
  }

  progress(): string {
    const all = [...this.plays.values()];
    const equal = all.filter((some) => some.some(isEqualPlay)).length;
    const [theirs, ours] = this.#sides.map(({ reaction }) => Math.round(reaction.millis));
    return `${all.length} histories begun, ${equal} equal; controllers react in ${theirs} ms, ` +
      `Balsa's in ${ours} ms`;
  }

  /** @param limits `end` is the time of `performance.now()` after which no history begins */
  async playSome(
    some: readonly NamedHistory[],
    { width, end, isFirst }: {
      readonly width: number;
      readonly end: number;
      readonly isFirst: boolean;
    },
  ): Promise<void> {
    const waiting = [...some];
    const play = async () => {
      while (waiting.length > 0 && performance.now() < end) {
        await this.#admit();
        const one = waiting.shift();
        if (one === undefined || performance.now() > end) return;
        const plays = this.plays.get(one.name) ?? [];
        this.plays.set(one.name, plays);
        const namespace = `${this.#run}-${this.#namespaces++}`;
        const played = isFirst
          ? await this.#playFirst(one, namespace)
          : await this.#playBoth(one, namespace);
        if (played !== null) plays.push(played);
      }
    };
    await Promise.all(Array.from({ length: Math.min(width, some.length) }, play));
  }

  /** Histories begin one after the other, and only while controllers react. */
  #admit(): Promise<void> {
    this.#turn = this.#turn.then(async () => {
      await pause(STAGGER_MILLIS);
      while (this.#sides.some(({ reaction }) => reaction.millis > SLOW_MILLIS)) {
        await pause(STAGGER_MILLIS);
      }
    });
    return this.#turn;
  }

  /** @returns null if Balsa differs from a recording, which has no details to compare */
  async #playFirst(one: NamedHistory, namespace: string): Promise<Play | null> {
    const { recording } = this.#options;
    if (!recording.has(one.name)) return await this.#playBoth(one, namespace);
    const ours = await playOn(this.#sides[1], one, namespace);
    return recording.matches(one.name, ours) ? { theirs: ours, ours } : null;
  }

  async #playBoth(one: NamedHistory, namespace: string): Promise<Play> {
    const { recording, onDifference } = this.#options;
    const [theirs, ours] = await Promise.all(
      this.#sides.map((side) => playOn(side, one, namespace)),
    );
    if (!recording.has(one.name)) recording.add(one.name, theirs);
    const play = { theirs, ours };
    if (!isEqualPlay(play)) onDifference(one.name, play);
    return play;
  }
}

/** The same states, and never fewer available pods. */
export function isEqualPlay({ theirs, ours }: Play): boolean {
  return theirs.length === ours.length &&
    theirs.every((rest, at) =>
      rest.leastAvailable <= ours[at].leastAvailable &&
      rest.lines.length === ours[at].lines.length &&
      rest.lines.every((line, index) => line === ours[at].lines[index])
    );
}

async function playOn(
  { name: side, loads, ...cluster }: Side,
  { name, make }: NamedHistory,
  namespace: string,
): Promise<Rest[]> {
  const actor = new Actor(cluster, namespace);
  const rests: Rest[] = [];
  try {
    await furnish(cluster.client, namespace);
    rests.push(...await playHistory(actor, make(namespace, loads)));
  } catch (error) {
    // Never the same on both sides, so that it counts as a difference.
    const lines = [`!${side}: ${error instanceof Error ? error.message : error}`];
    rests.push({ label: "the history ended early", leastAvailable: 0, lines });
  }
  await actor.cleanUp().catch((error) => console.error(`${side} ${name}: ${error}`));
  return rests;
}

async function startSide(
  peer: { readonly name: string; readonly kubeconfig: string },
  reactionNamespace: string,
  isEarlier: boolean,
): Promise<Side> {
  const connection = await clientOf(peer);
  const downtime = new Downtime();
  const client = downtime.guard(connection);
  const player: PodPlayer = new PodPlayer(
    client,
    (name) =>
      performance.now() - Math.max(view.place(name).changedMillis, downtime.endMillis) >
      START_MILLIS + reaction.millis,
  );
  const view: ClusterView = new ClusterView(client, (pod) => player.see(pod));
  const reaction = new Reaction(client, view, reactionNamespace);
  const nodePlayer = new NodePlayer(client);
  // After an interrupted run it is marked as unreachable.
  await client.delete(nodes, { name: NODE }).catch(() => {});
  await client.create(nodes, nodeOf(NODE));
  await Promise.all([view.start(), nodePlayer.start()]);
  await furnish(client, reactionNamespace);
  await reaction.start();
  const loads = new Map<string, Load>();
  const notes = new NotesApi();
  const metrics = await startMetricsServer(client, view, loads, notes);
  const services = { notesService: metrics.service, deadService: ABSENT_SERVICE };
  const site = { client, notes, ...services, podSpec: template("ready-0").spec };
  return {
    name: peer.name,
    client,
    view,
    player,
    reaction,
    downtime,
    site,
    loads,
    isEarlier,
    stop: async () => {
      reaction.stop();
      player.stop();
      nodePlayer.stop();
      view.stop();
      await metrics.close();
      connection.close();
    },
  };
}

/** Creates a namespace, and waits for the account of its pods. */
async function furnish(client: Client, namespace: string): Promise<void> {
  await persist(() => client.create(namespaces, { metadata: { name: namespace } }));
  const isThere = () =>
    client.get(serviceAccounts, { namespace, name: "default" }).then(() => true, () => false);
  while (!await isThere()) await pause(POLL_MILLIS);
}
