/** The rows of the API server benchmark: requests and their throughput and latency. */
import { namespaces } from "../../../agents/api/resources.ts";
import { encodeUtf8 } from "../../../agents/api/text/utf8.ts";
import { createHttpsClient } from "../../../agents/client/https.ts";
import { until } from "../../../tests/until.ts";
import { cpuShare, residentBytes } from "../../harness/process_usage.ts";
import { h2load } from "../../harness/h2load.ts";
import { measureCost, type Measured } from "./cost.ts";
import { DEFINITIONS, ROUTE, ROUTE_DEFINITION, routesPath } from "./custom_resource.ts";
import { type LoadRequest, runLoad, type Server } from "./load.ts";
import { measureScheduling } from "./scheduling.ts";

/** One cluster under test. */
export interface Side extends Server {
  /** Processes of the server and its store; empty unless the bench has started them. */
  readonly pids: readonly number[];
  /** Absent if the cluster runs a scheduler. */
  readonly startScheduler?: () => void;
}

export interface ApiScale {
  /** Length of a load, seconds. */
  readonly seconds: number;
  /** Pods in the listed namespace. */
  readonly listed: number;
  readonly watches: number;
  /** Of the row with one request per connection. */
  readonly connections: number;
  readonly nodes: number;
  /** Pods in a list that others must not notice. */
  readonly crowd: number;
}

export interface ApiRow {
  readonly id: string;
  readonly name: string;
  readonly unit: string;
  /** Needs the server's process, so a peer can't be measured. */
  readonly ownOnly?: boolean;
  readonly hollowNodes?: (scale: ApiScale) => number;
  readonly measure: (side: Side, scale: ApiScale) => Promise<Measured>;
}

/** Everything but nodes is made in here. */
const NAMESPACE = "balsa-bench";
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
const MAPS = `/api/v1/namespaces/${NAMESPACE}/configmaps`;
const NODES = "/api/v1/nodes";
const MINE = { "balsa-bench": "true" };
const MERGE = "application/merge-patch+json";
const APPLY = "application/apply-patch+yaml";

function pod(name: object): object {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ...name, labels: { app: "bench" } },
    spec: {
      schedulerName: "nobody",
      automountServiceAccountToken: false,
      containers: [{
        name: "c",
        image: "registry.example/c:1",
        resources: { requests: { cpu: "100m", memory: "100Mi" } },
      }],
    },
  };
}

const node = {
  apiVersion: "v1",
  kind: "Node",
  metadata: { generateName: "bench-", labels: MINE },
  status: { capacity: { cpu: "4", memory: "32Gi", pods: "110" } },
};

function headers(side: Side, more: readonly string[] = []): string[] {
  return [`authorization: Bearer ${side.token}`, "content-type: application/json", ...more];
}

/** Runs with the JSON of a body in a temporary file. */
async function withBody<T>(body: unknown, use: (file: string) => Promise<T>): Promise<T> {
  const file = await Deno.makeTempFile();
  await Deno.writeTextFile(file, JSON.stringify(body));
  try {
    return await use(file);
  } finally {
    await Deno.remove(file);
  }
}

interface AskOptions {
  readonly method?: string;
  readonly body?: unknown;
  readonly type?: string;
  /** Absent = a new connection. */
  readonly client?: Deno.HttpClient;
}

/** One request outside the measured load. Errors: rejects unless the status is 2xx. */
async function ask(side: Side, path: string, options: AskOptions = {}): Promise<Uint8Array> {
  const client = options.client ?? Deno.createHttpClient({ caCerts: [side.ca] });
  try {
    const init = {
      client,
      method: options.method ?? "GET",
      headers: {
        authorization: `Bearer ${side.token}`,
        "content-type": options.type ?? "application/json",
      },
      body: options.body === undefined ? undefined : JSON.stringify(options.body),
    };
    const response = await fetch(`${side.server}${path}`, init);
    const bytes = await response.bytes();
    if (!response.ok) {
      throw new Error(`${path}: ${response.status} ${new TextDecoder().decode(bytes)}`);
    }
    return bytes;
  } finally {
    if (options.client === undefined) client.close();
  }
}

function createPods(side: Side, requests: number) {
  return withBody(pod({ generateName: "bench-" }), (bodyFile) =>
    h2load({
      url: `${side.server}${PODS}`,
      connections: 8,
      streams: 8,
      requests,
      headers: headers(side),
      bodyFile,
    }));
}

