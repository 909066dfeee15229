/** Cases for extenders and for the backoff after their errors, and the extender that they call. */
import type { KubeObject } from "../../../../agents/api/meta.ts";
import { type Case, type Fields, load, node, OWN_RESOURCE, pod, TWO_NODES } from "./case.ts";

const HOUR_SECONDS = 3600;
const CARD = "example.com/managed-OWN";
const SLOW_MILLIS = 500;

function managing(ignoredByScheduler: boolean): Fields {
  return { managedResources: [{ name: CARD, ignoredByScheduler }] };
}

/** Without a limit, seven backoffs take 127 s. */
const SEVEN_ERRORS = { filterVerb: "fail-7" };

export const EXTENDER_CASES: readonly Case[] = [
  {
    field: "extenders.filterVerb, prioritizeVerb, weight and nodeCacheCapable",
    objects: [...TWO_NODES, pod()],
    variants: [
      [{ extender: {} }, "a"],
      [{ extender: { filterVerb: "filter" } }, "b"],
      [{ extender: { filterVerb: "filter", nodeCacheCapable: true } }, "Unschedulable"],
      [{ extender: { prioritizeVerb: "prioritize", weight: 4 } }, "a"],
      [{ extender: { prioritizeVerb: "prioritize", weight: 6 } }, "b"],
    ],
  },
  {
    field: "extenders.preemptVerb",
    objects: [
      node("a"),
      node("b"),
      load("a", 10),
      load("b", 10, { priority: 1 }),
      pod({ spec: { priority: 2 } }),
    ],
    variants: [[{ extender: {} }, "a"], [{ extender: { preemptVerb: "preempt" } }, "b"]],
  },
  {
    field: "extenders.bindVerb, httpTimeout and ignorable",
    objects: [...TWO_NODES, pod()],
    variants: [
      [{ extender: { bindVerb: "fail-1000" } }, "SchedulerError"],
      [{ extender: { filterVerb: "slow", httpTimeout: "1m" } }, "b"],
      [{ extender: { filterVerb: "slow", httpTimeout: "1ms" } }, "SchedulerError"],
      [{ extender: { filterVerb: "fail-1000", ignorable: true } }, "a"],
    ],
  },
  {
    field: "extenders.managedResources.name",
    objects: [...TWO_NODES, pod()],
    variants: [
      [{ extender: { filterVerb: "filter", managedResources: [{ name: OWN_RESOURCE }] } }, "b"],
      [{ extender: { filterVerb: "filter", ...managing(false) } }, "a"],
    ],
  },
  {
    // Such a resource replaces `ignoredResources` in all profiles, so it needs its own process.
    field: "extenders.managedResources.ignoredByScheduler",
    objects: [node("a"), pod({ requests: { [CARD]: "1" } })],
    variants: [
      [{ extender: managing(false) }, "Unschedulable"],
      [{ extender: managing(true), top: { podMaxBackoffSeconds: 1 } }, "a"],
    ],
  },
  {
    field: "podInitialBackoffSeconds",
    objects: [...TWO_NODES, pod()],
    variants: [
      [{ extender: { filterVerb: "fail-1" } }, "b"],
      [
        { extender: { filterVerb: "fail-1" }, top: { podInitialBackoffSeconds: HOUR_SECONDS } },
        "SchedulerError",
      ],
    ],
  },
  {
    field: "podMaxBackoffSeconds",
    objects: [...TWO_NODES, pod()],
    variants: [
      [{ extender: SEVEN_ERRORS }, "SchedulerError"],
      [{ extender: SEVEN_ERRORS, top: { podMaxBackoffSeconds: 1 } }, "b"],
    ],
  },
];

interface ExtenderRequest {
  readonly Nodes?: { readonly items: readonly KubeObject[] } | null;
  readonly NodeNameToVictims?: Record<string, { readonly Pods: readonly KubeObject[] }>;
}

function isFavourite(nodeName = ""): boolean {
  return nodeName.endsWith("-b");
}

/** The extender only knows nodes from its requests, and accepts or prefers the node `b`. */
function responseTo(verb: string, { Nodes, NodeNameToVictims = {} }: ExtenderRequest): unknown {
  const items = Nodes?.items.filter(({ metadata }) => isFavourite(metadata.name)) ?? [];
  if (verb === "prioritize") {
    return items.map(({ metadata }) => ({ Host: metadata.name, Score: 1 }));
  }
  if (verb !== "preempt") return { Nodes: { items } };
  const victims = Object.entries(NodeNameToVictims).filter(([name]) => isFavourite(name))
    .map(([name, { Pods }]) => [name, { Pods: Pods.map((it) => ({ UID: it.metadata.uid })) }]);
  return { NodeNameToMetaVictims: Object.fromEntries(victims) };
}

/** Serves `/CASE/VERB`. The verb `fail-N` fails N times, and `slow` waits; both then filter. */
export function serveExtender(): Deno.HttpServer<Deno.NetAddr> {
  const calls = new Map<string, number>();
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    const { pathname } = new URL(request.url);
    const [verb, failures = 0] = pathname.split("/")[2].split("-");
    const count = (calls.get(pathname) ?? 0) + 1;
    calls.set(pathname, count);
    const body = await request.json().catch(() => ({}));
    if (count <= Number(failures)) return new Response(null, { status: 500 });
    if (verb === "slow") await new Promise((resolve) => setTimeout(resolve, SLOW_MILLIS));
    return Response.json(responseTo(verb, body));
  });
}
