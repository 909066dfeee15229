/**
 * The drill's cluster: a server, whose machine is also the outside client, and three installed nodes.
 *
 *     a: client, stranger, db-a, ingress proxy     b: web-b, db-b     c: web-c
 *
 * A policy admits only `client`, `web` and the proxy to `db`. Node c holds no freed addresses.
 */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { POD_DNS_ADDRESS } from "../../../agents/api/dns_server.ts";
import { formatAddress, parseAddress } from "../../../agents/api/ip.ts";
import { TEST_IMAGE } from "../../system/runtime/start.ts";
import { NETWORK } from "../../system/servers/machines.ts";
import { TIMEOUT } from "../../until.ts";
import { releaseArchive } from "../release_archive.ts";
import type { InstalledCluster } from "../upgrade/installed_cluster.ts";
import { type Flow, Flows, flowsTo } from "./flows.ts";

export const NODES = ["a", "b", "c"];
export const MACHINES = ["s", ...NODES];
const POD_PORT = 8080;
const NODE_PORT = 30_080;
const NETWORK_6 = "fd00:8::";
const ADDRESSES = {
  4: { service: "10.96.0.80", db: "10.96.0.81", balancer: `${NETWORK}.80` },
  6: { service: "fd00:96::80", db: "fd00:96::81", balancer: `${NETWORK_6}80` },
};
const DUAL_STACK = {
  "cluster-cidr": "10.42.0.0/16,fd00:42::/48",
  "service-cluster-ip-range": "10.96.0.0/16,fd00:96::/112",
};

export interface Variant {
  /** That of the flows, except DNS. With 6, the cluster has both. */
  readonly family: 4 | 6;
  /** Settings of the agents. */
  readonly settings?: Readonly<Record<string, string>>;
}

export class Site {
  readonly flows: Flows;
  #databases: readonly string[] = [];

  constructor(readonly cluster: InstalledCluster, readonly variant: Variant) {
    this.flows = new Flows(join(cluster.machines.directory, "flows"));
  }

