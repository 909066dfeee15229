/** A cluster of systemd services, with pods that send requests and DNS queries all the time. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Role } from "../../../agents/operations/install/install.ts";
import { untilPasses } from "../../until.ts";
import {
  RUNTIME_NEEDS,
  startRuntime,
  TEST_IMAGE,
  type TestRuntime,
} from "../../system/runtime/start.ts";
import { Machines } from "../../system/servers/machines.ts";
import { requireTool } from "../../system/tools.ts";
import { commitOf } from "./archives.ts";
import { SystemdMachine } from "./systemd_machine.ts";

export const NEEDS = [
  ...RUNTIME_NEEDS,
  ...["kubectl-1.36", "nft", "npm", "git", "systemd"] as const,
];
const SERVICE = "10.96.0.80";

/** nslookup repeats a refused query, and only prints the error. */
const TRAFFIC = `echo hello > /tmp/index.html; httpd -p 8080 -h /tmp; while sleep 0.2; do
  out=$(wget -qO- http://${SERVICE}/ 2>&1) && echo request ok || echo request failed $(date) $out;
  out=$(nslookup -type=a web.default.svc.cluster.local 2>&1 >/tmp/dns);
  [ -z "$out" ] && grep -q ${SERVICE} /tmp/dns && echo lookup ok || echo lookup failed $(date) $out; done`;

const LABELS = { app: "web" };
const OBJECTS = [{
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: "web" },
  spec: { selector: LABELS, clusterIP: SERVICE, ports: [{ port: 80, targetPort: 8080 }] },
}, {
  apiVersion: "apps/v1",
  kind: "DaemonSet",
  metadata: { name: "web" },
  spec: {
    selector: { matchLabels: LABELS },
    template: {
      metadata: { labels: LABELS },
      spec: {
        automountServiceAccountToken: false,
        containers: [{
          name: "web",
          image: TEST_IMAGE,
          command: ["sh", "-c", TRAFFIC],
          readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 10 },
        }],
      },
    },
  },
}];

export class InstalledCluster {
  readonly #booted = new Map<string, SystemdMachine>();
  readonly #runtimes: TestRuntime[] = [];

  private constructor(readonly machines: Machines) {}

