/** Selects the values of one flag table, so that a component receives only its own flags. */
import { flagsOf, type FlagTable, type TableValues } from "../../store/base/flags/flag_table.ts";

/** @param flags the parsed flags of a command that has this table */
export function sectionOf<const Table extends FlagTable>(
  table: Table,
  flags: NoInfer<TableValues<Table>>,
): TableValues<Table> {
  const all: Readonly<Record<string, unknown>> = flags;
  const entries = flagsOf(table).map(({ member }) => [member, all[member]]);
  return Object.fromEntries(entries) as TableValues<Table>;
}
