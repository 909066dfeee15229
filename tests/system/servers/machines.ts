/**
 * Machines of one cluster as network namespaces, each connected to a switch, without a default
 * route. A machine can be disconnected, or get another address.
 */
import assert from "node:assert/strict";
import { makeDataDir, run, SOURCES } from "../cluster.ts";
import { must } from "../service_network.ts";
import { requireTool } from "../tools.ts";

/** First three numbers of every machine's address. */
export const NETWORK = "10.231.8";
const SWITCH = "switch";

export class Machines {
  readonly directory: string;
  readonly #names: readonly string[];

  private constructor(directory: string, names: readonly string[]) {
    this.directory = directory;
    this.#names = names;
  }

  /** Runs a function with such machines, which are removed afterwards. Needs root. */
  static async with<T>(
    names: readonly string[],
    work: (machines: Machines) => Promise<T>,
  ): Promise<T> {
    const machines = new Machines(await makeDataDir(), names);
    try {
      await machines.#connect();
      return await work(machines);
    } finally {
      for (const name of [...names, SWITCH]) {
        await run(requireTool("ip"), ["netns", "del", namespaceOf(name)]);
      }
      await Deno.remove(machines.directory, { recursive: true });
    }
  }

  addressOf(name: string): string {
    return `${NETWORK}.${this.#names.indexOf(name) + 1}`;
  }

  /** Words before a command that is to run there. Mounts are shared, as runtimes need them. */
  inside(name: string): readonly string[] {
    return ["nsenter", `--net=/var/run/netns/${namespaceOf(name)}`];
  }

  /** Runs a command to its end, which must succeed. @returns its output */
  async run(name: string, ...words: readonly string[]): Promise<string> {
    const [program, ...args] = [...this.inside(name), ...words];
    const { code, stdout, stderr } = await run(program, args);
    assert.equal(code, 0, `${words.join(" ")}: ${stdout}${stderr}`);
    return stdout;
  }

  /** The same for a command of `balsa`. */
  balsa(name: string, ...args: readonly string[]): Promise<string> {
    return this.run(name, ...SOURCES.command, ...args);
  }

  /** Pulls the machine's cable out, or plugs it in. */
  async setLink(name: string, state: "up" | "down"): Promise<void> {
    const ip = requireTool("ip");
    await must([ip, "-n", namespaceOf(SWITCH), "link", "set", portOf(name), state]);
  }

  /** Gives a machine an address that no machine has had. */
  async moveTo(name: string, address: string): Promise<void> {
    const commands = [
      `addr del ${this.addressOf(name)}/24 dev eth0`,
      `addr add ${address}/24 dev eth0`,
    ];
    await must([requireTool("ip"), "-n", namespaceOf(name), "-batch", "-"], commands);
  }

  /** Replaces a machine's network by one without addresses, rules and links, as a boot does. */
  async resetNetwork(name: string): Promise<void> {
    const ip = requireTool("ip");
    const own = namespaceOf(name);
    await must([ip, "-n", namespaceOf(SWITCH), "link", "del", portOf(name)]);
    await must([ip, "-batch", "-"], [`netns del ${own}`, `netns add ${own}`]);
    await must([ip, "-n", namespaceOf(SWITCH), "-batch", "-"], cableOf(name));
    await must([ip, "-n", own, "-batch", "-"], ["link set lo up", "link set eth0 up"]);
  }

  async #connect(): Promise<void> {
    const ip = requireTool("ip");
    const all = [...this.#names, SWITCH].map((name) => `netns add ${namespaceOf(name)}`);
    await must([ip, "-batch", "-"], all);
    await must(
      [ip, "-n", namespaceOf(SWITCH), "-batch", "-"],
      [
        "link add br0 type bridge",
        "link set br0 up",
        ...this.#names.flatMap(cableOf),
      ],
    );
    for (const name of this.#names) {
      await must(
        [ip, "-n", namespaceOf(name), "-batch", "-"],
        ["link set lo up", `addr add ${this.addressOf(name)}/24 dev eth0`, "link set eth0 up"],
      );
    }
  }
}

function namespaceOf(name: string): string {
  return `balsa${Deno.pid}${name}`;
}

/** The commands of the switch that connect a machine. */
function cableOf(name: string): readonly string[] {
  return [
    `link add ${portOf(name)} type veth peer name eth0 netns ${namespaceOf(name)}`,
    `link set ${portOf(name)} master br0 up`,
  ];
}

/** The switch's end of a cable. */
function portOf(name: string): string {
  return `to-${name}`;
}
