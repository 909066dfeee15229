/**
 * Plays the life of an operator on both API servers. A change of a definition is expensive for
 * kube-apiserver, so many objects share its history, each with a sequence of its own.
 */
import { equalJson } from "../../../agents/api/json_values.ts";
import { startWebhookServer, type WebhookServer } from "../../fakes/webhook_server.ts";
import { SimRandom } from "../../sim/world/random.ts";
import { pause } from "../../system/store/member_process.ts";
import { DEADLINE_MILLIS } from "../../until.ts";
import type { Json, Peer, PeerName, PeerResponse, Peers } from "../peer.ts";
import { MEDIA_TYPES } from "../session.ts";
import {
  DROPPED,
  FAILURES,
  hasDroppedManagers,
  isOnlyWritten,
  orderOf,
  type Outcome,
  outcomeOf,
  REORDERED,
} from "./outcome.ts";
import {
  converted,
  definitionOf,
  type Installation,
  type Release,
  releasesOf,
} from "./releases.ts";
import { type Request, sequenceOf } from "./sequence.ts";

const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const JSON_TYPE = { "content-type": "application/json" };
const APPLY = { "content-type": MEDIA_TYPES.apply };
const MERGE = { "content-type": MEDIA_TYPES.merge };
const OBJECTS_AT_ONCE = 5;
const POLL_MILLIS = 100;

export interface Tally {
  sequences: number;
  /** Sequences that an explained difference has ended. */
  shortened: number;
  responses: number;
  readonly explained: Map<string, number>;
  readonly faults: string[];
}

export function newTally(): Tally {
  return { sequences: 0, shortened: 0, responses: 0, explained: new Map(), faults: [] };
}

interface Life {
  readonly peers: Peers;
  readonly tally: Tally;
  readonly group: string;
  readonly seed: number;
}

interface Sequence {
  readonly name: string;
  /** By release. */
  readonly requests: readonly (readonly Request[])[];
  readonly resourceVersions: Partial<Record<PeerName, string>>;
  readonly log: string[];
  /** The latest object of kube-apiserver, and the order of its managers. */
  before?: Outcome;
  order?: string;
  isOver?: boolean;
}

/** @param count of objects */
export async function playOperator(
  peers: Peers,
  { seed, count }: { readonly seed: number; readonly count: number },
  tally: Tally,
): Promise<void> {
  const releases = releasesOf(SimRandom.stream(seed, "releases"));
  const sequences = Array.from({ length: count }, (_, index): Sequence => ({
    name: `pool-${index}`,
    requests: sequenceOf(SimRandom.stream(seed, `pool-${index}`), releases),
    resourceVersions: {},
    log: [],
  }));
  // Another group in every run, for servers that stay.
  const life = { peers, tally, seed, group: `${crypto.randomUUID().slice(0, 8)}.example.com` };
  const webhook = await startWebhookServer(({ objects, desiredAPIVersion }) => ({
    response: {
      result: { status: "Success" },
      convertedObjects: objects.map((one: Json) => converted(one, desiredAPIVersion)),
    },
  }));
  try {
    let mark = 0;
    for (const [at, release] of releases.entries()) {
      if (!["apply again", "migrate"].includes(release.change)) mark++;
      // The times of managers are whole seconds: a repeated apply has to get another one.
      await Promise.all([install(life, release, mark, webhook), pause(1_000)]);
      const waiting = sequences.values();
      await Promise.all(Array.from({ length: OBJECTS_AT_ONCE }, async () => {
        for (const sequence of waiting) await playRelease(life, sequence, release, at);
      }));
      webhook.seen.length = 0;
      if (release.change === "migrate") await finishMigration(life);
    }
  } finally {
    await webhook.close();
  }
  await uninstall(life);
  tally.sequences += count;
}

function onBoth<T>({ peers }: Life, run: (peer: Peer) => Promise<T>): Promise<[T, T]> {
  return Promise.all([run(peers.kubernetes), run(peers.balsa)]);
}

/** Compares a result that concerns the definition. */
async function compare(life: Life, label: string, run: (peer: Peer) => Promise<Json>) {
  const [theirs, ours] = await onBoth(life, run);
  life.tally.responses++;
  if (equalJson(theirs, ours)) return;
  life.tally.faults.push(`--seed ${life.seed}: ${label}\n${differenceText(theirs, ours)}`);
}

function differenceText(theirs: Json, ours: Json, path = ""): string {
  if (equalJson(theirs, ours)) return "";
  if (![theirs, ours].every((one) => one?.constructor === Object)) {
    return `  ${path}\n    theirs ${JSON.stringify(theirs)}\n    ours   ${JSON.stringify(ours)}\n`;
  }
  return Object.keys({ ...theirs, ...ours })
    .map((name) => differenceText(theirs[name], ours[name], `${path}.${name}`)).join("");
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + DEADLINE_MILLIS;
  while (!await holds()) {
    if (performance.now() > end) throw new Error(`timed out waiting until ${what}`);
    await pause(POLL_MILLIS);
  }
}

