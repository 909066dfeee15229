/** Tests of the records in the Kubernetes DNS specification 1.1. */
import assert from "node:assert/strict";
import { formatAddress } from "../../../api/ip.ts";
import type { EndpointSlice, Service } from "../../../api/types.ts";
import { RCODE, type ResourceRecord, TYPE } from "../wire/message.ts";
import { type ClusterNames, planAnswer } from "./plan_answer.ts";
import { serviceRecords } from "./service_records.ts";

const port = (name: string, port: number, protocol: "TCP" | "UDP" = "TCP") => ({
  name,
  port,
  protocol,
});

function service(name: string, spec: Service["spec"]): Service {
  return { metadata: { name, namespace: "shop" }, spec };
}

type Endpoint = NonNullable<EndpointSlice["endpoints"]>[number];

function slice(
  of: string,
  endpoints: readonly Endpoint[],
  ports = [port("http", 8080)],
  addressType = "IPv4",
): EndpointSlice {
  const metadata = { name: `${of}-1`, labels: { "kubernetes.io/service-name": of } };
  return { metadata, addressType, endpoints: [...endpoints], ports } as EndpointSlice;
}

const SERVICES = [
  service("web", { clusterIPs: ["10.43.0.7"], ports: [port("http", 80), port("dns", 53, "UDP")] }),
  service("dual", { clusterIPs: ["10.43.0.8", "fd00:43::8"], ports: [{ port: 80 }] }),
  service("db", { clusterIP: "None", clusterIPs: ["None"], ports: [port("http", 8080)] }),
  service("empty", { clusterIP: "None", clusterIPs: ["None"] }),
  service("early", { clusterIP: "None", clusterIPs: ["None"], publishNotReadyAddresses: true }),
  service("shop", { type: "ExternalName", externalName: "WWW.Example.com." }),
];
const SLICES = [
  slice("db", [
    { addresses: ["10.42.0.1"], hostname: "db-0", conditions: { ready: true } },
    { addresses: ["10.42.0.2"], conditions: {} },
    { addresses: ["10.42.0.9"], hostname: "db-9", conditions: { ready: false } },
  ]),
  // A second slice of the same service, which repeats an endpoint while it moves.
  slice("db", [
    { addresses: ["10.42.0.3"], hostname: "db-2" },
    { addresses: ["10.42.0.1"], hostname: "db-0" },
  ]),
  slice("db", [{ addresses: ["fd00::1"], hostname: "db-0" }], undefined, "IPv6"),
  slice("db", [{ addresses: ["10.42.0.1"], hostname: "db-0" }], [port("admin", 9090)]),
  slice("empty", [{ addresses: ["10.42.0.5"], conditions: { ready: false } }]),
  slice("early", [{ addresses: ["10.42.0.6"], hostname: "early-0", conditions: { ready: false } }]),
  slice("web", [{ addresses: ["10.42.0.20"] }]),
];

const ALL = SERVICES.map((one) =>
  serviceRecords(
    one,
    SLICES.filter(({ metadata }) =>
      metadata.labels?.["kubernetes.io/service-name"] === one.metadata.name
    ),
  )
);
const NAMES: ClusterNames = {
  service: (namespace, name) =>
    ALL.find((one) => one.namespace === namespace && one.name === name) ?? null,
  hasNamespace: (name) => name === "shop",
  hasPod: (namespace, address) => namespace === "shop" && address === "10.42.0.20",
  servicesAt: (address) =>
    ALL.filter(({ addresses, endpoints }) =>
      [...addresses, ...endpoints.map((one) => one.address)].some((one) =>
        formatAddress(one) === address
      )
    ),
};
const ZONE = { domain: "cluster.local", servers: ["10.43.0.10"], ttlSeconds: 5 };

function text({ type, data }: ResourceRecord): string {
  switch (data.kind) {
    case "name":
      return data.target;
    case "srv":
      return `${data.port} ${data.target}`;
    case "soa":
      return data.server;
    case "bytes": {
      if (type === TYPE.TXT) return new TextDecoder().decode(data.bytes.slice(1));
      const family = type === TYPE.A ? 4 : 6;
      return formatAddress({ family, bits: BigInt(`0x${data.bytes.toHex()}`) });
    }
  }
}

/** As `dig +short` prints it; the code if there are no records. */
function ask(question: string): string {
  const [name, type] = question.split(" ") as [string, keyof typeof TYPE];
  const finding = planAnswer({ name: name.toLowerCase(), type: TYPE[type], class: 1 }, ZONE, NAMES);
  if (finding.kind === "foreign") return "foreign";
  if (finding.kind === "alias") return `alias ${finding.records.map(text).join()}`;
  for (const { ttlSeconds, type } of finding.answers) {
    assert.equal(ttlSeconds, type === TYPE.TXT ? 28_800 : 5);
  }
  const code = Object.entries(RCODE).find(([, code]) => code === finding.rcode)![0];
  return finding.answers.length > 0 ? finding.answers.map(text).join(", ") : code;
}

