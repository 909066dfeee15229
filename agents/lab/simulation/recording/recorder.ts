/** Watches a Kubernetes cluster, and records the changes that affect scheduling. */
import { nodes, pods } from "../../../api/resources.ts";
import type { ApiError } from "../../../api/status.ts";
import type { Node, Pod } from "../../../api/types.ts";
import type { Client } from "../../../client/client.ts";
import type { Clock } from "../../../machine/clock.ts";
import type { Change } from "../../../client/informer.ts";
import { InformerSet } from "../../../client/informer_set.ts";
import { encodeNode, encodeSpec, isFinished } from "../../../kube_scheduler/encode.ts";
import { PAGE_SIZE } from "../../sources/list_all.ts";
import type { RecordedEvent } from "./format.ts";

export interface RecorderOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly onEvent: (event: RecordedEvent) => void;
  readonly onFailure: (message: string) => void;
  /** Called if the user lacks a permission, so that the recording would be incomplete. */
  readonly onDenied?: (message: string) => void;
}

/** The last recorded state of a pod. */
type Stage = "waiting" | "bound" | "ended";

/**
 * An API server that starts can deny requests until it has read the roles. So a running recording
 * ends only after this many denials, each within this time of the one before.
 */
const MAX_DENIALS = { count: 3, gapMillis: 120_000 } as const;

export class Recorder {
  readonly #options: RecorderOptions;
  readonly #informers: InformerSet;
  readonly #specs = new Map<string, number>();
  readonly #stages = new Map<string, Stage>();
  readonly #nodes = new Map<string, string>();
  /** By resource. */
  readonly #denials = new Map<string, { readonly count: number; readonly atMillis: number }>();
  #isSynced = false;

  constructor(options: RecorderOptions) {
    this.#options = options;
    const { client, clock } = options;
    this.#informers = new InformerSet({
      client,
      clock,
      pageSize: PAGE_SIZE,
      onFailure: ({ plural }, error) => this.#failed(plural, error),
    });
    this.#informers.of<Node>(nodes).addHandler((changes) =>
      changes.forEach((it) => this.#node(it))
    );
    this.#informers.of<Pod>(pods).addHandler((changes) => changes.forEach((it) => this.#pod(it)));
  }

  /** Resolves when the initial state has been recorded. */
  async start(): Promise<void> {
    this.#notify({ kind: "start", formatVersion: 1, atMillis: this.#now() });
    this.#informers.start();
    await this.#informers.whenSynced();
    this.#isSynced = true;
    this.#notify({ kind: "synced", atMillis: this.#now() });
  }

  stop(): void {
    this.#informers.stop();
  }

  #failed(plural: string, { code, message }: ApiError): void {
    const { onDenied, onFailure } = this.#options;
    if (code === 403 && onDenied !== undefined) {
      const [last, atMillis] = [this.#denials.get(plural), this.#now()];
      const count = last && atMillis - last.atMillis <= MAX_DENIALS.gapMillis ? last.count + 1 : 1;
      this.#denials.set(plural, { count, atMillis });
      if (!this.#isSynced || count >= MAX_DENIALS.count) return onDenied(message);
    }
    onFailure(`watch of ${plural}: ${message}`);
  }

  #now(): number {
    return this.#options.clock.nowMillis();
  }

  #notify(event: RecordedEvent): void {
    this.#options.onEvent(event);
  }

  #node({ type, object }: Change<Node>): void {
    const atMillis = this.#now();
    const name = object.metadata.name!;
    if (type === "delete") {
      this.#nodes.delete(name);
      return this.#notify({ kind: "nodeGone", atMillis, name });
    }
    const node = encodeNode(object);
    const text = JSON.stringify(node);
    // Heartbeats are irrelevant.
    if (this.#nodes.get(name) === text) return;
    this.#nodes.set(name, text);
    this.#notify({ kind: "node", atMillis, node });
  }

  #pod({ type, object }: Change<Pod>): void {
    const atMillis = this.#now();
    const uid = object.metadata.uid!;
    let stage = this.#stages.get(uid);
    if (stage === undefined) {
      if (type === "delete" || isFinished(object)) return;
      this.#notify({
        kind: "pod",
        atMillis,
        uid,
        name: `${object.metadata.namespace}/${object.metadata.name}`,
        spec: this.#specOf(object),
      });
      stage = "waiting";
    }
    if (stage === "waiting" && object.spec.nodeName) {
      this.#notify({ kind: "bound", atMillis, uid, node: object.spec.nodeName });
      stage = "bound";
    }
    if (stage !== "ended" && (type === "delete" || isFinished(object))) {
      this.#notify({ kind: "end", atMillis, uid });
      stage = "ended";
    }
    if (type === "delete") this.#stages.delete(uid);
    else this.#stages.set(uid, stage);
  }

  #specOf(pod: Pod): number {
    const spec = encodeSpec(pod);
    const key = JSON.stringify(spec);
    let id = this.#specs.get(key);
    if (id === undefined) {
      id = this.#specs.size;
      this.#specs.set(key, id);
      this.#notify({ kind: "spec", id, spec });
    }
    return id;
  }
}
