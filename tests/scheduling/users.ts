/** Random workloads and changes, on a cluster so small that they compete for everything. */
import {
  csiNodes,
  deviceClasses,
  namespaces,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  podGroups,
  pods,
  resourceClaims,
  resourceSlices,
  storageClasses,
} from "../../agents/api/resources.ts";
import type { Dice } from "../support/scheduler/generate.ts";
import { BETA_ZONE, type Cluster, DRIVER, HOST, nameOf, NAMESPACE, ZONE } from "./cluster.ts";
import { ATTACH_LIMIT } from "./constraints.ts";
import { affinityTo } from "./surroundings.ts";

const ZONES = ["a", "b", "c"];
const APPS = ["web", "db"];
const COLORS = ["red", "blue"];
const CLAIMS = [
  "local",
  "two local",
  "shared",
  "provisioned",
  "exclusive",
  "device",
  "shared device",
] as const;
const RULES = ["port", "selector", "repelled", "attracted", "spread"] as const;

type Demand = typeof CLAIMS[number] | typeof RULES[number] | "nothing";

interface Workload {
  readonly count: number;
  readonly priority: number;
  readonly demand: Demand;
  readonly isGang: boolean;
}

export class Users {
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  /** The few demands of this history. */
  readonly #demands: readonly Demand[];
  /** True if evicted pods are replaced; queue policies evict no others. */
  readonly #hasOwners: boolean;
  #serial = 0;