const S = "shop.svc.cluster.local";

Deno.test("each query of the DNS specification for Services gets its response", () => {
  const table: Record<string, string> = {
    "dns-version.cluster.local TXT": "1.1.0",
    [`web.${S} A`]: "10.43.0.7",
    [`WEB.Shop.SVC.Cluster.Local A`]: "10.43.0.7",
    [`web.${S} AAAA`]: "NOERROR",
    [`web.${S} MX`]: "NOERROR",
    [`dual.${S} A`]: "10.43.0.8",
    [`dual.${S} AAAA`]: "fd00:43::8",
    [`_http._tcp.web.${S} SRV`]: `80 web.${S}`,
    [`_dns._udp.web.${S} SRV`]: `53 web.${S}`,
    [`_http._udp.web.${S} SRV`]: "NXDOMAIN",
    [`_http._tcp.web.${S} A`]: "NOERROR",
    [`_tcp.web.${S} SRV`]: "NOERROR",
    [`_._tcp.dual.${S} SRV`]: "NXDOMAIN",
    "7.0.43.10.in-addr.arpa PTR": `web.${S}`,
    "8.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.3.4.0.0.0.0.d.f.ip6.arpa PTR": `dual.${S}`,
    [`db.${S} A`]: "10.42.0.1, 10.42.0.2, 10.42.0.3",
    [`db.${S} AAAA`]: "fd00::1",
    [`db-0.db.${S} A`]: "10.42.0.1",
    [`db-0.db.${S} AAAA`]: "fd00::1",
    [`10-42-0-2.db.${S} A`]: "10.42.0.2",
    [`db-9.db.${S} A`]: "NXDOMAIN",
    [`_http._tcp.db.${S} SRV`]: `8080 db-0.db.${S}, 8080 10-42-0-2.db.${S}, 8080 db-2.db.${S}`,
    [`_admin._tcp.db.${S} SRV`]: `9090 db-0.db.${S}`,
    "1.0.42.10.in-addr.arpa PTR": `db-0.db.${S}`,
    "9.0.42.10.in-addr.arpa PTR": "foreign",
    [`empty.${S} A`]: "NXDOMAIN",
    [`early.${S} A`]: "10.42.0.6",
    [`early-0.early.${S} A`]: "10.42.0.6",
    [`shop.${S} A`]: "alias www.example.com",
    [`shop.${S} CNAME`]: "www.example.com",
    [`10-42-0-20.shop.pod.cluster.local A`]: "10.42.0.20",
    [`10-42-0-21.shop.pod.cluster.local A`]: "NXDOMAIN",
    [`10-42-0-20.other.pod.cluster.local A`]: "NXDOMAIN",
    [`none.${S} A`]: "NXDOMAIN",
    [`${S} A`]: "NOERROR",
    "other.svc.cluster.local A": "NXDOMAIN",
    "svc.cluster.local A": "NOERROR",
    "cluster.local A": "NOERROR",
    "cluster.local NS": "ns.dns.cluster.local",
    "ns.dns.cluster.local A": "10.43.0.10",
    "cluster.local SOA": "ns.dns.cluster.local",
    "nothing.cluster.local A": "NXDOMAIN",
    "www.example.com A": "foreign",
    "mycluster.local A": "foreign",
    "7.0.43.10.in-addr.arpa A": "NOERROR",
  };
  const answers = Object.fromEntries(Object.keys(table).map((one) => [one, ask(one)]));
  assert.deepEqual(answers, table);
});

Deno.test("SRV records of a headless Service share a weight of 100", () => {
  const weights = (name: string) => {
    const finding = planAnswer({ name, type: TYPE.SRV, class: 1 }, ZONE, NAMES);
    assert(finding.kind === "records");
    return finding.answers.map(({ data }) => data.kind === "srv" ? data.weight : null);
  };
  assert.deepEqual(weights(`_http._tcp.web.${S}`), [100]);
  assert.deepEqual(weights(`_http._tcp.db.${S}`), [33, 33, 33]);
});

Deno.test("the response for an SRV record contains the addresses of its targets", () => {
  const question = { name: `_http._tcp.db.${S}`, type: TYPE.SRV, class: 1 };
  const finding = planAnswer(question, ZONE, NAMES);
  assert(finding.kind === "records");
  const glue = finding.additional.map((one) => `${one.name.split(".")[0]} ${text(one)}`);
  assert.deepEqual(glue, [
    "db-0 10.42.0.1",
    "10-42-0-2 10.42.0.2",
    "db-2 10.42.0.3",
    "db-0 fd00::1",
  ]);
});
