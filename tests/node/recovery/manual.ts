/** Reads the commands of a section of backup.md, and runs them on servers that are not installed. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../../source_tree.ts";
import { run } from "../../system/cluster.ts";
import type { ServerGroup, TestServer } from "../../system/servers/group.ts";

const PAGE = join(projectRoot(), "agents/docs/clusters/backup.md");

export interface PrintedCommand {
  readonly text: string;
  /** From a comment such as `# on B`; by default A. */
  readonly machine: string;
}

export function commandsOf(heading: string): readonly PrintedCommand[] {
  const section = Deno.readTextFileSync(PAGE).split(/^#+ /m)
    .find((text) => text.startsWith(`${heading}\n`));
  const lines = section?.match(/^ {4}.+/gm);
  assert(lines, `${heading} has no commands`);
  return lines.map((line) => {
    const [text, machine = "A"] = line.slice(4).split(/ +# on /);
    return { text, machine };
  });
}

/** Replaces the words in capitals. */
export function fill(text: string, values: Readonly<Record<string, string>>): string {
  const valueOf = (name: string) => values[name] ?? assert.fail(`${text}: no ${name}`);
  return text.replace(/\b[A-Z]{3,}(-[A-Z]+)?/g, valueOf);
}

/**
 * The server of `systemctl stop` must be stopped already.
 * @param values of the words in capitals, and the names of the machines
 * @returns the servers that were started
 */
export async function follow(
  heading: string,
  group: ServerGroup,
  values: Readonly<Record<string, string>>,
): Promise<readonly TestServer[]> {
  const known = { ...values };
  const started: TestServer[] = [];
  for (const { machine, text } of commandsOf(heading)) {
    const dataDir = known["DATA-DIR"] = group.dataDir(known[machine]);
    const [program, ...args] = fill(text, known).split(" ");
    if (/^(balsa setup|systemctl start)/.test(text)) {
      started.push(await group.start(known[machine], ...program === "balsa" ? args.slice(1) : []));
    } else if (program === "balsa") {
      const printed = await group.run({ dataDir }, ...args);
      if (args[0] === "token") {
        [, known.URL, known.TOKEN] = /--server (\S+) --token (\S+)/.exec(printed)!;
      }
    } else if (program !== "systemctl") assert.equal((await run(program, args)).code, 0, text);
  }
  return started;
}