  /** The first machine is a server. */
  static with(names: readonly string[], work: (cluster: InstalledCluster) => Promise<void>) {
    return Machines.with(names, async (machines) => {
      const cluster = new InstalledCluster(machines);
      try {
        for (const name of names) {
          cluster.#booted.set(name, await SystemdMachine.boot(machines, name));
        }
        await work(cluster);
      } catch (error) {
        for (const one of cluster.#booted.values()) console.log(`${one.name}:\n${one.log()}`);
        throw error;
      } finally {
        for (const machine of cluster.#booted.values()) await machine.stop();
        await Promise.all(cluster.#runtimes.map((runtime) => runtime.stop()));
      }
    });
  }

  on(name: string): SystemdMachine {
    return this.#booted.get(name)!;
  }

  get first(): SystemdMachine {
    return [...this.#booted.values()][0];
  }

  dataDir(name: string, role: Role = "server"): string {
    return join(this.on(name).directory, role);
  }

  /** The kubelet's directory. */
  rootDir(name: string): string {
    return join(this.dataDir(name, "agent"), "kubelet");
  }

  /** Installs and starts a service, which joins the first one. @param balsa the command */
  async install(name: string, role: Role, balsa: string, more = {}): Promise<void> {
    const settings: Record<string, string> = {
      ...more,
      "data-dir": this.dataDir(name, role),
      "node-name": name,
    };
    if (role === "agent" || name !== this.first.name) {
      const flags = `--role ${role} --data-dir ${this.dataDir(this.first.name)}`;
      const words = (await this.first.ok(`${balsa} token create ${flags}`)).split(" ");
      Object.assign(settings, { server: words[3], token: words[5] });
    }
    if (role === "agent") {
      const runtime = await startRuntime(this.on(name).namespaces);
      this.#runtimes.push(runtime);
      Object.assign(settings, {
        "cri": `unix://${runtime.socketPath}`,
        "cni-conf-dir": runtime.networkDirectory,
        "root-dir": this.rootDir(name),
      });
    }
    await this.on(name).ok(`mkdir -p /etc/balsa
      echo '${JSON.stringify(settings)}' > /etc/balsa/${role}.yaml
      ${balsa} install ${role}
      systemctl enable --now balsa-${role}`);
  }

  kubectl(args: string, name = this.first.name): Promise<string> {
    const flags = `--kubeconfig ${this.dataDir(name)}/kubeconfig --cache-dir /run/kubectl`;
    return this.on(name).ok(`${requireTool("kubectl-1.36")} ${flags} ${args}`);
  }

  /** Resolves when the pods of all nodes succeed. */
  async startTraffic(nodes: number): Promise<void> {
    const path = join(this.machines.directory, "objects.json");
    await Deno.writeTextFile(path, OBJECTS.map((one) => JSON.stringify(one)).join("\n"));
    await this.kubectl(`apply -f ${path}`);
    const isReady = `--for=jsonpath={.status.numberReady}=${nodes}`;
    await this.kubectl(`wait daemonset/web ${isReady} --timeout=120s`);
    await untilPasses(async () => {
      const logs = await this.traffic();
      assert.deepEqual(
        logs.map((lines) => lines.slice(-10).filter((one) => / ok$/.test(one)).length),
        Array(nodes).fill(10),
      );
    }, 1_000);
  }

  /** The lines that each pod has printed. */
  async traffic(): Promise<readonly (readonly string[])[]> {
    const pods = (await this.kubectl("get pods -o name")).split("\n");
    return await Promise.all(
      pods.map(async (pod) => (await this.kubectl(`logs ${pod}`)).split("\n")),
    );
  }

  /** Runs a function, during which all requests of the pods, and by default their lookups, succeed. */
  async withoutFailures(work: () => Promise<void>, kinds = ["request", "lookup"]): Promise<void> {
    // A lookup that was refused earlier is reported only after its repetition.
    const earlier = await this.traffic();
    const before = await untilPasses(async () => {
      const logs = await this.traffic();
      for (const [i, all] of logs.entries()) {
        assert(all.slice(earlier[i].length).some((line) => line.startsWith("lookup")));
      }
      return logs;
    });
    await work();
    for (const [i, all] of (await this.traffic()).entries()) {
      for (const kind of kinds) {
        const lines = all.slice(before[i].length).filter((line) => line.startsWith(kind));
        assert.deepEqual(lines.filter((line) => line !== `${kind} ok`), []);
        assert(lines.length >= 5, `only ${lines.length} of the kind ${kind}`);
      }
    }
  }

  /** The command line of `balsa upgrade` on a server. */
  command(args: string, name = this.first.name): string {
    return `exec balsa upgrade --data-dir ${this.dataDir(name)} ${args}`;
  }

  /** Compares the reports, the running programs and the units with a release. */
  async assertRuns(release: string, state: string): Promise<void> {
    const rows = (await this.first.ok(this.command(""))).split("\n\n")[0].split("\n").slice(1);
    for (const [service, running, , found] of rows.map((row) => row.split(/  +/))) {
      assert.deepEqual([service, running, found], [service, release, state]);
      const [kind, name] = service.split(" ");
      const unit = kind === "node" ? "balsa-agent" : "balsa-server";
      const paths = await this.on(name).ok(`
        readlink /proc/$(systemctl show --value -p MainPID ${unit})/exe /usr/local/bin/balsa
        grep -r ^ExecStart= /etc/systemd/system/${unit}.service /run/systemd/system`);
      const commit = commitOf(release);
      assert.deepEqual(
        paths.split("\n").map((one) => one.includes(commit)),
        [true, true, true],
        paths,
      );
    }
  }
}
