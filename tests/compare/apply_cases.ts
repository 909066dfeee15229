/**
 * Random sequences in which several managers apply, patch and replace one object. Also compares who
 * owns which field, and objects that `kubectl apply` changes.
 */
import { SimRandom } from "../sim/world/random.ts";
import { compareKubectl } from "./kubectl.ts";
import type { Json } from "./peer.ts";
import type { Case } from "./play.ts";
import { all, both, items, type Make, pick, several, some } from "./random_value.ts";
import type { Session } from "./session.ts";
import { defineWidget } from "./widget.ts";

const STEPS = 10;
const MANAGERS = ["m1", "m2", "m3"];

const metadata = both(
  () => ({ name: "o" }),
  some({
    labels: some({ a: pick("1", "2"), b: pick("1", "2") }),
    annotations: some({ "x/y": pick("1", "2") }),
    finalizers: several(["a.b/c", "a.b/d"], 2),
  }),
);

const names = (...values: readonly string[]) => values.map((name) => ({ name }));
const PORTS = [
  { containerPort: 80, protocol: "TCP" },
  { containerPort: 80, protocol: "UDP" },
  { containerPort: 81 },
];

const container = both(
  all({ image: pick("x:1", "x:2") }),
  some({
    args: pick(["1"], ["1", "2"], ["2"]),
    workingDir: pick("", "w"),
    tty: pick(true, false),
    imagePullPolicy: pick("Always", "Never"),
    env: items(names("A", "B", "C"), all({ value: pick("1", "2", "") })),
    ports: items(PORTS, some({ hostIP: pick("1.1.1.1", "2.2.2.2") })),
    volumeMounts: items(
      [{ mountPath: "/a" }, { mountPath: "/b" }],
      both(all({ name: pick("v", "w") }), some({ readOnly: pick(true), subPath: pick("s", "t") })),
    ),
    resources: all({
      limits: some({ cpu: pick("1", "2", "1000m"), memory: pick("1Gi", "1024Mi") }),
    }),
    securityContext: some({
      runAsUser: pick(1, 2),
      capabilities: pick({ add: ["A"] }, { drop: ["ALL"] }),
    }),
    livenessProbe: both(
      all({ httpGet: all({ port: pick(80, "web") }) }),
      some({ periodSeconds: pick(5, 6) }),
    ),
  }),
);

const podSpec = both(
  all({ containers: items(names("a", "b", "c"), container) }),
  some({
    initContainers: items(names("i", "j"), container, 2),
    volumes: items(names("v", "w"), pick({ emptyDir: {} }, { configMap: { name: "c" } }), 2),
    nodeSelector: some({ a: pick("1", "2"), b: pick("1", "2") }),
    tolerations: pick([{ key: "a", operator: "Exists" }], [{ operator: "Exists" }]),
    hostNetwork: pick(true, false),
    terminationGracePeriodSeconds: pick(0, 5),
    imagePullSecrets: items(names("p", "q"), () => ({})),
  }),
);

interface Kind {
  readonly place: string;
  readonly apiVersion: string;
  readonly make: Make;
}

const SERVICE_PORTS = [
  { port: 80, protocol: "TCP" },
  { port: 80, protocol: "UDP" },
  { port: 81, protocol: "TCP" },
];
const byKey = (key: string, values: readonly Json[]) => values.map((value) => ({ [key]: value }));

const KINDS: Readonly<Record<string, Kind>> = {
  PodTemplate: {
    place: "podtemplates",
    apiVersion: "v1",
    make: all({
      template: all({ metadata: all({ labels: some({ l: pick("1", "2") }) }), spec: podSpec }),
    }),
  },
  ConfigMap: {
    place: "configmaps",
    apiVersion: "v1",
    make: some({
      data: some({ a: pick("1", "2"), b: pick("1", "2", "") }),
      binaryData: pick({ z: "YQ==" }),
    }),
  },
  Service: {
    place: "services",
    apiVersion: "v1",
    make: all({
      spec: some({
        ports: items(
          SERVICE_PORTS,
          both(
            all({ name: pick("n1", "n2", "n3") }),
            some({
              targetPort: pick(1, "x"),
              appProtocol: pick("http"),
            }),
          ),
        ),
        selector: some({ a: pick("1", "2"), b: pick("1", "2") }),
        externalIPs: pick(["1.1.1.1"], ["1.1.1.2"]),
        sessionAffinity: pick("None", "ClientIP"),
      }),
    }),
  },
  NetworkPolicy: {
    place: "networking.k8s.io/v1/networkpolicies",
    apiVersion: "networking.k8s.io/v1",
    make: all({
      spec: both(
        all({ podSelector: pick({}, { matchLabels: { a: "b" } }) }),
        some({
          policyTypes: pick(["Ingress"], ["Egress"]),
          ingress: pick([{}], [], [{ ports: [{ port: 80 }] }]),
        }),
      ),
    }),
  },
  Ingress: {
    place: "networking.k8s.io/v1/ingresses",
    apiVersion: "networking.k8s.io/v1",
    make: all({
      spec: some({
        ingressClassName: pick("a", "b"),
        defaultBackend: all({ service: all({ name: pick("a", "b"), port: pick({ number: 80 }) }) }),
        rules: items(byKey("host", ["a.b", "a.c"]), () => ({})),
        tls: pick([{ hosts: ["a.b"] }]),
      }),
    }),
  },
  ServiceAccount: {
    place: "serviceaccounts",
    apiVersion: "v1",
    make: some({
      imagePullSecrets: items(names("p", "q"), () => ({})),
      secrets: items(names("s", "t"), () => ({})),
      automountServiceAccountToken: pick(true, false),
    }),
  },
  Role: {
    place: "rbac.authorization.k8s.io/v1/roles",
    apiVersion: "rbac.authorization.k8s.io/v1",
    make: all({ rules: pick([], [{ apiGroups: [""], resources: ["a"], verbs: ["get"] }]) }),
  },
  Widget: { place: "", apiVersion: "", make: all({ spec: widgetSpec() }) },
};

