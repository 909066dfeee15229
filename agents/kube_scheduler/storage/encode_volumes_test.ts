/**
 * Tests of the node constraints of bound, waiting, missing and lost claims, with kube-scheduler's
 * messages.
 */
import assert from "node:assert/strict";
import { EMPTY_NODE, EMPTY_POD, EMPTY_SPEC, Scheduler } from "../../../scheduler/mod.ts";
import { parseSchedulerConfig } from "../config.ts";
import { resolveVolumes } from "./encode_volumes.ts";
import type {
  CSIStorageCapacity,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  StorageClass,
  Volume,
} from "../../api/types.ts";
import type { VolumeLookup } from "./volume_lookup.ts";

function podWith(...volumes: Volume[]): Pod {
  const metadata = { namespace: "ns", name: "p", uid: "u" };
  return { metadata, spec: { containers: [], volumes } } as Pod;
}

const DATA: Volume = { name: "v", persistentVolumeClaim: { claimName: "data" } };

function claim(
  spec: PersistentVolumeClaim["spec"],
  phase: "Pending" | "Bound" | "Lost" = "Pending",
): PersistentVolumeClaim {
  const metadata = { namespace: "ns", name: "data", uid: "c" };
  const resources = { requests: { storage: "5Gi" } };
  const modes = ["ReadWriteOnce" as const];
  return {
    metadata,
    spec: { storageClassName: "local", accessModes: modes, resources, ...spec },
    status: { phase },
  };
}

