/** Two connected network namespaces without a default route. */
import assert from "node:assert/strict";
import { run } from "../system/cluster.ts";
import { requireTool } from "../system/tools.ts";

export interface NetworkEnd {
  readonly address: string;
  /** A command prefix that runs a command in this namespace. */
  readonly inside: readonly string[];
}

/** Runs something with two namespaces, which are removed after it. Needs root. */
export async function withNetworkPair(
  work: (one: NetworkEnd, other: NetworkEnd) => Promise<void>,
): Promise<void> {
  const program = requireTool("ip");
  const names = ["a", "b"].map((end) => `balsa${Deno.pid}${end}`);
  const ends = names.map((name, i) => ({
    address: `10.231.7.${i + 1}`,
    inside: [program, "netns", "exec", name],
  }));
  const ip = async (words: string) => {
    const { code, stderr } = await run(program, words.split(" "));
    assert.equal(code, 0, `ip ${words}: ${stderr}`);
  };
  try {
    for (const name of names) await ip(`netns add ${name}`);
    await ip(`-n ${names[0]} link add eth0 type veth peer name eth0 netns ${names[1]}`);
    for (const [i, name] of names.entries()) {
      await ip(`-n ${name} addr add ${ends[i].address}/24 dev eth0`);
      await ip(`-n ${name} link set eth0 up`);
      await ip(`-n ${name} link set lo up`);
    }
    await work(ends[0], ends[1]);
  } finally {
    for (const name of names) await run(program, ["netns", "del", name]);
  }
}