const EIGHT_BY_EIGHT = { connections: 8, streams: 8 };

type Shape = typeof EIGHT_BY_EIGHT;

function createMany(
  side: Side,
  path: string,
  object: object,
  shape: Shape & { readonly requests: number; readonly http1?: boolean },
): Promise<Measured> {
  const request = requestOf("POST", path, object);
  return withBody(object, async (bodyFile) => {
    const load = { ...shape, url: `${side.server}${path}`, headers: headers(side), bodyFile };
    // Warms up compilers and caches.
    await h2load({ ...load, requests: Math.ceil(shape.requests / 4) });
    const runFull = async () => ({ ...await h2load(load), requests: shape.requests });
    return measureCost(side, runFull, () => request);
  });
}

async function getPod(side: Side, shape: Shape & { readonly seconds: number }): Promise<Measured> {
  await ask(side, PODS, { method: "POST", body: pod({ name: "one" }) });
  const request = { method: "GET", path: `${PODS}/one` };
  const runFull = async () => {
    const url = `${side.server}${request.path}`;
    const result = await h2load({ ...shape, url, headers: headers(side) });
    return { ...result, requests: Math.round(result.requestsPerSecond * shape.seconds) };
  };
  return await measureCost(side, runFull, () => request);
}

/** Creates an object unless it exists. */
async function createOnce(side: Side, path: string, body: object): Promise<void> {
  await ask(side, path, { method: "POST", body }).catch((error) => {
    if (!/: 409 /.test(String(error))) throw error;
  });
}

