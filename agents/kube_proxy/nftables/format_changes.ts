/**
 * PURE. Formats changes of a family's table as nft commands, in an order that the kernel accepts.
 */
import type { Family } from "../data_plane.ts";
import { TABLE, wordsOf } from "./base_table.ts";
import type { Changed, Changes, ElementChanges } from "./ruleset.ts";

/** Elements a command holds at most, so that no line of it is endless. */
const ELEMENTS_A_COMMAND = 5_000;

/**
 * Additions come before the elements that refer to them, removals last.
 * @returns "" = no change
 */
export function formatChanges(
  family: Family,
  { chains, recentClients, elements }: Changes,
): string {
  const { ip, address } = wordsOf(family);
  const table = `${ip} ${TABLE}`;
  const isGone = ({ now }: Changed) => now === undefined;
  const added = chains.filter((one) => !isGone(one));
  const old = chains.filter(({ before }) => before !== undefined);
  return [
    recentClients.filter((one) => !isGone(one)).map(({ key, now }) =>
      `add set ${table} ${key} { type ${address}; flags dynamic,timeout; timeout ${now}; }`
    ),
    added.map(({ key }) => `add chain ${table} ${key}`),
    old.map(({ key }) => `flush chain ${table} ${key}`),
    added.flatMap(({ key, now = "" }) =>
      now.split("\n").map((rule) => `add rule ${table} ${key} ${rule}`)
    ),
    Array.from(elements, ([name, changes]) => formatElements(`${table} ${name}`, changes)).flat(),
    old.filter(isGone).map(({ key }) => `delete chain ${table} ${key}`),
    recentClients.filter(isGone).map(({ key }) => `delete set ${table} ${key}`),
  ].flat().map((line) => `${line}\n`).join("");
}

function formatElements(container: string, { gone, added }: ElementChanges): readonly string[] {
  const elements = added.map(({ key, value }) => value === "" ? key : `${key} : ${value}`);
  return [
    ...inCommands(`delete element ${container}`, gone),
    ...inCommands(`add element ${container}`, elements),
  ];
}

function inCommands(command: string, elements: readonly string[]): readonly string[] {
  const commands: string[] = [];
  for (let start = 0; start < elements.length; start += ELEMENTS_A_COMMAND) {
    const some = elements.slice(start, start + ELEMENTS_A_COMMAND);
    commands.push(`${command} { ${some.join(", ")} }`);
  }
  return commands;
}