  /** Resolves when all flows work. */
  async start(): Promise<void> {
    await this.#install();
    await this.#create(...objectsOf(this.variant.family));
    const pods = ["db-a", "db-b", "web-b", "web-c"].map((name) => this.run(name, name.at(-1)!));
    this.#databases = (await Promise.all(pods)).slice(0, 2);
    const { balancer, service } = ADDRESSES[this.variant.family];
    const web = { expected: "web", port: 80 };
    const dns = { expected: "10.96.0.1", port: 53, lookup: "kubernetes.default.svc.cluster.local" };
    await Promise.all([
      this.runStranger("stranger", "a"),
      this.run("client", "a", [
        ...flowsTo("pod", { host: this.#databases[1], port: POD_PORT, expected: "db-b" }),
        ...flowsTo("Service", { ...web, host: service }),
        ...flowsTo("DNS", { ...dns, host: POD_DNS_ADDRESS }, ["new", "udp"]),
        ...flowsTo("kube-dns", { ...dns, host: "10.96.0.10" }, ["new", "udp"]),
        ...flowsTo("outside", { host: this.#addressOf("s"), port: POD_PORT, expected: "outside" }),
      ]),
    ]);
    const outside = this.flows.add("outside", [
      ...flowsTo("node port", { ...web, host: this.#addressOf("a"), port: NODE_PORT }),
      ...flowsTo("load balancer", { ...web, host: balancer }),
      ...flowsTo("Ingress", { ...web, host: this.#addressOf("a") }, ["tcp", "new"]),
      ...flowsTo("Ingress with a policy", { ...web, host: this.#addressOf("a"), expected: "db" }, [
        "new",
      ]),
    ]);
    const denied = { host: this.#databases[1], port: POD_PORT, expected: null };
    const ofNode = this.flows.add("node", flowsTo("denied node a to db-b", denied, ["new", "udp"]));
    for (const [name, command] of [["s", outside], ["a", ofNode]] as const) {
      await this.cluster.on(name).ok(`systemd-run --quiet '${command.join("' '")}'`);
    }
    await this.flows.work();
  }

  /** Starts a pod, whose label is the first word of its name. @returns its address */
  async run(name: string, nodeName: string, flows: readonly Flow[] = []): Promise<string> {
    const { directory } = this.flows;
    // The pods use the machine's Python.
    const paths = [directory, "/usr", "/lib", "/lib64"].filter((path) => existsSync(path));
    await this.#create({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name, labels: { name, app: name.split("-")[0] } },
      spec: {
        nodeName,
        automountServiceAccountToken: false,
        terminationGracePeriodSeconds: 2,
        volumes: paths.map((path, i) => ({ name: `v${i}`, hostPath: { path } })),
        containers: [{
          name,
          image: TEST_IMAGE,
          command: this.flows.add(name, flows),
          volumeMounts: paths.map((mountPath, i) => ({
            name: `v${i}`,
            mountPath,
            readOnly: i > 0,
          })),
          readinessProbe: { tcpSocket: { port: POD_PORT }, periodSeconds: 1, timeoutSeconds: 10 },
        }],
      },
    });
    return await this.addressOfPod(name);
  }

  /** A pod with the port of `web`, whose packets to the databases are denied. */
  runStranger(name: string, node: string): Promise<string> {
    const flows = this.#databases.flatMap((host, i) =>
      flowsTo(`denied ${name} to db-${NODES[i]}`, { host, port: POD_PORT, expected: null }, [
        "new",
        "udp",
      ])
    );
    // IPVS sends these packets through other hooks.
    const service = { host: ADDRESSES[this.variant.family].db, port: POD_PORT, expected: null };
    return this.run(name, node, [...flows, ...flowsTo(`denied ${name} to db`, service, ["new"])]);
  }

  /** Waits until the pod is ready. */
  addressOfPod(name: string): Promise<string> {
    const path = `'jsonpath={.status.podIPs[${this.#rangeIndex}].ip}'`;
    return this.cluster.kubectl(`wait pod/${name} --for=condition=Ready ${TIMEOUT} -o ${path}`);
  }

  async delete(...names: string[]): Promise<void> {
    names.forEach((name) => this.flows.remove(name));
    await this.cluster.kubectl(`delete pod ${names.join(" ")} ${TIMEOUT}`);
  }

  /** Sets host-local's position, as the starts of 250 pods would. */
  async offerNext(node: string, address: string): Promise<void> {
    const { bits, family } = parseAddress(address)!;
    const file = `/var/lib/cni/networks/balsa/last_reserved_ip.${this.#rangeIndex}`;
    await this.cluster.on(node).ok(
      `printf ${formatAddress({ family, bits: bits - 1n })} > ${file}`,
    );
  }

  async onNodes(script: string): Promise<void> {
    await Promise.all(NODES.map((name) => this.cluster.on(name).ok(script)));
  }

  get #rangeIndex(): number {
    return this.variant.family === 4 ? 0 : 1;
  }

  #addressOf(name: string, family = this.variant.family): string {
    if (family === 4) return this.cluster.machines.addressOf(name);
    return `${NETWORK_6}${MACHINES.indexOf(name) + 1}`;
  }

  async #create(...objects: object[]): Promise<void> {
    const text = objects.map((one) => JSON.stringify(one)).join("\n");
    await this.cluster.kubectl(`create --validate=false -f - <<'END'\n${text}\nEND`);
  }

  async #install(): Promise<void> {
    const { cluster, variant: { family, settings } } = this;
    const archive = await releaseArchive();
    const release = join(cluster.machines.directory, "release");
    await cluster.first.ok(`mkdir ${release}; tar -C ${release} -xf ${archive}`);
    for (const name of MACHINES) {
      // Services need a route; this gateway does not exist.
      await cluster.on(name).ok(`mount --bind ${release} /opt
        mkdir -p /var/lib/cni; mount -t tmpfs none /var/lib/cni
        ip route add default via ${NETWORK}.254`);
      if (family === 4) continue;
      await cluster.on(name).ok(`ip addr add ${this.#addressOf(name)}/64 dev eth0 nodad
        ip route add default via ${NETWORK_6}fe`);
    }
    const balsa = `/opt/${basename(archive, ".tar.gz")}/bin/balsa`;
    await cluster.install("s", "server", balsa, {
      ...family === 6 && DUAL_STACK,
      "cloud-provider": "bare-metal",
      "load-balancer-addresses": ADDRESSES[family].balancer,
    });
    await cluster.kubectl(
      "create clusterrolebinding a --clusterrole balsa:ingress --user system:node:a",
    );
    await Promise.all(NODES.map((name) =>
      cluster.install(name, "agent", balsa, {
        ...settings,
        ...family === 6 && { "node-ip": `${this.#addressOf(name, 4)},${this.#addressOf(name)}` },
        ...name === "a" && { "ingress": "auto" },
        ...name === "c" && { "max-pods": "253" },
      })
    ));
  }
}

function objectsOf(family: 4 | 6): object[] {
  const apiVersion = "networking.k8s.io/v1";
  const ports = ["TCP", "UDP"].map((protocol) => (
    { name: protocol.toLowerCase(), protocol, port: 80, targetPort: POD_PORT, nodePort: NODE_PORT }
  ));
  const podsOf = (app: string) => ({ podSelector: { matchLabels: { app } } });
  const proxy = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "kube-system" } },
    podSelector: { matchLabels: { "app.kubernetes.io/name": "balsa-ingress" } },
  };
  const paths = ["web", "db"].map((name) => (
    { path: `/${name}`, pathType: "Exact", backend: { service: { name, port: { name: "tcp" } } } }
  ));
  return [{
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "db" },
    spec: {
      selector: { name: "db-b" },
      ipFamilies: [`IPv${family}`],
      clusterIP: ADDRESSES[family].db,
      ports: [{ name: "tcp", port: POD_PORT }],
    },
  }, {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "web" },
    spec: {
      type: "LoadBalancer",
      selector: { app: "web" },
      ipFamilies: [`IPv${family}`],
      clusterIP: ADDRESSES[family].service,
      ports,
    },
  }, {
    apiVersion,
    kind: "Ingress",
    metadata: { name: "web" },
    spec: {
      ingressClassName: "balsa",
      rules: [{ http: { paths } }],
    },
  }, {
    apiVersion,
    kind: "NetworkPolicy",
    metadata: { name: "db" },
    spec: { ...podsOf("db"), ingress: [{ from: [podsOf("client"), podsOf("web"), proxy] }] },
  }];
}
