/** The machines of `service_places.ts` as network namespaces, with programs in each. */
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import type { ReadableStream as NodeStream } from "node:stream/web";
import { run } from "./cluster.ts";
import type { AgentRequest, AgentResponse } from "./service_network_agent.ts";
import { endCommands, NODE_SETTINGS, nodeCommands, type Place } from "./service_places.ts";
import { requireTool } from "./tools.ts";
import { OFFLINE_DENO } from "./offline_deno.ts";

export * from "./service_places.ts";

export interface ServiceNetwork {
  /** Words before a command that is to run on the node. */
  readonly onNode: readonly string[];
  /** Makes the program at a place open a connection. */
  ask(place: Place, request: AgentRequest): Promise<AgentResponse>;
}

/** A program in a namespace. */
export interface Agent {
  ask(request: AgentRequest): Promise<AgentResponse>;
  stop(): Promise<void>;
}

/** Runs a function in such a network, which is removed afterwards. Needs root. */
export async function withServiceNetwork(
  work: (network: ServiceNetwork) => Promise<void>,
): Promise<void> {
  const ip = requireTool("ip");
  const nameOf = (place: Place) => `balsa${Deno.pid}${place}`;
  const inside = (place: Place) => [ip, "netns", "exec", nameOf(place)];
  const places: readonly Place[] = ["client", "node", "a", "b"];
  const agents = new Map<Place, Agent>();
  try {
    await must([ip, "-batch", "-"], places.map((place) => `netns add ${nameOf(place)}`));
    await must([ip, "-n", nameOf("node"), "-batch", "-"], nodeCommands(nameOf));
    for (const place of ["client", "a", "b"] as const) {
      await must([ip, "-n", nameOf(place), "-batch", "-"], endCommands(place));
    }
    await must([...inside("node"), "sysctl", "-qw", ...NODE_SETTINGS]);
    for (const place of places) agents.set(place, await startAgent(inside(place), place));
    await work({
      onNode: inside("node"),
      ask: (place, request) => agents.get(place)!.ask(request),
    });
  } finally {
    for (const agent of agents.values()) await agent.stop();
    for (const place of places) await run(ip, ["netns", "del", nameOf(place)]);
  }
}

/**
 * Runs a program to its end.
 * @param lines its input
 * Errors: rejects with its output if it fails.
 */
export async function must([command, ...args]: readonly string[], lines?: readonly string[]) {
  const { code, stdout, stderr } = await run(
    command,
    args,
    lines && { stdin: `${lines.join("\n")}\n` },
  );
  if (code !== 0) throw new Error(`${command} ${args.join(" ")}: ${stderr}${stdout}`);
}

/** @param inside command prefix that enters its namespace */
export async function startAgent(
  [program, ...args]: readonly string[],
  name: string,
): Promise<Agent> {
  const file = new URL("service_network_agent.ts", import.meta.url).pathname;
  const child = new Deno.Command(program, {
    args: [...args, ...OFFLINE_DENO, file, name],
    stdin: "piped",
    stdout: "piped",
    stderr: "inherit",
  }).spawn();
  const lines = createInterface({ input: Readable.fromWeb(child.stdout as NodeStream) })
    [Symbol.asyncIterator]();
  const writer = child.stdin.getWriter();
  const next = async (): Promise<AgentResponse> => {
    const { value, done } = await lines.next();
    if (done) throw new Error(`the program of ${name} has ended`);
    return JSON.parse(value);
  };
  await next();
  return {
    async ask(request) {
      await writer.write(new TextEncoder().encode(`${JSON.stringify(request)}\n`));
      return await next();
    },
    async stop() {
      await writer.close().catch(() => {});
      await child.status;
    },
  };
}
