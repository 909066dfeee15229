/** Cases for the arguments of each plugin. */
import type { KubeObject } from "../../../../agents/api/meta.ts";
import {
  type Case,
  type Decision,
  type Fields,
  hasLabel,
  load,
  node,
  object,
  only,
  OWN,
  pod,
  podOn,
  type Settings,
  TWO_NODES,
  withArgs,
} from "./case.ts";
import { localVolume, POD_WITH_VOLUME, podWithDevice } from "./claims.ts";

const CARD = "example.com/card";
const HUGE_PAGES = "hugepages-2Mi";

function fit(args: Fields): Settings {
  return withArgs("NodeResourcesFit", args);
}

function strategy(type: string, more: Fields = {}): Settings {
  const args = { scoringStrategy: { type, ...more } };
  return withArgs("NodeResourcesFit", args, { score: only("NodeResourcesFit") });
}

/** @param scores at equal distances from 0 to 100 percent */
function shapeOf(...scores: number[]): Fields[] {
  return scores.map((score, at) => ({ utilization: 100 * at / (scores.length - 1), score }));
}

function curve(...scores: number[]): Settings {
  const requestedToCapacityRatio = { shape: shapeOf(...scores) };
  return strategy("RequestedToCapacityRatio", { requestedToCapacityRatio });
}

function weights(cpu: number, memory?: number): Settings {
  const resources = [{ name: "cpu", weight: cpu }, { name: "memory", weight: memory }];
  return strategy("LeastAllocated", { resources });
}

function balanced(...names: string[]): Settings {
  const plugin = "NodeResourcesBalancedAllocation";
  return withArgs(plugin, { resources: names.map((name) => ({ name })) }, { score: only(plugin) });
}

const RESOURCES: readonly Case[] = [
  {
    field: "NodeResourcesFit.ignoredResources, and ignoredResourceGroups",
    objects: [node("a"), pod({ requests: { [CARD]: "1" } })],
    variants: [
      [fit({ ignoredResources: ["example.com/other"] }), "Unschedulable"],
      [fit({ ignoredResources: [CARD] }), "a"],
      [fit({ ignoredResourceGroups: ["example.com"] }), "a"],
    ],
  },
  {
    field: "NodeResourcesFit.ignoredResources, with huge pages",
    objects: [
      node("a"),
      node("b", { offers: { [HUGE_PAGES]: "2Mi" } }),
      load("b", 5),
      pod({ requests: { [HUGE_PAGES]: "2Mi", [CARD]: "1" } }),
    ],
    variants: [
      [fit({ ignoredResources: [HUGE_PAGES] }), "Unschedulable"],
      [fit({ ignoredResources: [HUGE_PAGES, CARD] }), "b"],
      [fit({ ignoredResourceGroups: [HUGE_PAGES, "example.com"] }), "b"],
    ],
  },
  {
    field: "NodeResourcesFit.scoringStrategy.type, and requestedToCapacityRatio.shape",
    objects: [...TWO_NODES, node("c"), load("c", 8), pod()],
    variants: [
      [strategy("LeastAllocated"), "a"],
      [strategy("MostAllocated"), "c"],
      [curve(0, 10, 0), "b"],
      [curve(0, 10), "c"],
    ],
  },
  {
    field: "NodeResourcesFit.scoringStrategy.resources",
    objects: [
      node("a", { offers: { [CARD]: "2" } }),
      node("b", { offers: { [CARD]: "8" } }),
      podOn("a", { requests: { memory: "5Gi" } }),
      podOn("b", { requests: { cpu: "7" } }),
      pod({ requests: { [CARD]: "1" } }),
    ],
    variants: [
      [weights(1), "a"],
      [weights(1, 3), "b"],
      [strategy("LeastAllocated", { resources: [{ name: "memory" }] }), "b"],
      [strategy("LeastAllocated", { resources: [{ name: CARD }] }), "b"],
    ],
  },
  {
    field: "NodeResourcesBalancedAllocation.resources",
    objects: [
      node("a", { offers: { [CARD]: "1" } }),
      node("b", { offers: { [CARD]: "10", memory: "2Gi" } }),
      pod({ requests: { [CARD]: "1" } }),
    ],
    variants: [[balanced("cpu", "memory"), "a"], [balanced("cpu", CARD), "b"]],
  },
];