/** Creates the namespace of the rows' objects, and the ServiceAccount that its pods need. */
export async function prepare(side: Side): Promise<void> {
  await createOnce(side, "/api/v1/namespaces", { metadata: { name: NAMESPACE } });
  const accounts = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts`;
  await createOnce(side, accounts, { metadata: { name: "default" } });
}

/** Removes the objects that rows created, so that each sample starts from the same state. */
export async function clean(side: Side): Promise<void> {
  const body = { kind: "DeleteOptions", apiVersion: "v1", gracePeriodSeconds: 0 };
  const mine = `${NODES}?labelSelector=${Object.keys(MINE)[0]}`;
  for (const path of [PODS, MAPS, mine]) await ask(side, path, { method: "DELETE", body });
  await ask(side, routesPath(NAMESPACE), { method: "DELETE", body }).catch((error) => {
    if (!/: 404 /.test(String(error))) throw error;
  });
}

/** Lists all pods `times` times after one to warm up. */
async function listSeconds(side: Side, times: number): Promise<Measured> {
  await ask(side, `${PODS}?resourceVersion=0`);
  const samples: number[] = [];
  for (let i = 0; i < times; i++) {
    const started = performance.now();
    await ask(side, PODS);
    samples.push((performance.now() - started) / 1000);
  }
  samples.sort((a, b) => a - b);
  return { value: samples[times >> 1], p99Millis: samples[times - 1] * 1000 };
}

interface RepeatedPatch {
  readonly path: string;
  readonly type: string;
  readonly patch: object;
}

/** Sends one patch again and again; only the first one changes the object. */
function patchAgain(side: Side, seconds: number, { path, type, patch }: RepeatedPatch) {
  return withBody(patch, (bodyFile) => {
    const requests = 3_000 * seconds;
    const load = {
      url: `${side.server}${path}`,
      connections: 8,
      streams: 8,
      requests,
      headers: [`authorization: Bearer ${side.token}`, `content-type: ${type}`, ":method: PATCH"],
      bodyFile,
    };
    const request = { ...requestOf("PATCH", path, patch), type };
    return measureCost(side, async () => ({ ...await h2load(load), requests }), () => request);
  });
}

function requestOf(method: string, path: string, body: object): LoadRequest {
  return { method, path, body: encodeUtf8(JSON.stringify(body)) };
}

/** Creates pods, and then sends one request about each. */
async function changeEachPod(
  side: Side,
  requests: number,
  changeOf: (name: string, index: number) => LoadRequest,
): Promise<Measured> {
  await runLoad(side, {
    requests: Math.ceil(1.5 * requests),
    requestOf: (i) => requestOf("POST", PODS, pod({ name: `pod-${i}` })),
  });
  const change = (i: number) => changeOf(`pod-${i}`, i);
  const runFull = () => runLoad(side, { requests, requestOf: change });
  return await measureCost(side, runFull, (i) => change(requests + i));
}

const CROWD_LISTS = 4;
/** Interval between two small requests that probe for delays. */
const PROBE_MILLIS = 2;

/**
 * Small gets, one after the other, while another client lists everything again and again.
 * @returns milliseconds of the longest
 */
async function probeDuringLists(side: Side, { crowd }: ApiScale): Promise<Measured> {
  await createPods(side, crowd);
  const { server, ca, token } = side;
  const client = createHttpsClient({ server, ca, token });
  try {
    await client.get(namespaces, { name: "default" });
    const load = { connections: 1, streams: 1, requests: CROWD_LISTS, headers: headers(side) };
    let isOver = false;
    const lists = h2load({ url: `${server}${PODS}`, ...load }).finally(() => isOver = true);
    const delays: number[] = [];
    while (!isOver) {
      const asked = performance.now();
      await client.get(namespaces, { name: "default" });
      delays.push(performance.now() - asked);
      await new Promise((resolve) => setTimeout(resolve, PROBE_MILLIS));
    }
    await lists;
    delays.sort((a, b) => a - b);
    const p99Millis = delays[Math.floor(delays.length * 0.99)];
    return { value: delays[delays.length - 1], p99Millis };
  } finally {
    client.close();
  }
}

const WRITERS = 8;

/**
 * Watchers of a collection, and writers of its objects; counts the bytes that reach the watchers.
 */
async function watchFanOut(side: Side, { seconds, watches }: ApiScale): Promise<Measured> {
  let from = "";
  for (let i = 0; i < WRITERS; i++) {
    const body = configMap(i, 0);
    const made = await ask(side, MAPS, { method: "POST", body });
    from = JSON.parse(new TextDecoder().decode(made)).metadata.resourceVersion;
  }
  const load = h2load({
    url: `${side.server}${MAPS}?watch=true&resourceVersion=${from}&timeoutSeconds=600`,
    connections: 10,
    streams: Math.ceil(watches / 10),
    seconds,
    headers: headers(side),
    allowFailures: true,
  });
  const { eventBytes, p99Millis } = await writeFor(side, seconds);
  const { dataBytes } = await load;
  return { value: dataBytes / eventBytes / seconds, p99Millis };
}

function configMap(writer: number, value: number): object {
  const metadata = { name: `watched-${writer}` };
  return { apiVersion: "v1", kind: "ConfigMap", metadata, data: { a: String(100_000 + value) } };
}

/** Patches each object again and again. @returns bytes of one watch event, on average */
async function writeFor(
  side: Side,
  seconds: number,
): Promise<{ readonly eventBytes: number; readonly p99Millis: number }> {
  const until = performance.now() + seconds * 1000;
  const millis: number[] = [];
  let bytes = 0;
  const turn = async (writer: number) => {
    using client = Deno.createHttpClient({ caCerts: [side.ca] });
    for (let i = 0; performance.now() < until; i++) {
      const asked = performance.now();
      const options = { method: "PATCH", body: configMap(writer, i), type: MERGE, client };
      bytes += (await ask(side, `${MAPS}/watched-${writer}`, options)).length;
      millis.push(performance.now() - asked);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, (_, writer) => turn(writer)));
  millis.sort((a, b) => a - b);
  return {
    eventBytes: bytes / millis.length + '{"type":"MODIFIED","object":}\n'.length,
    p99Millis: millis[Math.floor(millis.length * 0.99)],
  };
}

export const API_ROWS: readonly ApiRow[] = [
  {
    id: "create-pods",
    name: "create equal tiny JSON Pods, 8 connections × 8 streams",
    unit: "requests/s",
    measure: (side, { seconds }) => {
      const load = { ...EIGHT_BY_EIGHT, requests: 4_000 * seconds };
      return createMany(side, PODS, pod({ generateName: "bench-" }), load);
    },
  },
  {
    id: "get",
    name: "get one tiny JSON Pod, 8 × 32",
    unit: "requests/s",
    measure: (side, { seconds }) => getPod(side, { connections: 8, streams: 32, seconds }),
  },
  {
    id: "get-many",
    name: "get one tiny JSON Pod, 200 × 1",
    unit: "requests/s",
    measure: (side, { connections, seconds }) => getPod(side, { connections, streams: 1, seconds }),
  },
  {
    id: "list",
    name: "list 12,000 equal tiny JSON Pods, one client",
    unit: "s",
    measure: async (side, { listed }) => {
      await createPods(side, listed);
      return await listSeconds(side, 5);
    },
  },
  {
    id: "memory",
    name: "resident memory after that",
    unit: "MB",
    ownOnly: true,
    measure: async (side, { listed }) => {
      await createPods(side, listed);
      await listSeconds(side, 3);
      return { value: residentBytes(side.pids[0]) / 1e6 };
    },
  },
  {
    id: "list-delay",
    name: "longest small get while 100,000 equal tiny JSON Pods are listed",
    unit: "ms",
    measure: probeDuringLists,
  },
  {
    id: "create-nodes",
    name: "create Nodes, 50 connections, HTTP/1.1",
    unit: "requests/s",
    measure: (side, { seconds }) => {
      const load = { connections: 50, streams: 1, requests: 2_000 * seconds, http1: true };
      return createMany(side, NODES, node, load);
    },
  },
  {
    id: "create-custom",
    name: "create custom objects with CEL rules, 8 × 8",
    unit: "requests/s",
    measure: async (side, { seconds }) => {
      const path = routesPath(NAMESPACE);
      await createOnce(side, DEFINITIONS, ROUTE_DEFINITION);
      await until(() => ask(side, path).then(() => true, () => false), 100);
      return await createMany(side, path, ROUTE, { ...EIGHT_BY_EIGHT, requests: 2_000 * seconds });
    },
  },
  {
    id: "patch-status",
    name: "patch a tiny JSON Pod's status without a change, 8 × 8",
    unit: "requests/s",
    measure: async (side, { seconds }) => {
      await ask(side, PODS, { method: "POST", body: pod({ name: "patched" }) });
      const path = `${PODS}/patched/status`;
      const patch = { status: { message: "bench" } };
      return await patchAgain(side, seconds, { path, type: MERGE, patch });
    },
  },
  {
    id: "change-status",
    name: "patch the status of equal tiny JSON Pods, 8 × 8",
    unit: "requests/s",
    measure: (side, { seconds }) =>
      changeEachPod(side, 2_000 * seconds, (name) => ({
        ...requestOf("PATCH", `${PODS}/${name}/status`, { status: { message: "bench" } }),
        type: MERGE,
      })),
  },
  {
    id: "bind",
    name: "bind equal tiny JSON Pods, 8 × 8",
    unit: "requests/s",
    measure: (side, { seconds }) =>
      changeEachPod(side, 2_000 * seconds, (name, i) => {
        const target = { kind: "Node", name: `node-${i % 5_000}` };
        const binding = { apiVersion: "v1", kind: "Binding", metadata: { name }, target };
        return requestOf("POST", `${PODS}/${name}/binding`, binding);
      }),
  },
  {
    id: "schedule",
    name: "create, schedule and bind 10,000 equal tiny JSON Pods on 5,000 Nodes",
    unit: "pods/s",
    measure: async (side, { nodes }) => {
      side.startScheduler?.();
      const sizes = { nodes, pods: 2 * nodes };
      return {
        value: await measureScheduling(side, { namespace: NAMESPACE, labels: MINE, ...sizes }),
      };
    },
  },
  {
    id: "apply",
    name: "apply an unchanged ConfigMap, 8 × 8",
    unit: "requests/s",
    measure: (side, { seconds }) => {
      const path = `${MAPS}/watched-0?fieldManager=bench`;
      return patchAgain(side, seconds, { path, type: APPLY, patch: configMap(0, 0) });
    },
  },
  {
    id: "watch",
    name: "1,000 watches of one object written all the time, delivered",
    unit: "events/s",
    measure: watchFanOut,
  },
  {
    id: "leases",
    name: "lease renewals of 5,000 nodes (500/s), CPU",
    unit: "% of a core",
    ownOnly: true,
    hollowNodes: ({ nodes }) => nodes,
    measure: async (side, { seconds }) => {
      await new Promise((resolve) => setTimeout(resolve, 10_000));
      return { value: (await cpuShare(side.pids[0], seconds * 6)) * 100 };
    },
  },
];
