/** PURE. Values for the parameters of policies, as users write them. */
import type { PolicyParameters } from "../../../../scheduler/mod.ts";
import type { Parsed } from "../../../../store/base/flags/flag_table.ts";

export type ParameterValue = PolicyParameters[string];

/** The values to try, by parameter. */
export type Sweep = Readonly<Record<string, readonly ParameterValue[]>>;

/** @param text `threshold=1,2.5` or `mode=strict` */
export function parseParameter(text: string): Parsed<Sweep> {
  const [, name, list] = /^(\w+)=([^,]+(?:,[^,]+)*)$/.exec(text) ?? [];
  if (name === undefined) return { problem: "must be a name and its values, such as limit=1,2,4" };
  return { value: { [name]: list.split(",").map((it) => valueOf(it.trim())) } };
}

function valueOf(text: string): ParameterValue {
  if (text === "true" || text === "false") return text === "true";
  return text !== "" && Number.isFinite(Number(text)) ? Number(text) : text;
}

/** The values of a parameter that is named twice are joined. */
export function joinSweeps(sweeps: readonly Sweep[]): Sweep {
  const byName = Map.groupBy(sweeps.flatMap((it) => Object.entries(it)), ([name]) => name);
  return Object.fromEntries([...byName].map(([name, all]) => [name, all.flatMap(([, it]) => it)]));
}

/** @returns each combination of the values of some parameters; the last one varies fastest */
export function combinationsOf(sweep: Sweep, names: readonly string[]): PolicyParameters[] {
  return Object.entries(sweep).filter(([name]) => names.includes(name)).reduce<PolicyParameters[]>(
    (all, [name, values]) => all.flatMap((it) => values.map((value) => ({ ...it, [name]: value }))),
    [{}],
  );
}