function added(addedAffinity: Fields): Settings {
  return withArgs("NodeAffinity", { addedAffinity });
}

function required(term: Fields): Settings {
  return added({ requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } });
}

function preferred(forB: number, forCase: number): Settings {
  const terms = [
    { weight: forB, preference: hasLabel("b") },
    { weight: forCase, preference: hasLabel("case") },
  ];
  return added({ preferredDuringSchedulingIgnoredDuringExecution: terms });
}

const NAME_OF_B = { key: "metadata.name", operator: "In", values: [`${OWN}-b`] };
const WEB = { app: "web" };
const NEAR_WEB = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: WEB } };

/** A pod on the fuller node attracts the new one. */
function attracted(podAffinity: Fields): KubeObject[] {
  return [node("a"), node("b"), load("b", 5, { affinity: { podAffinity } }), pod({ labels: WEB })];
}

const AFFINITIES: readonly Case[] = [
  {
    field: "NodeAffinity.addedAffinity",
    objects: [...TWO_NODES, pod()],
    variants: [
      [required(hasLabel("b")), "b"],
      [required(hasLabel("absent")), "Unschedulable"],
      [required({ matchFields: [NAME_OF_B] }), "b"],
      [preferred(100, 1), "b"],
      [preferred(1, 100), "a"],
    ],
  },
  {
    field: "InterPodAffinity.hardPodAffinityWeight",
    objects: attracted({ requiredDuringSchedulingIgnoredDuringExecution: [NEAR_WEB] }),
    variants: [[{}, "b"], [withArgs("InterPodAffinity", { hardPodAffinityWeight: 0 }), "a"]],
  },
  {
    field: "InterPodAffinity.ignorePreferredTermsOfExistingPods",
    objects: attracted({
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, podAffinityTerm: NEAR_WEB }],
    }),
    variants: [
      [{}, "b"],
      [withArgs("InterPodAffinity", { ignorePreferredTermsOfExistingPods: true }), "a"],
    ],
  },
];

const RACK = `${OWN}-rack`;
const SERVICE = object("v1", "Service", {
  metadata: { namespace: OWN, name: "web" },
  spec: { clusterIP: "None", selector: WEB },
});

function spread(...changes: Fields[]): Settings {
  const constraint = { maxSkew: 1, topologyKey: RACK, whenUnsatisfiable: "DoNotSchedule" };
  const defaultConstraints = changes.map((change) => ({ ...constraint, ...change }));
  return withArgs("PodTopologySpread", { defaultingType: "List", defaultConstraints });
}

/** The nodes `a` and `b` are in racks of their own, and `a` has a pod of the Service. */
const RACKS = [
  SERVICE,
  node("a", { labels: { [RACK]: "a" } }),
  node("b", { labels: { [RACK]: "b" } }),
  podOn("a", { labels: WEB }),
  pod({ labels: WEB }),
];
/** Both racks have a pod of the Service, and `a` has more room. */
const EVEN_RACKS = [...RACKS, podOn("b", { labels: WEB, requests: { cpu: "3", memory: "3Gi" } })];

const SPREADING: readonly Case[] = [
  {
    field: "PodTopologySpread.defaultingType, maxSkew and topologyKey",
    objects: [...RACKS, load("b", 2)],
    variants: [
      [{}, "b"],
      [spread(), "a"],
      [spread({}), "b"],
      [spread({ maxSkew: 2 }), "a"],
      [spread({ topologyKey: "case" }), "a"],
    ],
  },
  {
    field: "PodTopologySpread.defaultConstraints.whenUnsatisfiable",
    objects: [...RACKS, load("b", 10)],
    variants: [
      [spread({}), "Unschedulable"],
      [spread({ whenUnsatisfiable: "ScheduleAnyway" }), "a"],
    ],
  },
  {
    field: "PodTopologySpread.defaultConstraints.minDomains",
    objects: EVEN_RACKS,
    variants: [[spread({ minDomains: 2 }), "a"], [spread({ minDomains: 3 }), "Unschedulable"]],
  },
  {
    field: "PodTopologySpread.defaultConstraints.nodeAffinityPolicy",
    objects: [...EVEN_RACKS, node("c", { labels: { [RACK]: "c", case: "other" } })],
    variants: [[spread({}), "a"], [spread({ nodeAffinityPolicy: "Ignore" }), "Unschedulable"]],
  },
  {
    field: "PodTopologySpread.defaultConstraints.nodeTaintsPolicy",
    objects: [
      ...EVEN_RACKS,
      node("c", {
        labels: { [RACK]: "c" },
        spec: { taints: [{ key: "k", effect: "NoSchedule" }] },
      }),
    ],
    variants: [[spread({}), "Unschedulable"], [spread({ nodeTaintsPolicy: "Honor" }), "a"]],
  },
];

