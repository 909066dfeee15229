/**
 * Seeded histories of edits, failed installations, interruptions and restarts, with the real API
 * server and a model of helm. In the end the cluster has what the files declare, and `status` lists
 * all else. Meanwhile no claim that the files declare is deleted. `CHARTS_SEED=7` repeats one
 * history, and `CHARTS_SEED=1-300` runs many.
 */
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { ADMIN, type RealApi, withApi } from "../../../tests/fakes/api_server.ts";
import {
  definitionOf,
  fieldsOf,
  listObjects,
  objectsFor,
  randomSettings,
  type Settings,
  WIDGETS,
} from "../../../tests/fakes/generic_chart.ts";
import { modelOfHelm } from "../../../tests/fakes/helm_model.ts";
import { chart, objectOf, withMetadata } from "../../../tests/fakes/manifest_objects.ts";
import { scaled } from "../../../tests/scale.ts";
import type { KubeObject } from "../../api/meta.ts";
import {
  customResourceDefinitions,
  namespaces,
  persistentVolumeClaims,
} from "../../api/resources.ts";
import { internalError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { createInProcessClient } from "../../client/in_process.ts";
import { objectKey } from "../../client/lister.ts";
import { SeededRandom } from "../../lab/simulation/random.ts";
import { observeKeptObjects } from "../../operations/status/kept_objects.ts";
import { Manifests } from "../manifests/run_manifests.ts";
import type { Helm } from "./call_helm.ts";
import { hooksReleaseOf, uninstallCall } from "./helm_calls.ts";
import { HELM_CHART_DEFINITION, helmCharts } from "./helm_chart.ts";
import { runHelmCharts } from "./run_charts.ts";

const HISTORIES = scaled(100);
const STEPS = 12;
/** The longest interval of polls that counts in full. */
const TICK_SECONDS = 6;
const QUIET_SECONDS = 330;
const NAMESPACE = "apps";
const FILES = ["a.yaml", "b.yaml"];
const WRITES: readonly unknown[] = ["create", "update", "patch", "delete", "deleteCollection"];

/** All applications use the same chart. */
interface App {
  name: string;
  /** Its releases stay, because they have its data. */
  formerNames: string[];
  /** Of the HelmChart. */
  namespace: string;
  settings: Settings;
  /** Null = it is in no file. */
  file: string | null;
  removedMillis: number;
}

class Killed extends Error {}

/** A process that fails or is killed at a chosen write. */
class Process {
  readonly client: Client;
  isKilled = false;
  #fault: { writes: number; readonly kills: boolean } | null = null;

  constructor(client: Client) {
    this.client = new Proxy(client, {
      get: (target, name) => {
        const member = Reflect.get(target, name);
        if (typeof member !== "function") return member;
        return (...args: unknown[]) => {
          const isDue = WRITES.includes(name) && this.#fault?.writes === 0;
          if (WRITES.includes(name) && this.#fault !== null) this.#fault.writes--;
          this.isKilled ||= isDue && this.#fault!.kills;
          // An informer can renew its watch before the history has stopped it.
          if (this.isKilled && name !== "watch") return Promise.reject(new Killed());
          return isDue ? Promise.reject(internalError("injected")) : member.apply(target, args);
        };
      },
    });
  }

  /** @param writes number of those that succeed before it */
  setFault(fault: { writes: number; kills: boolean } | null): void {
    this.#fault = fault;
  }
}

class History {
  readonly log: string[] = [];
  readonly #api: RealApi;
  readonly #client: Client;
  readonly #random: SeededRandom;
  readonly #major: 3 | 4;
  readonly #apps: App[] = [];
  /** Those of the operator's definition; its object sets all. */
  readonly #fields = ["size"];
  /** The texts of the directory. */
  readonly #texts = new Map<string, string>();
  /** Applications whose file was deleted. */
  readonly #abandoned = new Set<string>();
  /** UIDs of claims, by the name of their release. */
  readonly #claims = new Map<string, string>();
  /** Releases whose claim the user has given up; until they are Ready with one again. */
  readonly #givenUp = new Set<string>();
  /** `UID UID` of HelmCharts that have both been in the files for a while. */
  readonly #peers = new Set<string>();
  #count = 0;
  #server!: { process: Process; manifests: Manifests; stop: () => Promise<void> };

  constructor(api: RealApi, seed: number) {
    this.#api = api;
    this.#client = createInProcessClient({ port: api.server.port, user: ADMIN });
    this.#random = new SeededRandom(seed);
    this.#major = seed % 2 === 0 ? 4 : 3;
  }

  async run(): Promise<void> {
    await this.#client.create(namespaces, { metadata: { name: NAMESPACE } });
    for (const one of [WIDGETS, HELM_CHART_DEFINITION]) {
      await this.#client.create(customResourceDefinitions, structuredClone(one));
    }
    this.#start();
    try {
      this.#add();
      await this.#wait(6);
      this.#add();
      for (let step = 0; step < STEPS; step++) {
        await this.#wait(this.#pick([6, 6, 12, 18, 18, 42, 42, 132]));
        await this.#change();
      }
      await this.#wait(18);
      this.#say("all mistakes are corrected");
      this.#server.process.setFault(null);
      for (const app of this.#apps) app.settings = { ...app.settings, mistake: "none" };
      await this.#wait(QUIET_SECONDS);
      await this.#compare();
    } finally {
      await this.#server.stop();
    }
  }

  #start(): void {
    const clock = Object.assign(this.#api.clock, { random: () => 0.5 });
    const process = new Process(this.#client);
    const { client } = process;
    const model = modelOfHelm(this.#major, client, () => clock.nowMillis());
    const stopped = Promise.withResolvers<void>();
    // Edits and restarts also happen while helm runs.
    const helm: Helm = async (call, uid) => {
      const started = Promise.withResolvers<void>();
      const cancel = clock.after(this.#pick([1, 1, 7_000]), started.resolve);
      await Promise.race([started.promise, stopped.promise]).finally(cancel);
      const failure = await model(call, uid);
      const flags = call.args.filter((one) => !/^--(labels|namespace|timeout|values)/.test(one));
      this.#say(`  helm ${flags.join(" ")}: ${failure?.message.slice(0, 60) ?? "ok"}`);
      return failure;
    };
    const deps = { client, clock, log: () => {} };
    const access = () => assert.fail("the model needs no kubeconfig");
    const stopCharts = runHelmCharts({ ...deps, helm, directory: "", access });
    const read = () => {
      const files = [...this.#texts].map(([path, text]) =>
        [path, { text, modifiedMillis: 1 }] as const
      );
      return Promise.resolve({ files: new Map(files), problems: new Map() });
    };
    const stop = () => {
      process.isKilled = true;
      stopped.resolve();
      return stopCharts();
    };
    const manifests = new Manifests("manifests", { ...deps, server: "", read });
    this.#server = { process, manifests, stop };
  }

  async #wait(seconds: number): Promise<void> {
    this.#writeFiles();
    for (let passed = 0; passed < seconds; passed += TICK_SECONDS) {
      if (this.#server.process.isKilled) {
        this.#say("the server restarts");
        await this.#server.stop();
        this.#start();
      }
      const isPolled = await this.#server.manifests.poll().then(() => true, (error) => {
        if (!(error instanceof Killed || /injected/.test(error.message))) throw error;
        return false;
      });
      for (let half = 0; half < 2; half++) {
        await setImmediate();
        this.#api.clock.advance(TICK_SECONDS * 500);
      }
      await setImmediate();
      await this.#observe(isPolled && passed >= 2 * TICK_SECONDS);
    }
  }

  #writeFiles(): void {
    const files = new Set([...FILES, ...this.#declared().map(({ file }) => file!)]);
    const operator = [definitionOf("Database", this.#fields)];
    const write = (file: string, objects: readonly KubeObject[]) =>
      this.#texts.set(
        file,
        ["# Test\n", ...objects.map((x) => `${JSON.stringify(x)}\n`)].join("---\n"),
      );
    for (const file of files) {
      write(file, this.#declared().filter((app) => app.file === file).map(chartOf));
    }
    write("operator.yaml", [helmChart("operator", "operator", operator), this.#database()]);
  }

  #database(): KubeObject {
    const spec = Object.fromEntries(this.#fields.map((name) => [name, "set"]));
    return objectOf("example.com/v1 Database", "main", { spec });
  }

  #declared(): readonly App[] {
    return this.#apps.filter(({ file }) => file !== null);
  }

  /** @param isSettled whether the server has seen the files for some time */
  async #observe(isSettled: boolean): Promise<void> {
    const nowMillis = this.#api.clock.nowMillis();
    const { items: charts } = await this.#client.list(helmCharts);
    const { items: claims } = await this.#client.list(persistentVolumeClaims);
    for (const app of this.#apps) {
      const live = charts.find((one) => objectKey(one) === objectKey(chartOf(app)));
      if (app.file === null && nowMillis - app.removedMillis >= 114_000) {
        this.#givenUp.add(app.name);
      }
      const isCurrent = app.file !== null && app.settings.hasClaim && isSettled && isReady(live) &&
        live!.spec.valuesContent === chartOf(app).spec.valuesContent;
      if (isCurrent) this.#givenUp.delete(app.name);
      for (const name of [app.name, ...app.formerNames]) {
        const found = claims.find(({ metadata }) => metadata.name === `${name}-data`)?.metadata;
        const uid = found?.deletionTimestamp === undefined ? found?.uid : undefined;
        if (this.#givenUp.has(name)) this.#claims.delete(name);
        else if (this.#claims.has(name)) {
          assert.equal(uid, this.#claims.get(name), `lost ${name}-data`);
        } else if (uid !== undefined) this.#claims.set(name, uid);
      }
    }
    for (const { metadata } of claims.filter(({ metadata }) => metadata.deletionTimestamp)) {
      await this.#client.patch(persistentVolumeClaims, {
        namespace: NAMESPACE,
        name: metadata.name!,
      }, {
        type: "application/merge-patch+json",
        body: { metadata: { finalizers: null } },
      });
    }
    const keys = this.#declared().map((app) => objectKey(chartOf(app)));
    const settled = charts.filter((one) =>
      isSettled && keys.includes(objectKey(one)) &&
      nowMillis - Date.parse(one.metadata.creationTimestamp!) >= 30_000
    ).map(({ metadata }) => metadata.uid);
    for (const a of settled) for (const b of settled) this.#peers.add(`${a} ${b}`);
  }

  async #compare(): Promise<void> {
    const { items: charts } = await this.#client.list(helmCharts);
    const keys = [
      "kube-system/operator",
      ...this.#declared().map((app) => objectKey(chartOf(app))),
    ];
    const declared = keys.map((key) => charts.find((one) => objectKey(one) === key));
    declared.forEach((one, at) =>
      assert(isReady(one), `${keys[at]} is not Ready: ${JSON.stringify(one?.status)}`)
    );
    const kept = charts.filter((one) => !declared.includes(one));
    const abandoned = kept.filter(({ metadata }) => this.#abandoned.has(metadata.name!));
    const successors = [...declared.slice(1), ...abandoned];
    for (const { metadata: { creationTimestamp, name, uid } } of kept) {
      const mightBeRenamed = successors.map((next) => next!.metadata).some((next) =>
        next.creationTimestamp! > creationTimestamp! && !this.#peers.has(`${uid} ${next.uid}`)
      );
      assert(mightBeRenamed || this.#abandoned.has(name!), `the removed chart ${name} stays`);
    }
    const listed = (await observeKeptObjects(this.#client)).flatMap(({ objects }) => objects);
    assert.deepEqual(listed.toSorted(), kept.map((one) => `HelmChart ${objectKey(one)}`).sort());

    const isKept = (name = "") =>
      kept.some((one) => name.startsWith(one.metadata.name!) || name === hooksReleaseOf(one));
    const isHook = ({ metadata }: KubeObject) => metadata.annotations?.["helm.sh/hook"];
    const all = await listObjects(this.#client, NAMESPACE);
    const objects = all.filter(({ metadata }) => metadata.name!.startsWith("app"));
    const wanted = this.#declared().flatMap(({ name, settings }) => objectsFor(name, settings));
    assert.deepEqual(
      fieldsOf(objects.filter((one) => !isHook(one) && !isKept(one.metadata.name))),
      fieldsOf(wanted.filter((one) => !isHook(one))),
      "the objects of the releases differ",
    );
    for (const { name } of this.#declared()) {
      assert(`ConfigMap ${name}-schema` in fieldsOf(objects), `the hook of ${name} has not run`);
    }
    const releases = all.filter(({ metadata }) => metadata.labels?.owner === "helm")
      .map(({ metadata }) => metadata.labels!)
      .filter(({ name, status }) => !isKept(name) && status !== "superseded");
    assert.deepEqual(
      [...new Set(releases.map(({ name }) => name))].sort(),
      keys.map((key) => key.split("/")[1]).sort(),
    );
    const databases = (await findServedKind(this.#client, this.#database()))!;
    const { spec } = await this.#client.get(databases, { namespace: "default", name: "main" });
    assert.deepEqual({ ...spec }, this.#database().spec, "the operator's object lacks a field");
  }

  async #change(): Promise<void> {
    if (this.#declared().length === 0) return this.#add();
    const app = this.#pick(this.#declared());
    const configure = () => this.#configure(app);
    await this.#pick([
      ...[configure, configure, configure, configure],
      () => this.#add(),
      ...[() => this.#remove(app), () => this.#remove(app)],
      () => this.#restore(),
      () => this.#move(app),
      () => this.#rename(app),
      () => this.#abandon(app),
      () => this.#raiseOperator(),
      () => this.#interruptUninstall(app),
      () => this.#server.process.isKilled = true,
    ])();
    if (this.#random.below(3) > 0) return;
    const fault = { writes: this.#random.below(16), kills: this.#random.below(2) === 0 };
    this.#say(
      `after ${fault.writes} writes, ${fault.kills ? "the server is killed" : "one fails"}`,
    );
    this.#server.process.setFault(fault);
  }

  #add(): void {
    if (this.#declared().length === 3) return;
    const [name, file] = [this.#newName(), this.#pick(FILES)];
    const settings = randomSettings(this.#random);
    this.#apps.push({
      name,
      formerNames: [],
      namespace: "kube-system",
      settings,
      file,
      removedMillis: 0,
    });
    this.#say(`${name} is added: ${JSON.stringify(settings)}`);
  }

  #configure(app: App): void {
    app.settings = randomSettings(this.#random);
    if (!app.settings.hasClaim) this.#givenUp.add(app.name);
    this.#say(`${app.name} gets ${JSON.stringify(app.settings)}`);
  }

  #remove(app: App): void {
    app.file = null;
    app.removedMillis = this.#api.clock.nowMillis();
    app.formerNames = [];
    this.#say(`${app.name} is removed`);
  }

  #restore(): void {
    const app = this.#apps.findLast(({ file, name }) =>
      file === null && !this.#abandoned.has(name)
    );
    if (app === undefined) return;
    app.file = this.#pick(FILES);
    this.#say(`${app.name} is put back`);
  }

  #move(app: App): void {
    app.file = this.#pick(FILES);
    app.namespace = this.#pick(["kube-system", "default", NAMESPACE]);
    this.#say(`${app.name} moves to ${app.file} and the namespace ${app.namespace}`);
  }

  #rename(app: App): void {
    app.formerNames.push(app.name);
    app.name = this.#newName();
    this.#say(`${app.formerNames.at(-1)} is renamed to ${app.name}`);
  }

  async #abandon(app: App): Promise<void> {
    const file = app.file = `${app.name}.yaml`;
    await this.#wait(18);
    this.#remove(app);
    this.#texts.delete(file);
    this.#abandoned.add(app.name);
    this.#say("with its file");
  }

  #raiseOperator(): void {
    this.#fields.push(`field${this.#fields.length}`);
    this.#say("the operator's definition and its object get a field");
  }

  async #interruptUninstall(app: App): Promise<void> {
    const process = new Process(this.#client);
    process.setFault({ writes: 1 + this.#random.below(3), kills: true });
    this.#givenUp.add(app.name);
    this.#say(`a user interrupts helm uninstall ${app.name}`);
    const helm = modelOfHelm(this.#major, process.client, () => this.#api.clock.nowMillis());
    await helm(uninstallCall(chartOf(app)), "").catch((error) => assert(error instanceof Killed));
  }

  #newName(): string {
    return `app${10 + this.#count++}`;
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)];
  }

  #say(text: string): void {
    this.log.push(`${Math.floor(this.#api.clock.nowMillis() / 1000) % 10_000}: ${text}`);
  }
}

function helmChart(name: string, source: string, objects: readonly KubeObject[]): KubeObject {
  const valuesContent = JSON.stringify({ objects });
  return chart(name, { chart: source, targetNamespace: NAMESPACE, timeout: "30s", valuesContent });
}

function chartOf({ name, namespace, settings }: App): KubeObject {
  return withMetadata(helmChart(name, "generic", objectsFor(name, settings)), { namespace });
}

function isReady(one: KubeObject | undefined): boolean {
  return one?.status?.conditions[0].status === "True" && !one.metadata.deletionTimestamp &&
    one.status.observedGeneration === one.metadata.generation;
}

Deno.test("after any history the cluster follows its files, and declared claims stay", async () => {
  const [first = 1, last = first] = Deno.env.get("CHARTS_SEED")?.split("-").map(Number) ??
    [1, HISTORIES];
  for (let seed = first; seed <= last; seed++) {
    await withApi(async (api) => {
      const history = new History(api, seed);
      await history.run().catch((cause) => {
        throw new Error(`CHARTS_SEED=${seed}: ${cause.message}\n${history.log.join("\n")}`, {
          cause,
        });
      });
    });
  }
});
