/** A cluster with one node for histories: its own server, runtime, disk and cgroups, and a kubelet. */
import { join } from "node:path";
import { parse } from "yaml";
import * as resources from "../../../../agents/api/resources.ts";
import {
  makeDirectories,
  removeDirectories,
} from "../../../../agents/kubelet/cgroups/cgroup_directories.ts";
import { findHierarchy } from "../../../../agents/kubelet/cgroups/hierarchy.ts";
import { connectCri } from "../../../../agents/kubelet/cri/cri_client.ts";
import { freePort } from "../../../free_port.ts";
import { clientOf, HOLLOW, makeDataDir, startCluster } from "../../../system/cluster.ts";
import { run, unmountBelow } from "../../../system/runtime/directory.ts";
import { cutPower } from "../../../system/runtime/power_cut.ts";
import { startRuntime, type TestRuntime } from "../../../system/runtime/start.ts";
import { untilPasses } from "../../../until.ts";
import {
  FEATURE_GATES,
  type NodePlace,
  rootOf,
  type StartKubelet,
  startOurs,
  startUpstream,
  type TestKubelet,
} from "../kubelets.ts";
import { removeSandboxes } from "../remove_sandboxes.ts";
import { DiskDriver, DRIVER } from "./disks.ts";
import { ObservedNode } from "./observed_node.ts";
import { now } from "./timeline.ts";

export type Side = "Kubernetes" | "Balsa";

/** The size of the kubelet's file system. Images are on another one. */
export const DISK_MIB = 200;
/** A Node without a kubelet, to which disks can move. */
export const OTHER_NODE = "n2";

/** In the network namespace that the runner gives each file. */
const RUNNER_ADDRESS = "198.18.0.2";

/** The state of the machine's own disk and memory must not cause evictions. */
const SETTINGS = {
  evictionHard: { "memory.available": "1Mi", "nodefs.available": "10%" },
  imageGCHighThresholdPercent: 100,
};

export class HistoryNode extends ObservedNode {
  declare runtime: TestRuntime;
  declare kubelet: TestKubelet;
  /** The address at which a history can serve images, without TLS. */
  readonly registry: string = `localhost:${freePort()}`;
  #start!: () => ReturnType<StartKubelet>;

  constructor(readonly side: Side) {
    super();
  }

  get root(): string {
    return rootOf(this.place);
  }

  /** @param settings fields of the KubeletConfiguration */
  async start(settings: object): Promise<void> {
    const directory = await this.#makeDisk();
    const cgroupRoot = await this.#makeCgroups();
    const cleanup = this.cleanup;
    const searchRegistries = [this.registry, this.registry.replace("localhost", "127.0.0.1")];
    const options = { hasNetwork: true, insecureRegistry: this.registry, searchRegistries };
    this.runtime = cleanup.adopt(await startRuntime([], options), (one) => one.stop());
    const dataDir = await makeDataDir();
    cleanup.defer(() => Deno.remove(dataDir, { recursive: true }));
    const flags = [...HOLLOW, "--hollow-nodes", "0"];
    const cluster = await startCluster({ dataDir, port: freePort(), flags });
    cleanup.defer(async () => void await cluster.stop());
    const { kubeconfig } = cluster;
    this.client = cleanup.adopt(await clientOf(cluster), (one) => one.close());
    const { socketPath } = this.runtime;
    this.place = { directory, cgroupRoot, kubeconfig, socketPath, nodeIp: RUNNER_ADDRESS };
    const own = this.side === "Balsa" ? {} : await upstreamSettings(this.place);
    const start = this.side === "Balsa" ? startOurs : startUpstream;
    this.#start = () => start(this.place, { ...SETTINGS, ...own, ...settings });
    this.driver = cleanup.use(new DiskDriver(this.client));
    await this.#createObjects();
    await this.observe();
    await this.startKubelet();
    cleanup.defer(async () => void await this.kubelet.stop());
    await this.conditions.reaches(/Ready/).catch((cause) => {
      throw new Error(`${this.side}: ${this.kubelet.printed().slice(-4_000)}`, { cause });
    });
    await this.driver.start(this.root);
  }

  async startKubelet(): Promise<number> {
    this.conditions.add("the kubelet starts");
    this.kubelet = await this.#start();
    return this.kubeletStartedAt = now();
  }

  /** Afterwards the runtime has no sandboxes, as CRI-O has after each reboot. */
  async reboot(): Promise<number> {
    await this.kubelet.stop();
    await cutPower(this.runtime, this.root);
    await this.runtime.start();
    await untilPasses(() => removeSandboxes(connectCri(this.runtime.socketPath, "")));
    return await this.startKubelet();
  }

  shell(script: string): Promise<string> {
    return run("sh", ["-ec", script]);
  }

  async #makeDisk(): Promise<string> {
    const directory = await Deno.makeTempDir({ prefix: "balsa-node-" });
    this.cleanup.defer(() => Deno.remove(directory));
    const options = `size=${DISK_MIB}m,mode=711`;
    await run("mount", ["-t", "tmpfs", "-o", options, "--make-shared", "disk", directory]);
    this.cleanup.defer(async () => {
      await unmountBelow(directory);
      await run("umount", ["-l", directory]);
    });
    return directory;
  }

  async #makeCgroups(): Promise<string> {
    const root = `/balsa-histories-${crypto.randomUUID().slice(0, 8)}`;
    const hierarchy = (await findHierarchy())!;
    makeDirectories(`${root}/kubepods`, hierarchy);
    for (const top of hierarchy.all) await Deno.mkdir(top + root, { recursive: true });
    this.cleanup.defer(() => removeDirectories(root, hierarchy));
    return root;
  }

  async #createObjects(): Promise<void> {
    const { client } = this;
    await client.create(resources.csiDrivers, {
      metadata: { name: DRIVER },
      spec: { fsGroupPolicy: "File" },
    });
    const annotations = { "volumes.kubernetes.io/controller-managed-attach-detach": "true" };
    await client.create(resources.nodes, {
      metadata: { name: OTHER_NODE, annotations },
      spec: { unschedulable: true },
    });
    await untilPasses(() =>
      client.get(resources.serviceAccounts, { namespace: "default", name: "default" })
    );
  }
}

/** The features that Balsa's kubelet always has. */
async function upstreamSettings({ directory, kubeconfig }: NodePlace): Promise<object> {
  const { clusters } = parse(await Deno.readTextFile(kubeconfig));
  const clientCAFile = join(directory, "ca.crt");
  await Deno.writeTextFile(clientCAFile, atob(clusters[0].cluster["certificate-authority-data"]));
  return {
    featureGates: { ...FEATURE_GATES, KubeletEnsureSecretPulledImages: true },
    enableServer: true,
    port: freePort(),
    authentication: { x509: { clientCAFile } },
    localStorageCapacityIsolation: true,
    // By default, the growth of an emptyDir is noticed after up to two minutes.
    volumeStatsAggPeriod: "10s",
  };
}