const PREEMPTORS = 6;

/**
 * Each node is full, and every fourth has a victim of a lower priority. A search for one candidate
 * starts at a random node, so it finds only those in one of 134,596 runs.
 */
function fullNodes(): KubeObject[] {
  const objects: KubeObject[] = [];
  for (let at = 0; at < 4 * PREEMPTORS; at++) {
    const isCheap = at % 4 === 0;
    const name = `${isCheap ? "cheap" : "costly"}${at}`;
    objects.push(node(name), load(name, 10, { priority: isCheap ? 1 : 2 }));
  }
  for (let at = 0; at < PREEMPTORS; at++) {
    objects.push(pod({ name: `new-${at}`, requests: { cpu: "10" }, spec: { priority: 3 } }));
  }
  return objects;
}

function candidates(percentage: number, absolute: number): Settings {
  const args = { minCandidateNodesPercentage: percentage, minCandidateNodesAbsolute: absolute };
  return withArgs("DefaultPreemption", args);
}

function worstNode(decisions: readonly Decision[]): Decision {
  const pending = decisions.find((it) => it !== "cheap" && it !== "costly");
  return pending ?? (decisions.includes("costly") ? "costly" : "cheap");
}

function storageScore(...scores: number[]): Settings {
  return withArgs("VolumeBinding", { shape: shapeOf(...scores) }, { score: only("VolumeBinding") });
}

const NEVER_READY = { bindingConditions: ["Ready"], bindingFailureConditions: ["Failed"] };

const OTHERS: readonly Case[] = [
  {
    field: "DefaultPreemption.minCandidateNodesPercentage, and minCandidateNodesAbsolute",
    objects: fullNodes(),
    summarize: worstNode,
    variants: [
      [candidates(0, 1), "costly"],
      [candidates(100, 1), "cheap"],
      [candidates(0, 24), "cheap"],
    ],
  },
  {
    field: "VolumeBinding.bindTimeoutSeconds",
    objects: [node("a"), ...POD_WITH_VOLUME],
    variants: [
      [{}, "waiting"],
      [withArgs("VolumeBinding", { bindTimeoutSeconds: 1 }), "SchedulerError"],
      [withArgs("VolumeBinding", { bindTimeoutSeconds: 0 }), "SchedulerError"],
    ],
  },
  {
    field: "VolumeBinding.shape",
    objects: [...TWO_NODES, localVolume("a", "10Gi"), localVolume("b", "1Gi"), ...POD_WITH_VOLUME],
    variants: [[storageScore(10, 0), "a"], [storageScore(0, 10), "b"]],
  },
  {
    field: "DynamicResources.filterTimeout",
    objects: [node("b"), ...podWithDevice()],
    variants: [
      [withArgs("DynamicResources", { filterTimeout: "0s" }), "b"],
      [withArgs("DynamicResources", { filterTimeout: "1ns" }), "Unschedulable"],
    ],
  },
  {
    field: "DynamicResources.bindingTimeout",
    sinceMinor: 36,
    objects: [node("b"), ...podWithDevice(NEVER_READY)],
    // The reason alternates, because the claim is allocated and given up again and again.
    summarize: ([it]) => it === "SchedulerError" || it === "Unschedulable" ? "given up" : it,
    variants: [
      [{}, "waiting"],
      [withArgs("DynamicResources", { bindingTimeout: "1s" }), "given up"],
    ],
  },
];

export const PLUGIN_ARGS: readonly Case[] = [...RESOURCES, ...AFFINITIES, ...SPREADING, ...OTHERS];
