/** The flags of a bench: one table each, of the same kind as those of the product's commands. */
import {
  type FlagTable,
  formatEntry,
  formatFlags,
  parseFlags,
  type TableValues,
} from "../../store/base/flags/flag_table.ts";
import { choice, file, list } from "../../store/base/flags/flag_types.ts";

/** The parts of a benchmark that can run separately. */
export interface Choice {
  readonly id: string;
  readonly name: string;
}

/** Rows that `--only` names; all without it. */
export function onlyFlag(rows: readonly Choice[]) {
  return [list(choice(rows.map(({ id }) => id), "ID")), "", "measure these rows alone"] as const;
}

export const JSON_FLAG = [file, "", "also write the results to this file"] as const;

/**
 * Reads the command line of a bench.
 * @param choices listed in the help text
 * Exits: 1 on a mistake, which it names; 0 after `--help`.
 */
export function readFlags<const Table extends FlagTable>(
  name: string,
  table: Table,
  choices: readonly Choice[] = [],
): TableValues<Table> {
  const command = `bench ${name}`.trim();
  const parsed = parseFlags({ "Flags": table }, Deno.args);
  if (parsed.kind === "values") return parsed.values as unknown as TableValues<Table>;
  if (parsed.kind === "help") {
    console.log(`Usage: deno task ${command} [flags]\n\n${formatFlags({ "Flags": table })}`);
    if (choices.length > 0) console.log(`Measured:\n${formatChoices(choices)}`);
    Deno.exit(0);
  }
  for (const problem of parsed.problems) console.error(`${command}: ${problem}`);
  Deno.exit(1);
}

/** One line each. */
export function formatChoices(choices: readonly Choice[]): string {
  const width = Math.max(...choices.map(({ id }) => id.length));
  return choices.map(({ id, name }) => formatEntry(id, name, width)).join("\n");
}
