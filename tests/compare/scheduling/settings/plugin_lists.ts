/** Cases for the lists of plugins of a profile. */
import {
  type Case,
  disabled,
  type Fields,
  hasLabel,
  load,
  node,
  object,
  only,
  OWN,
  pod,
  TWO_NODES,
  withPlugins,
} from "./case.ts";
import { POD_WITH_VOLUME, podWithDevice } from "./claims.ts";

const PREFERENCES = ["x", "y"].map((key) => ({ weight: 1, preference: hasLabel(key) }));
/** NodeAffinity gives the nodes 100 and 50 points, and NodeResourcesFit 20 and 90. */
const CLOSE_SCORES = [
  node("a", { labels: { x: "", y: "" } }),
  node("b", { labels: { x: "" } }),
  load("a", 7),
  pod({
    spec: {
      affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: PREFERENCES } },
    },
  }),
];
const TAINTED = [
  node("a", { spec: { taints: [{ key: "k", effect: "NoSchedule" }] } }),
  node("b"),
  load("b", 5),
  pod(),
];

function weighted(name: string, weight?: number): Fields {
  return { enabled: [{ name, weight }] };
}

export const PLUGIN_LISTS: readonly Case[] = [
  {
    field: "schedulerName",
    objects: [...TWO_NODES, pod()],
    variants: [[{}, "a"], [{ profile: { schedulerName: `${OWN}-other` } }, "waiting"]],
  },
  {
    field: "plugins.score.enabled.weight",
    objects: CLOSE_SCORES,
    variants: [
      [{}, "a"],
      [withPlugins({ score: only("NodeAffinity", "NodeResourcesFit") }), "b"],
      [withPlugins({ score: weighted("NodeAffinity") }), "b"],
      [withPlugins({ score: weighted("NodeAffinity", 0) }), "b"],
      [withPlugins({ score: weighted("NodeResourcesFit", 2) }), "b"],
      [withPlugins({ score: weighted("NodeResourcesFit", 1_000_000) }), "b"],
      [withPlugins({ score: weighted("NodeAffinity", 1_000_000) }), "a"],
    ],
  },
  {
    field: "plugins.multiPoint.enabled.weight",
    objects: CLOSE_SCORES,
    variants: [
      [withPlugins({ multiPoint: weighted("NodeAffinity") }), "b"],
      [withPlugins({ multiPoint: weighted("NodeAffinity", 2) }), "a"],
      [
        withPlugins({ multiPoint: weighted("NodeAffinity", 9), score: weighted("NodeAffinity") }),
        "b",
      ],
    ],
  },
  {
    field: "plugins.score.disabled, and preScore",
    objects: CLOSE_SCORES,
    variants: [
      [withPlugins({ score: disabled("NodeAffinity") }), "b"],
      [withPlugins({ preScore: disabled("NodeAffinity", "NodeResourcesFit") }), "a"],
    ],
  },
  {
    field: "plugins.filter",
    objects: TAINTED,
    variants: [
      [{}, "b"],
      [withPlugins({ filter: disabled("TaintToleration") }), "a"],
      [withPlugins({ multiPoint: disabled("TaintToleration") }), "a"],
      [
        withPlugins({
          multiPoint: disabled("TaintToleration"),
          filter: weighted("TaintToleration"),
        }),
        "b",
      ],
    ],
  },
  {
    field: "plugins.preFilter",
    objects: [...TWO_NODES, pod({ spec: { nodeSelector: { case: OWN, b: "" } } })],
    variants: [
      [withPlugins({ preFilter: disabled("NodeAffinity") }), "b"],
      [withPlugins({ preFilter: disabled("NodeAffinity"), filter: disabled("NodeAffinity") }), "a"],
    ],
  },
  {
    // The API server refuses to bind a pod with a gate.
    field: "plugins.preEnqueue",
    objects: [
      node("a"),
      pod({ requests: { cpu: "11" }, spec: { schedulingGates: [{ name: "g" }] } }),
    ],
    variants: [
      [{}, "SchedulingGated"],
      [withPlugins({ preEnqueue: disabled("SchedulingGates") }), "Unschedulable"],
    ],
  },
  {
    field: "plugins.postFilter",
    objects: [node("a"), load("a", 10), pod({ spec: { priority: 1 } })],
    variants: [
      [{}, "a"],
      [withPlugins({ postFilter: disabled("DefaultPreemption") }), "Unschedulable"],
      [withPlugins({ postFilter: only("DefaultPreemption") }), "a"],
    ],
  },
  {
    field: "plugins.podGroupPostFilter",
    sinceMinor: 37,
    objects: [
      node("a"),
      load("a", 10),
      object("scheduling.k8s.io/v1beta1", "PodGroup", {
        metadata: { namespace: OWN, name: OWN },
        spec: { priority: 1, schedulingPolicy: { gang: { minCount: 1 } } },
      }),
      pod({ spec: { priority: 1, schedulingGroup: { podGroupName: OWN } } }),
    ],
    variants: [
      [withPlugins({ postFilter: disabled("*") }), "a"],
      [withPlugins({ podGroupPostFilter: disabled("*") }), "Unschedulable"],
    ],
  },
  {
    field: "plugins.reserve and preBind, of volumes",
    objects: [...TWO_NODES, ...POD_WITH_VOLUME],
    variants: [[{}, "waiting"], [withPlugins({ multiPoint: disabled("VolumeBinding") }), "a"]],
  },
  {
    field: "plugins.reserve and preBind, of devices",
    objects: [...TWO_NODES, ...podWithDevice()],
    variants: [[{}, "b"], [withPlugins({ multiPoint: disabled("DynamicResources") }), "a"]],
  },
];
