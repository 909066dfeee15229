/** Tests of the manual, which lists every flag of every command; `UPDATE=1` rewrites its lists. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  type Flag,
  type FlagSections,
  flagsOf,
  meaningOf,
  usageOf,
} from "../../store/base/flags/flag_table.ts";
import { SERVER_SECTIONS } from "../../store/server_flags.ts";
import { ALIASES, COMMANDS } from "./list.ts";

const PATH = join(import.meta.dirname!, "README.md");
const LISTS = /(?<=<!-- flags -->\n)[\s\S]*(?=<!-- \/flags -->)/;

interface Page {
  readonly title: string;
  readonly summary: string;
  readonly groups: readonly Group[];
}

interface Group {
  readonly heading: string;
  readonly flags: readonly Flag[];
}

/** A single flag is repeated, because a link would be as long. */
const MIN_SHARED_FLAGS = 2;

async function formatManual(): Promise<string> {
  const pages: Page[] = [];
  for (const [name, { summary, load }] of Object.entries(COMMANDS)) {
    const { operands, sections } = (await load()).command;
    const title = ["balsa", name, ...operands].join(" ");
    pages.push({ title, summary, groups: groupsOf(sections) });
  }
  const summary =
    "Start one member of the store, with etcd's flags; each is also a variable, ETCD\\_…";
  pages.push({ title: "deno task store", summary, groups: groupsOf(SERVER_SECTIONS) });
  const texts = pages.map((page, at) => formatPage(page, pages.slice(0, at)));
  return `${texts.join("")}${formatAliases(pages)}\n`;
}

function groupsOf(sections: FlagSections): Group[] {
  return Object.entries(sections).map(([heading, table]) => ({ heading, flags: flagsOf(table) }));
}

/** A group refers to the earlier group that has most of its flags, and lists the differences. */
function formatPage({ title, summary, groups }: Page, earlier: readonly Page[]): string {
  const candidates = earlier.flatMap((page) => page.groups.map((group) => ({ page, ...group })));
  const lists = groups.map(({ heading, flags }) => {
    const lines = flags.map(lineOf);
    const [best] = candidates.map((other) => {
      const shared = other.flags.map(lineOf).filter((line) => lines.includes(line));
      const absent = other.flags.map(nameOf).filter((name) => !flags.map(nameOf).includes(name));
      return { ...other, shared, absent, gain: shared.length - 2 * absent.length };
    }).sort((a, b) => b.gain - a.gain);
    if (best === undefined || best.gain < MIN_SHARED_FLAGS) {
      return `\n${heading}:\n\n${lines.join("")}`;
    }
    const anchor = best.page.title.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-");
    const except = best.absent.length > 0 ? `, without ${best.absent.join(", ")}` : "";
    const same = `${heading}: as "${best.heading}" of [${best.page.title}](#${anchor})${except}`;
    const own = lines.filter((line) => !best.shared.includes(line));
    return own.length === 0 ? `\n${same}.\n` : `\n${same}, but with:\n\n${own.join("")}`;
  });
  return `\n## ${title}\n\n${summary}.\n${lists.join("")}`;
}

function nameOf({ names }: Flag): string {
  return `\`--${names[0]}\``;
}

function lineOf(flag: Flag): string {
  const meaning = meaningOf(flag).replace(/[*_<]/g, "\\$&").replaceAll("\n", "\n  - ");
  return `- \`${usageOf(flag)}\`: ${meaning}\n`;
}

function formatAliases(pages: readonly Page[]): string {
  const flags = pages.flatMap(({ groups }) => groups).flatMap(({ flags }) => flags);
  const lines = [
    ...Object.entries(ALIASES).map(([name, { summary }]) =>
      `- \`balsa ${name}\`: \`balsa ${summary}\`\n`
    ),
    ...flags.flatMap((flag) =>
      flag.names.slice(1).filter((name) => name.length > 1)
        .map((name) => `- \`--${name}\`: ${nameOf(flag)}${onlyIn(pages, flag, name)}\n`)
    ).sort(),
  ];
  const about = "Commands that have the name on the right also accept the one on the left.";
  return `\n## Aliases\n\n${about}\n\n${[...new Set(lines)].join("")}`;
}

/** @returns the commands that have an alias, unless all commands with its flag do */
function onlyIn(pages: readonly Page[], { names: [name] }: Flag, alias: string): string {
  const having = (wanted: readonly string[]) =>
    pages.filter(({ groups }) =>
      groups.some(({ flags }) =>
        flags.some(({ names }) => names[0] === name && wanted.every((one) => names.includes(one)))
      )
    ).map(({ title }) => `\`${title}\``);
  const some = having([alias]);
  return some.length === having([]).length ? "" : `, only in ${some.join(", ")}`;
}

/** Removes the line breaks that the formatter adds. */
function squeeze(text: string): string {
  return text.replace(/\s+/g, " ");
}

Deno.test("the manual's lists match the flags", async () => {
  const manual = await Deno.readTextFile(PATH);
  const lists = await formatManual();
  const made = manual.replace(LISTS, () => lists);
  if (Deno.env.get("UPDATE") === "1") {
    await Deno.writeTextFile(PATH, made);
    const { success } = await new Deno.Command(Deno.execPath(), { args: ["fmt", "-q", PATH] })
      .output();
    assert(success);
  } else {
    assert.equal(
      squeeze(manual),
      squeeze(made),
      "run: UPDATE=1 deno test -A agents/commands/manual_test.ts",
    );
  }
});