async function install(life: Life, release: Release, mark: number, webhook: WebhookServer) {
  const { group } = life;
  const path = `${DEFINITIONS}/pools.${group}`;
  const { url, caBundle } = webhook;
  const apply = (peer: Peer, clientConfig: Installation["clientConfig"]) => {
    const definition = definitionOf(release, { group, mark, clientConfig });
    return peer.send("PATCH", `${path}?fieldManager=git`, definition, APPLY);
  };
  await compare(life, release.change, async (peer) => {
    const previous = (await peer.send("GET", path)).json.metadata.resourceVersion;
    const { code, object, managers, isWritten } = outcomeOf(
      await apply(peer, { url, caBundle }),
      previous,
    );
    const version = `${group}/${release.storage}`;
    const probe = { apiVersion: version, kind: "Pool", metadata: { name: "probe" }, probe: mark };
    const probes = `/apis/${version}/namespaces/default/pools?dryRun=All`;
    await until(
      `${peer.name} serves the release "${release.change}"`,
      async () => (await peer.send("POST", probes, probe, JSON_TYPE)).code === 201,
    );
    const { spec, metadata, status } = object;
    return {
      code,
      spec,
      metadata,
      isWritten,
      stored: status.storedVersions,
      git: managers!["git Apply apiextensions.k8s.io/v1"],
    };
  });
  if (!release.hasWebhook || release.change !== "add v2") return;
  await compare(
    life,
    "a placeholder as caBundle",
    async (peer) => outcomeOf(await apply(peer, { url, caBundle: "Cg==" })),
  );
}

async function finishMigration(life: Life): Promise<void> {
  await compare(life, "the end of a migration", async (peer) => {
    const patch = { status: { storedVersions: ["v2"] } };
    const path = `${DEFINITIONS}/pools.${life.group}/status`;
    return (await peer.send("PATCH", path, patch, MERGE)).json.status.storedVersions;
  });
}

/** The webhook has already stopped. */
async function uninstall(life: Life): Promise<void> {
  const path = `${DEFINITIONS}/pools.${life.group}`;
  await compare(life, "uninstall", async (peer) => {
    const { code } = await peer.send("DELETE", path);
    await until(
      `${peer.name} has deleted the definition`,
      async () => (await peer.send("GET", path)).code === 404,
    );
    return code;
  });
}

async function playRelease(life: Life, sequence: Sequence, release: Release, at: number) {
  sequence.log.push(`  ${JSON.stringify(release)}`);
  for (const request of sequence.requests[at]) {
    if (!sequence.isOver) await playRequest(life, sequence, release, request);
    // An object that is no longer compared has to be migrated too.
    else if (request.manager === "migrator") {
      await onBoth(life, (peer) => send(peer, life.group, sequence.name, request));
    }
  }
}

async function playRequest(life: Life, sequence: Sequence, release: Release, request: Request) {
  const { tally, peers, group } = life;
  const { name, resourceVersions, before, log } = sequence;
  const run = async (peer: Peer, sent: Request) => {
    const response = await send(peer, group, name, sent);
    const previous = resourceVersions[peer.name];
    resourceVersions[peer.name] = response.json?.metadata?.resourceVersion ?? previous;
    return { outcome: outcomeOf(response, previous), response };
  };
  const { outcome: theirs, response } = await run(peers.kubernetes, request);
  const message = response.json?.message ?? "";
  const isReordered = orderOf(response) !== sequence.order;
  const failure = FAILURES.find(({ holds }) => holds({ theirs, message, before, release }));
  // After such a failure both objects stay as they are, and the sequence can continue.
  const query = `${request.query ?? ""}${failure === undefined ? "" : "&dryRun=All"}`;
  const { outcome: ours } = await run(peers.balsa, { ...request, query });
  if (theirs.object?.kind === "Pool" && !query.includes("dryRun")) {
    sequence.before = theirs;
    sequence.order = orderOf(response);
  }
  log.push(`    ${JSON.stringify(request)}: ${theirs.code}${theirs.isWritten ? ", written" : ""}`);
  tally.responses++;
  if (equalJson(theirs, ours)) return;
  const explain = (reason: string) =>
    void tally.explained.set(reason, (tally.explained.get(reason) ?? 0) + 1);
  if (failure?.codes.includes(ours.code)) return explain(failure.reason);
  const compared = { theirs, ours, message, before, release };
  if (isReordered && isOnlyWritten(compared)) return explain(REORDERED);
  sequence.isOver = true;
  if (hasDroppedManagers(compared, peers.kubernetes.isEarlier)) {
    tally.shortened++;
    return explain(DROPPED);
  }
  const lines = [`--seed ${life.seed}: ${name}`, ...log, `  before ${JSON.stringify(before)}`];
  tally.faults.push([...lines, `  ${message}`, differenceText(theirs, ours)].join("\n"));
}

async function send(
  peer: Peer,
  group: string,
  name: string,
  request: Request,
): Promise<PeerResponse> {
  const { verb, version, manager, subresource, query = "", body } = request;
  const collection = `/apis/${group}/${version}/namespaces/default/pools`;
  const path = [collection, name, ...subresource ? [subresource] : []].join("/");
  const options = `?fieldManager=${manager}${query}`;
  const whole = {
    apiVersion: `${group}/${version}`,
    kind: "Pool",
    ...body,
    metadata: { name, ...body?.metadata },
  };
  switch (verb) {
    case "apply":
      return await peer.send("PATCH", path + options, whole, APPLY);
    case "merge": {
      const response = await peer.send("PATCH", path + options, body, MERGE);
      if (subresource !== "scale" || response.code !== 200) return response;
      // A Scale does not show the object's managers.
      const { spec, status } = response.json;
      const { json } = await peer.send("GET", `${collection}/${name}`);
      return { ...response, json: { ...json, scale: { spec, status } } };
    }
    case "create":
      return await peer.send("POST", collection + options, whole, JSON_TYPE);
    case "get":
    case "delete":
      return await peer.send(verb.toUpperCase(), path);
    case "replace": {
      const read = await peer.send("GET", path);
      if (read.code !== 200) return read;
      const changed = Object.keys(body).length === 0
        ? {}
        : { spec: { ...read.json.spec, ...body } };
      return await peer.send("PUT", path + options, { ...read.json, ...changed }, JSON_TYPE);
    }
  }
}