  constructor(cluster: Cluster, dice: Dice, hasOwners: boolean) {
    this.#cluster = cluster;
    this.#dice = dice;
    this.#hasOwners = hasOwners;
    this.#demands = [
      "nothing",
      dice.pick(CLAIMS),
      dice.pick(RULES),
      dice.pick([...CLAIMS, ...RULES]),
    ];
  }

  async setUp(): Promise<void> {
    const [cluster, dice] = [this.#cluster, this.#dice];
    const volumeBindingMode = "WaitForFirstConsumer";
    const provisioners = { local: "kubernetes.io/no-provisioner", provisioned: DRIVER };
    for (const [name, provisioner] of Object.entries(provisioners)) {
      await cluster.create(storageClasses, name, { provisioner, volumeBindingMode });
    }
    await cluster.create(deviceClasses, "gpu", { spec: {} });
    await this.#addVolume({ storageClassName: "" }, "exclusive", { [BETA_ZONE]: "a__b" });
    await this.#addClaim("exclusive", "", {
      accessModes: ["ReadWriteOncePod"],
      volumeName: "exclusive",
    });
    for (let left = 3 + dice.roll(3); left > 0; left--) await this.#addNode();
    await this.#submit({ count: 3 + dice.roll(5), priority: 0, demand: "nothing", isGang: false });
  }

  /** Makes a change after which every earlier decision is still allowed. */
  async act(): Promise<void> {
    const dice = this.#dice;
    const pod = dice.pick(this.#cluster.list(pods));
    if (pod && dice.chance(35)) return await this.#cluster.delete(pods, nameOf(pod), 30);
    if (dice.chance(10)) {
      return await this.#addVolume({ nodeAffinity: affinityTo(ZONE, dice.pick(ZONES)) });
    }
    const [count, priority] = [1 + dice.roll(4), dice.roll(3)];
    await this.#submit({
      count,
      priority,
      demand: dice.pick(this.#demands),
      isGang: dice.chance(30),
    });
  }

  /** Submits a pod or a gang with a higher priority than all others. @returns their names */
  preempt(): Promise<string[]> {
    const count = 1 + this.#dice.roll(3);
    const demand = this.#dice.pick(this.#demands.filter((it) => it !== "spread"));
    return this.#submit({ count, priority: 10 + this.#serial, demand, isGang: count > 1 });
  }

  /** Makes a change that a decision in progress could not respect. */
  async reconfigure(): Promise<void> {
    const [cluster, dice] = [this.#cluster, this.#dice];
    const [node, pod] = [dice.pick(cluster.list(nodes)), dice.pick(cluster.list(pods))];
    if (node === undefined) return await this.#addNode();
    const patchNode = (body: object) => cluster.patch(nodes, nameOf(node), body);
    const labelled = (key: string, values: readonly string[]) => ({
      metadata: { labels: { [key]: dice.pick(values) } },
    });
    await dice.pick([
      () => this.#addNode(),
      () => cluster.delete(nodes, nameOf(node)),
      () => patchNode(labelled(ZONE, ZONES)),
      () => patchNode(labelled("color", COLORS)),
      () => patchNode({ spec: { unschedulable: !node.spec?.unschedulable } }),
      () => patchNode({ status: { allocatable: { cpu: "4" } } }),
      () => cluster.patch(namespaces, NAMESPACE, labelled("color", COLORS)),
      () => pod && cluster.patch(pods, nameOf(pod), labelled("app", APPS)),
    ])();
  }

  async #addNode(): Promise<void> {
    const [cluster, dice, name] = [this.#cluster, this.#dice, `n${this.#serial++}`];
    const drivers = [{ name: DRIVER, nodeID: name, allocatable: { count: ATTACH_LIMIT } }];
    await cluster.create(csiNodes, name, { spec: { drivers } });
    const pool = { name, generation: 1, resourceSliceCount: 1 };
    const devices = [{ name: "d0" }, { name: "d1" }].slice(dice.roll(2));
    await cluster.create(resourceSlices, name, {
      spec: { driver: DRIVER, nodeName: name, pool, devices },
    });
    for (let left = dice.roll(4); left > 0; left--) {
      await this.#addVolume({ nodeAffinity: affinityTo(HOST, name) });
    }
    const allocatable = { cpu: `${2 + dice.roll(2)}`, pods: "10" };
    const labels = { [HOST]: name, [ZONE]: dice.pick(ZONES), color: dice.pick(COLORS) };
    await cluster.create(nodes, name, { status: { allocatable } }, { labels });
  }

  async #addVolume(more: object, name = `v${this.#serial++}`, labels = {}): Promise<void> {
    const spec = {
      storageClassName: "local",
      accessModes: ["ReadWriteOnce"],
      capacity: { storage: this.#dice.pick(["1G", "2G", "2G"]) },
      hostPath: { path: `/${name}` },
      ...more,
    };
    await this.#cluster.create(persistentVolumes, name, { spec }, { labels });
    await this.#cluster.patch(persistentVolumes, name, { status: { phase: "Available" } });
  }

  async #addClaim(name: string, storageClassName: string, more = {}): Promise<string> {
    const resources = { requests: { storage: "1G" } };
    const spec = { storageClassName, accessModes: ["ReadWriteOnce"], resources, ...more };
    return nameOf(await this.#cluster.create(persistentVolumeClaims, name, { spec }));
  }

  async #submit({ count, priority, isGang, ...wanted }: Workload): Promise<string[]> {
    const [cluster, dice, name] = [this.#cluster, this.#dice, `w${this.#serial++}`];
    // A gang is placed greedily. If one pod's node limits the others, a tie decides whether it fits.
    const isCoupled = /shared|attracted|spread|two local/.test(wanted.demand);
    const demand = isGang && isCoupled ? "nothing" : wanted.demand;
    if (isGang) {
      const topology = dice.chance(40) && { schedulingConstraints: { topology: [{ key: ZONE }] } };
      const spec = { schedulingPolicy: { gang: { minCount: count } }, ...topology };
      await cluster.create(podGroups, name, { spec });
    }
    const labels = { app: dice.pick(APPS) };
    const owner = { apiVersion: "apps/v1", kind: "ReplicaSet", name, uid: name, controller: true };
    const metadata = { labels, ...(this.#hasOwners && { ownerReferences: [owner] }) };
    const ports = demand === "port" ? [{ containerPort: 80, hostPort: 80 }] : [];
    const resources = { requests: { cpu: dice.pick(["1", "1", "2"]) } };
    const common = {
      priority,
      activeDeadlineSeconds: 10_000 * (1 + dice.roll(9)),
      containers: [{ name: "c", image: "i", ports, resources }],
      ...(isGang && { schedulingGroup: { podGroupName: name } }),
      ...this.#ruleOf(demand, labels),
    };
    const names = Array.from({ length: count }, (_, index) => `${name}-${index}`);
    let claims: object | undefined;
    for (const pod of names) {
      if (!claims || !demand.startsWith("shared")) claims = await this.#addClaimsOf(demand, pod);
      await cluster.create(pods, pod, { spec: { ...common, ...claims } }, metadata);
    }
    return names;
  }

  #ruleOf(demand: Demand, matchLabels: object): object {
    const dice = this.#dice;
    const topologyKey = dice.pick([HOST, ZONE]);
    const term = {
      topologyKey,
      labelSelector: { matchLabels: { app: dice.pick(APPS) } },
      ...(dice.chance(30) && { namespaceSelector: { matchLabels: { color: "red" } } }),
    };
    const required = { requiredDuringSchedulingIgnoredDuringExecution: [term] };
    const spread = { topologyKey, maxSkew: 1, whenUnsatisfiable: "DoNotSchedule" };
    const rules: Partial<Record<Demand, object>> = {
      selector: { nodeSelector: { color: dice.pick(COLORS) } },
      repelled: { affinity: { podAntiAffinity: required } },
      attracted: { affinity: { podAffinity: required } },
      spread: { topologySpreadConstraints: [{ ...spread, labelSelector: { matchLabels } }] },
    };
    return rules[demand] ?? {};
  }

  /** @returns the part of a pod's spec that names the claims */
  async #addClaimsOf(demand: Demand, name: string): Promise<object> {
    const mounting = (...claims: string[]) => ({
      volumes: claims.map((claimName) => ({
        name: claimName,
        persistentVolumeClaim: { claimName },
      })),
    });
    switch (demand) {
      case "local":
      case "provisioned":
        return mounting(await this.#addClaim(name, demand));
      case "shared":
        return mounting(await this.#addClaim(name, this.#dice.pick(["local", "provisioned"])));
      case "two local": {
        const large = { resources: { requests: { storage: "2G" } } };
        return mounting(
          await this.#addClaim(name, "local", large),
          await this.#addClaim(`${name}-log`, "local"),
        );
      }
      case "exclusive":
        return mounting("exclusive");
      case "device":
      case "shared device": {
        const requests = [{ name: "r", exactly: { deviceClassName: "gpu" } }];
        await this.#cluster.create(resourceClaims, name, { spec: { devices: { requests } } });
        return { resourceClaims: [{ name: "gpu", resourceClaimName: name }] };
      }
      default:
        return {};
    }
  }
}
