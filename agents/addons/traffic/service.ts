/** Serves DNS queries and Ingresses with the agent's last state, also after its own restart. */
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";
import type { ConfigMap, EndpointSlice, Pod, Service } from "../../api/types.ts";
import { systemClock as clock } from "../../machine/clock.ts";
import { isVerbose, type Log, messageOf, setVerbosity, VERBOSITY } from "../../machine/log.ts";
import { followResolvConf } from "../../machine/resolv_conf.ts";
import { LocalDns, type OpenedSocket } from "../dns/serve.ts";
import { LocalProxy } from "../ingress/serve.ts";
import {
  readMessage,
  type Served,
  SOCKET_FILE,
  type SourceName,
  type Status,
  type Update,
  writeMessage,
} from "./messages.ts";
import { completeChanges, Replica } from "./replica.ts";

/** The default grace period of pods, which an ingress controller in a pod would have. */
const GRACE_MILLIS = 30_000;
/** A client that sent a request this recently can have the next one under way. */
const IDLE_MILLIS = 5_000;
/** Saving blocks the thread, and so may take a fiftieth of its time. */
const SAVE_PAUSE_FACTOR = 50;

export class TrafficService {
  readonly #sources = {
    services: new Replica<Service>(),
    slices: new Replica<EndpointSlice>(),
    pods: new Replica<Pod>(),
    namespaces: new Replica(),
    custom: new Replica<ConfigMap>(),
  };
  readonly #stateFile: string;
  #served: Served = {};
  #dns: LocalDns | null = null;
  #sockets: readonly OpenedSocket[] = [];
  #proxy: LocalProxy | null = null;
  #draining: Promise<unknown> = Promise.resolve();
  #listener: Deno.Listener | null = null;
  #agent: Deno.Conn | null = null;
  #accepting = Promise.resolve();
  #nextSaveMillis = 0;
  #cancelSave: (() => void) | null = null;

  /** @param directory only this user can read it, and it is in memory: the state has keys */
  constructor(private readonly directory: string, private readonly log: Log) {
    this.#stateFile = join(directory, "state");
  }

  async start(): Promise<void> {
    await Deno.readFile(this.#stateFile).then((bytes) => this.#apply(deserialize(bytes)))
      .catch((error) => {
        if (error instanceof Deno.errors.NotFound) return;
        this.log("warn", "can't use the saved state; waiting for the agent", { reason: error });
      });
    const path = join(this.directory, SOCKET_FILE);
    await Deno.remove(path).catch(() => {});
    this.#listener = Deno.listen({ transport: "unix", path });
    this.#accepting = this.#accept(this.#listener);
  }

  /** Leaves new connections to a successor, and completes the open ones. */
  async stop(): Promise<void> {
    this.#listener?.close();
    this.#agent?.close();
    await this.#accepting;
    if (this.#cancelSave !== null) this.#save();
    await this.#apply({ dns: null, ingress: null });
    this.#dns?.stop();
    await this.#draining;
  }

  /** Serves one connection at a time, so that updates keep their order. */
  async #accept(listener: Deno.Listener): Promise<void> {
    for await (const accepted of listener) {
      using agent = this.#agent = accepted;
      for (let update; (update = await readMessage<Update>(agent).catch(() => null));) {
        const status = await this.#apply(update);
        if (update.changes?.size || "dns" in update || "ingress" in update) this.#saveSoon();
        await writeMessage(agent, status).catch(() => {});
      }
      this.#agent = null;
    }
  }

  async #apply({ changes, verbosity, wantsMetrics, ...served }: Update): Promise<Status> {
    if (verbosity !== undefined) setVerbosity(verbosity);
    const { dns, ingress } = served;
    const context = { clock, log: this.log, sources: this.#sources };
    this.#served = { ...this.#served, ...served };
    changes?.forEach((ofSource, name) => this.#sources[name].apply(ofSource));
    if (isVerbose(VERBOSITY.plans)) {
      for (const [source, { objects }] of changes ?? []) {
        this.log("info", "received changes from the agent", { source, objects: objects.size });
      }
    }
    if (ingress) {
      this.#proxy ??= new LocalProxy(ingress.settings, {
        ...context,
        onPorts() {},
        isShared: true,
      });
      await this.#proxy.use(ingress.routes);
    } else if (ingress === null && this.#proxy !== null) {
      this.#draining = Promise.all([this.#draining, this.#proxy.stop(GRACE_MILLIS, IDLE_MILLIS)]);
      this.#proxy = null;
    }
    if (dns) {
      const options = { ...context, ...dns, readResolvConf: followResolvConf() };
      this.#dns ??= new LocalDns(this.#sources, options);
    }
    if (dns !== undefined) this.#sockets = await this.#dns?.listen(dns?.sockets ?? []) ?? [];
    return {
      sockets: this.#sockets,
      proxy: this.#proxy?.state() ?? null,
      metrics: wantsMetrics ? [this.#dns, this.#proxy].flatMap((one) => one?.metrics() ?? []) : [],
    };
  }

  #saveSoon(): void {
    const millis = Math.max(0, this.#nextSaveMillis - performance.now());
    this.#cancelSave ??= clock.after(millis, () => this.#save());
  }

  #save(): void {
    this.#cancelSave?.();
    this.#cancelSave = null;
    const startMillis = performance.now();
    const changes = Object.entries(this.#sources)
      .map(([name, { lister }]) => [name as SourceName, completeChanges(lister.list())] as const);
    const state: Update = { ...this.#served, changes: new Map(changes) };
    try {
      Deno.writeFileSync(`${this.#stateFile}.new`, serialize(state), { mode: 0o600 });
      Deno.renameSync(`${this.#stateFile}.new`, this.#stateFile);
    } catch (error) {
      this.log("warn", "can't save the state for a restart", { reason: messageOf(error) });
    }
    this.#nextSaveMillis = startMillis + (performance.now() - startMillis) * SAVE_PAUSE_FACTOR;
  }
}
