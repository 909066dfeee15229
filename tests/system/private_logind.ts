/**
 * systemd's login manager, simulated by python-dbusmock on a private D-Bus. Processes that the test
 * starts use it instead of the machine's own bus.
 */
import { join } from "node:path";
import { run } from "./cluster.ts";
import { requireTool, type Tool } from "./tools.ts";
import { untilPasses } from "../until.ts";

export const LOGIND_NEEDS = [
  "dbus-daemon",
  "dbusmock",
  "busctl",
] as const satisfies readonly Tool[];

const ADDRESS = "DBUS_SYSTEM_BUS_ADDRESS";
const LOGIN = ["org.freedesktop.login1", "/org/freedesktop/login1"];
const SYSTEMD = ["org.freedesktop.systemd1", "/org/freedesktop/systemd1"];
const MOCK = "org.freedesktop.DBus.Mock";

const busConfig = (
  socket: string,
) => `<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-Bus Bus Configuration 1.0//EN"
 "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
<busconfig>
  <type>system</type>
  <listen>unix:path=${socket}</listen>
  <auth>EXTERNAL</auth>
  <policy context="default">
    <allow user="*"/>
    <allow own="*"/>
    <allow send_destination="*" eavesdrop="true"/>
    <allow eavesdrop="true"/>
  </policy>
</busconfig>
`;

export class PrivateLogind {
  readonly #before = Deno.env.get(ADDRESS);
  readonly #directory: string;
  readonly #children: Deno.ChildProcess[] = [];

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** @param delaySeconds how long it waits at most for those who hold a lock */
  static async start(delaySeconds: number): Promise<PrivateLogind> {
    const started = new PrivateLogind(await Deno.makeTempDir({ prefix: "balsa-bus-" }));
    try {
      await started.#start(delaySeconds);
      return started;
    } catch (error) {
      await started.stop();
      throw error;
    }
  }

  async #start(delaySeconds: number): Promise<void> {
    const config = join(this.#directory, "bus.conf");
    const socket = join(this.#directory, "bus");
    await Deno.writeTextFile(config, busConfig(socket));
    Deno.env.set(ADDRESS, `unix:path=${socket}`);
    this.#spawn(requireTool("dbus-daemon"), "--nofork", `--config-file=${config}`);
    await untilPasses(() => Deno.stat(socket));
    const mock = ["-m", "dbusmock", "--system"];
    this.#spawn("/usr/bin/python3", ...mock, "--template", "logind");
    this.#spawn("/usr/bin/python3", ...mock, ...SYSTEMD, `${SYSTEMD[0]}.Manager`);
    const delay = ["InhibitDelayMaxUSec", "t", String(delaySeconds * 1_000_000)];
    const manager = `${LOGIN[0]}.Manager`;
    await untilPasses(() => this.#call(...LOGIN, MOCK, "AddProperty", "ssv", manager, ...delay));
    const kill = ["AddMethod", "sssss", `${SYSTEMD[0]}.Manager`, "KillUnit", "ssi", "", ""];
    await untilPasses(() => this.#call(...SYSTEMD, MOCK, ...kill));
  }

  /** Begins a shutdown, or cancels it. */
  async shutDown(isShuttingDown: boolean): Promise<void> {
    const signal = ["PrepareForShutdown", "b", "1", "b", String(isShuttingDown)];
    await this.#call(...LOGIN, MOCK, "EmitSignal", "sssav", `${LOGIN[0]}.Manager`, ...signal);
  }

  /** The inhibitor locks, in the format of busctl. */
  locks(): Promise<string> {
    return this.#call(...LOGIN, `${LOGIN[0]}.Manager`, "ListInhibitors");
  }

  async stop(): Promise<void> {
    if (this.#before === undefined) Deno.env.delete(ADDRESS);
    else Deno.env.set(ADDRESS, this.#before);
    for (const child of this.#children.reverse()) {
      child.kill("SIGKILL");
      await child.status;
    }
    await Deno.remove(this.#directory, { recursive: true });
  }

  #spawn(program: string, ...args: string[]): void {
    const options = { args, stdin: "null", stdout: "null", stderr: "null" } as const;
    this.#children.push(new Deno.Command(program, options).spawn());
  }

  /** Errors: rejects with the message of busctl. */
  async #call(...args: readonly string[]): Promise<string> {
    const socket = `--address=unix:path=${join(this.#directory, "bus")}`;
    const { code, stderr, stdout } = await run(requireTool("busctl"), [socket, "call", ...args]);
    if (code !== 0) throw new Error(stderr);
    return stdout.trim();
  }
}
