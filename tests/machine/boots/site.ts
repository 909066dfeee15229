/** Machines that `balsa setup` installs with its defaults, and that can lose their power. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { BALSA } from "../../system/cluster.ts";
import { RUNTIME_NEEDS, startRuntime, type TestRuntime } from "../../system/runtime/start.ts";
import { Machines, NETWORK } from "../../system/servers/machines.ts";
import { requireTool } from "../../system/tools.ts";
import { untilPasses } from "../../until.ts";
import { holdCgroups } from "../shared/machine.ts";
import { SystemdMachine } from "../upgrade/systemd_machine.ts";

export const NEEDS = [...RUNTIME_NEEDS, ...["kubectl-1.36", "nft", "systemd"] as const];

/** Several machines start on the cores of one. */
const RETURN_MILLIS = 300_000;
const POLL_MILLIS = 3_000;

/** These machines have no journal, so each unit writes to a file, which `journalctl` prints. */
const JOURNAL = `mkdir -p /etc/systemd/system/balsa-.service.d
printf '[Service]\\nStandardOutput=append:/var/log/%%N\\n' > /etc/systemd/system/balsa-.service.d/to-file.conf
cat > /usr/local/bin/journalctl <<'END'
#!/bin/sh
tail -n 30 /var/log/$(echo "$*" | grep -o 'balsa-[a-z]*')
END`;

interface Running {
  readonly machine: SystemdMachine;
  readonly runtime: TestRuntime;
}

export class Site {
  readonly #running = new Map<string, Running>();

  private constructor(readonly machines: Machines) {}

  static with(names: readonly string[], work: (site: Site) => Promise<void>): Promise<void> {
    return Machines.with(names, async (machines) => {
      await using cleanup = new AsyncDisposableStack();
      await holdCgroups(cleanup);
      const site = new Site(machines);
      try {
        await work(site);
      } catch (error) {
        for (const [name, { machine }] of site.#running) {
          console.log(`${name}:\n${(await machine.try("tail -n 25 /var/log/balsa-*")).stdout}`);
        }
        throw error;
      } finally {
        await site.cutPower(...site.#running.keys());
      }
    });
  }

  on(name: string): SystemdMachine {
    return this.#running.get(name)!.machine;
  }

  /** Starts a machine without an address. Its disk has what it had before. */
  async boot(name: string, hostname = name): Promise<void> {
    await this.machines.resetNetwork(name);
    const machine = await SystemdMachine.boot(
      this.machines,
      name,
      `echo ${hostname} > /proc/sys/kernel/hostname
      for path in /var/lib /var/log; do mkdir -p "$home$path"; mount --bind "$home$path" $path; done`,
    );
    const runtime = await startRuntime(machine.namespaces).catch(async (error) => {
      await machine.stop();
      throw error;
    });
    this.#running.set(name, { machine, runtime });
    await machine.ok(`ln -s ${runtime.networkDirectory} /run/cni-config
      mkdir /run/containerd -p; ln -s ${runtime.socketPath} /run/containerd/containerd.sock`);
  }

  /** @param host the last number of the address */
  async setAddress(name: string, host: number): Promise<void> {
    await this.on(name).ok(`ip address add ${NETWORK}.${host}/24 dev eth0
      ip route add default via ${NETWORK}.254
      busybox arping -U -c 1 -w 0 -I eth0 ${NETWORK}.${host} || true`);
  }

  /** Boots a machine with an empty disk, and provides the commands. */
  async add(name: string, host: number, hostname = name): Promise<void> {
    await this.boot(name, hostname);
    await this.setAddress(name, host);
    const command = (name: string, words: string) =>
      `printf '#!/bin/sh\\nexec %s "$@"\\n' '${words}' > /usr/local/bin/${name}`;
    const kubectl = `${requireTool("kubectl-1.36")} --cache-dir /run/kubectl`;
    await this.on(name).ok(`${command("balsa", BALSA.command.join(" "))}
      ${command("kubectl", `${kubectl} --kubeconfig /var/lib/balsa/kubeconfig`)}\n${JOURNAL}
      cd /usr/local/bin; chmod +x balsa kubectl journalctl
      mkdir /etc/balsa; echo cni-conf-dir: /run/cni-config > /etc/balsa/agent.yaml`);
  }

  /** Runs `balsa setup` with a token of another machine. */
  async join(name: string, role: "server" | "agent", through: string): Promise<string> {
    const printed = await this.on(through).ok(`balsa token create --role ${role}`);
    return await this.on(name).ok(`balsa setup ${/--server \S+ --token \S+/.exec(printed)![0]}`);
  }

  async cutPower(...names: readonly string[]): Promise<void> {
    const all = names.map((name) => this.#running.get(name)!);
    for (const name of names) this.#running.delete(name);
    // Containers are not in the machine's cgroups, and its services would start them again.
    await Promise.all(all.map(({ machine }) => machine.try("systemctl kill -s STOP 'balsa-*'")));
    await Promise.all(
      all.map(({ machine, runtime }) => runtime.stop().finally(() => machine.stop())),
    );
  }

  /** Cuts a machine's power, and deletes its disk. */
  async lose(name: string): Promise<void> {
    await this.cutPower(name);
    await Deno.remove(join(this.machines.directory, name), { recursive: true });
  }

  /** Repeats a script until its output matches, whatever its exit code. @returns that output */
  shows(name: string, script: string, pattern: RegExp): Promise<string> {
    return untilPasses(
      async () => {
        const { stderr, stdout } = await this.on(name).try(script);
        assert.match(stdout + stderr, pattern, `${name}: ${script}\n${stdout}${stderr}`);
        return stdout + stderr;
      },
      POLL_MILLIS,
      RETURN_MILLIS,
    );
  }
}