function volume(name: string, storage: string, zone: string): PersistentVolume {
  const matchExpressions = [{ key: "zone", operator: "In" as const, values: [zone] }];
  return {
    metadata: { name, labels: { "topology.kubernetes.io/zone": `${zone}__other` } },
    spec: {
      storageClassName: "local",
      accessModes: ["ReadWriteOnce"],
      capacity: { storage },
      csi: { driver: "csi.example.com", volumeHandle: name },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
    status: { phase: "Available" },
  };
}

interface World {
  readonly claim?: PersistentVolumeClaim;
  readonly volumes?: readonly PersistentVolume[];
  readonly storageClass?: Partial<StorageClass>;
  readonly capacities?: readonly CSIStorageCapacity[];
}

function lookup({ claim, volumes = [], storageClass, capacities }: World): VolumeLookup {
  return {
    claim: () => claim,
    volume: (name) => volumes.find(({ metadata }) => metadata.name === name),
    volumes: () => volumes,
    storageClass: () =>
      storageClass && { metadata: { name: "local" }, ...storageClass } as StorageClass,
    driver: () => ({ metadata: {}, spec: { storageCapacity: capacities !== undefined } }),
    capacities: () => capacities ?? [],
  };
}

const inZone = (zone: string) => ({
  expressions: [{ key: "zone", operator: "In", values: [zone] }],
  fields: [],
});

Deno.test("a bound claim requires the nodes, zones and attachments of its volume", () => {
  const { needs, waiting } = resolveVolumes(
    podWith(DATA),
    lookup({
      claim: claim({ volumeName: "pv1", accessModes: ["ReadWriteOncePod"] }, "Bound"),
      volumes: [volume("pv1", "5Gi", "a")],
    }),
  );
  assert.deepEqual(needs, {
    exclusiveClaims: ["ns/data"],
    disks: [],
    boundTerms: [[inZone("a")]],
    waitingTerms: [],
    roomTerms: [],
    zones: [{ key: "topology.kubernetes.io/zone", values: ["a", "other"] }],
    attachments: [{ driver: "csi.example.com", handle: "pv1" }],
    rejection: "",
  });
  assert.deepEqual(waiting, []);
});

Deno.test("an unbound claim can use any sufficiently large volume, or a new one", () => {
  const volumes = [volume("small", "1Gi", "a"), volume("large", "10Gi", "b")];
  const storageClass = {
    provisioner: "csi.example.com",
    volumeBindingMode: "WaitForFirstConsumer" as const,
    allowedTopologies: [{ matchLabelExpressions: [{ key: "zone", values: ["c"] }] }],
  };
  const world = { claim: claim({}), volumes, storageClass };
  const { needs, waiting } = resolveVolumes(podWith(DATA), lookup(world));
  assert.deepEqual(needs.waitingTerms, [[[inZone("b")], [inZone("c")]]]);
  assert.equal(waiting.length, 1);
  assert.deepEqual(needs.attachments, [{ driver: "csi.example.com", handle: "claim ns/data" }]);
  const provisioner = "kubernetes.io/no-provisioner";
  const local = { ...world, volumes: [], storageClass: { ...storageClass, provisioner } };
  const localNeeds = resolveVolumes(podWith(DATA), lookup(local)).needs;
  assert.deepEqual(localNeeds.waitingTerms, [[]]);
  assert.deepEqual(localNeeds.attachments, []);
});

Deno.test("a claim uses the volume whose claimRef names it, or the node for which one is provisioned", () => {
  const free = volume("free", "10Gi", "a");
  const held = volume("held", "10Gi", "b");
  const claimRef = { namespace: "ns", name: "data" };
  const reserved = { ...held, spec: { ...held.spec, claimRef } };
  const storageClass = {
    provisioner: "csi.example.com",
    volumeBindingMode: "WaitForFirstConsumer" as const,
  };
  const termsOf = (world: World) =>
    resolveVolumes(podWith(DATA), lookup({ ...world, storageClass })).needs.waitingTerms;
  assert.deepEqual(termsOf({ claim: claim({}), volumes: [free, reserved] }), [[[inZone("b")]]]);
  const chosen = claim({});
  const annotations = { "volume.kubernetes.io/selected-node": "n1" };
  const asked = { ...chosen, metadata: { ...chosen.metadata, annotations } };
  const fields = [{ key: "metadata.name", operator: "In", values: ["n1"] }];
  assert.deepEqual(termsOf({ claim: asked, volumes: [free] }), [[[{ expressions: [], fields }]]]);
});

Deno.test("claims that can't be used have a reason", () => {
  const reason = (world: World, volume = DATA) =>
    resolveVolumes(podWith(volume), lookup(world)).needs.rejection;
  assert.equal(reason({}), 'persistentvolumeclaim "data" not found');
  assert.equal(
    reason({}, { name: "v", ephemeral: {} }),
    'waiting for ephemeral volume controller to create the persistentvolumeclaim "p-v"',
  );
  assert.equal(
    reason({ claim: claim({}), storageClass: { volumeBindingMode: "Immediate" } }),
    "pod has unbound immediate PersistentVolumeClaims",
  );
  assert.equal(
    reason({ claim: claim({ volumeName: "pv9" }, "Lost") }),
    'persistentvolumeclaim "data" bound to non-existent persistentvolume "pv9"',
  );
});

Deno.test("a pod without claims has no volume requirements", () => {
  const { needs } = resolveVolumes(podWith({ name: "tmp" }), lookup({}));
  assert.equal(needs.rejection, "");
});

Deno.test("a new volume is provisioned only where its driver has capacity", () => {
  const storageClass = {
    volumeBindingMode: "WaitForFirstConsumer",
    provisioner: "csi.example.com",
  } as const;
  const room = (zone: string, more: object): CSIStorageCapacity => ({
    metadata: {},
    storageClassName: "local",
    nodeTopology: { matchLabels: { zone } },
    ...more,
  });
  const needsWith = (capacities?: readonly CSIStorageCapacity[]) => {
    const world = { claim: claim({}), storageClass, capacities };
    const { waitingTerms, roomTerms } = resolveVolumes(podWith(DATA), lookup(world)).needs;
    return [waitingTerms[0], roomTerms[0]];
  };
  assert.deepEqual(needsWith(), [[[]], null]);
  assert.deepEqual(
    needsWith([
      room("a", { capacity: "10Gi" }),
      room("b", { capacity: "1Gi" }),
      room("c", { capacity: "10Gi", maximumVolumeSize: "1Gi" }),
      room("d", { capacity: "10Gi", storageClassName: "other" }),
    ]),
    [[[inZone("a")]], []],
  );
  assert.deepEqual(needsWith([]), [[], []]);
  assert.deepEqual(needsWith([room("a", { capacity: "10Gi", nodeTopology: {} })]), [[[]], null]);
});

/** @returns the zone that a pod with the claim gets, of one node in each of a, b and c */
function zoneChosen(world: World, args = ""): string {
  const read = parseSchedulerConfig(`{apiVersion: kubescheduler.config.k8s.io/v1,
    kind: KubeSchedulerConfiguration, profiles: [{pluginConfig: [{name: VolumeBinding, args: {${args}}}]}]}`);
  assert.ok(read.kind === "ok", JSON.stringify(read));
  const scheduler = new Scheduler(read.config);
  for (const zone of ["a", "b", "c"]) {
    scheduler.setNode({ ...EMPTY_NODE, name: zone, labels: { zone }, allowedPods: 99 }, 0);
  }
  const { needs } = resolveVolumes(podWith(DATA), lookup({ claim: claim({}), ...world }));
  const template = scheduler.templates.intern({ ...EMPTY_SPEC, volumes: needs });
  // Equal pods share their decisions, and ties would be broken at random.
  for (let i = 0; i < 10; i++) {
    scheduler.setPending(
      { ...EMPTY_POD, uid: `${i}`, name: `${i}`, template },
      "default-scheduler",
      0,
    );
  }
  return [...new Set(scheduler.plan(0, 10).map((it) => it.kind === "bind" && it.nodeName))].join();
}

Deno.test("VolumeBinding prefers the node with the most free storage, or follows its shape", () => {
  const late = { volumeBindingMode: "WaitForFirstConsumer" } as const;
  const capacities = Object.entries({ a: "6Gi", b: "100Gi", c: "1Gi" }).map(([zone, capacity]) => ({
    metadata: {},
    storageClassName: "local",
    nodeTopology: { matchLabels: { zone } },
    capacity,
  }));
  const dynamic = { storageClass: { ...late, provisioner: "csi.example.com" }, capacities };
  const tightest = "shape: [{utilization: 0, score: 0}, {utilization: 100, score: 10}]";
  assert.equal(zoneChosen(dynamic), "b");
  assert.equal(zoneChosen(dynamic, "shape: []"), "b");
  assert.equal(zoneChosen(dynamic, tightest), "a");
  const volumes = [
    volume("a1", "5Gi", "a"),
    volume("a2", "900Gi", "a"),
    volume("c1", "500Gi", "c"),
  ];
  assert.equal(
    zoneChosen({ storageClass: late, volumes }),
    "c",
    "the smallest volume of a node counts",
  );
  assert.equal(zoneChosen({ storageClass: late, volumes }, tightest), "a");
  assert.equal(zoneChosen({ ...dynamic, volumes }), "c");
});