function widgetSpec(): Make {
  const deep = items(byKey("p", [1, 2]), all({ q: pick("x", "y") }));
  // An applied map that loses all its members is null in 1.34, and empty in 1.36
  // (structured-merge-diff's typed/remove.go): these keep one.
  const map = both(() => ({ z: "1" }), some({ a: pick("1", "2"), b: pick("1", "2") }));
  const free = some({ a: pick(1, "x", [1]), b: pick({ c: 1 }, { d: 1 }) });
  return some({
    map: items(byKey("k", ["a", "b", "c"]), some({ v: pick("1", "2", ""), deep })),
    set: several(["x", "y", "z"]),
    atomic: pick(["a"], ["a", "b"]),
    granular: map,
    whole: map,
    free: both(() => ({ z: 1 }), free),
    flag: pick(true, false),
    number: pick(0, 1, 1.5),
    text: pick("", "t"),
  });
}

/** @param count of sequences; every third one is of `kubectl apply` */
export function applyCases(seed: number, count: number): Case[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `${seed}-${index}`,
    run: async (session) => {
      const random = SimRandom.stream(seed, `apply ${index}`);
      const kind = random.pick([...Array(4).fill("PodTemplate"), ...Object.keys(KINDS)]);
      const widget = kind === "Widget" ? await defineWidget(session) : {};
      const target = { kind, ...KINDS[kind], ...widget };
      await (index % 3 === 2 ? applyByKubectl : applyByMany)(session, target, random);
      const body = { metadata: { finalizers: null } };
      await session.send("PATCH", `${target.place}/o`, { patch: "merge", body, isQuiet: true });
    },
  }));
}

type Target = Kind & { readonly kind: string };

async function applyByMany(
  session: Session,
  { kind, place, apiVersion, make }: Target,
  random: SimRandom,
): Promise<void> {
  for (let step = 0; step < STEPS; step++) {
    const fields = { metadata: metadata(random), ...make(random) };
    const body = { apiVersion, kind, ...fields };
    const path = `${place}/o?fieldManager=${random.pick(MANAGERS)}`;
    const force = random.chance(0.4) ? "&force=true" : "";
    const what = random.nextInt(10);
    const send = (method: string, target: string, options: Json) =>
      session.send(method, target, { ...options, only: withOwners });
    if (what < 6) await send("PATCH", path + force, { patch: "apply", body });
    else if (what === 6) await send("PATCH", path, { patch: "strategic", body: fields });
    else if (what === 7) await send("PATCH", path, { patch: "merge", body: fields });
    else await send("PUT", path, { body });
  }
}

/** The object, and the owners of its fields in any order. */
export function withOwners(object: Json): Json {
  const owners = (object.metadata?.managedFields ?? []).map((entry: Json) => {
    const { manager, operation, fieldsV1, subresource = "" } = entry;
    return [`${manager} ${operation} ${subresource}`, fieldsV1];
  });
  return { ...object, owners: Object.fromEntries(owners) };
}

async function applyByKubectl(
  session: Session,
  { kind, place, apiVersion, make }: Target,
  random: SimRandom,
): Promise<void> {
  for (let step = 0; step < STEPS; step++) {
    const body = { apiVersion, kind, metadata: metadata(random), ...make(random) };
    const text = JSON.stringify(body);
    await compareKubectl(session, "apply -f -", `kubectl apply ${text}`, text);
    await session.send("GET", `${place}/o`, { label: `after step ${step}` });
    if (!random.chance(0.3)) continue;
    const patch = { metadata: metadata(random), ...make(random) };
    await session.send("PATCH", `${place}/o`, { patch: "merge", body: patch, isQuiet: true });
  }
}
