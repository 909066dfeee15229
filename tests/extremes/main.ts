/** Runs the sweep of extremes and prints its failures and its longest turns; see README.md. */
import { parseArgs } from "node:util";
import { allCases, parseCase } from "./cases.ts";
import { casesFor, formatFailure, type Result, sweep } from "./sweep.ts";

const { values } = parseArgs({
  args: Deno.args,
  options: {
    measure: { type: "string", default: "time" },
    match: { type: "string", default: "" },
    case: { type: "string", multiple: true },
    results: { type: "string" },
  },
});
const { measure } = values;
if (measure !== "time" && measure !== "steps") throw new Error("--measure is time or steps");
const cases = values.case?.map(parseCase) ??
  casesFor(measure, allCases()).filter(({ name }) => new RegExp(values.match).test(name));
console.log(`${cases.length} cases`);

const results = await sweep(cases.map(({ name }) => name), {
  measure,
  hangSeconds: 3,
  onResult(result) {
    if (result.problems.length > 0) console.log(formatFailure(result, measure));
    if (values.results === undefined) return;
    Deno.writeTextFileSync(values.results, `${JSON.stringify(result)}\n`, { append: true });
  },
});

const count = (test: (result: Result) => boolean) => results.filter(test).length;
const failed = count(({ problems }) => problems.length > 0);
const seconds = Math.round(results.reduce((sum, { cpuMillis }) => sum + cpuMillis, 0) / 1000);
const stored = count(({ rejection, sizes }) => rejection === "" && sizes.length > 0);
console.log(`${failed} failed, ${stored} were stored, ${seconds} s of CPU time`);
if (measure === "time") {
  console.log(
    `${count(({ turnMillis }) => turnMillis > 50)} have a turn above 50 ms. The longest:`,
  );
  for (const one of results.toSorted((a, b) => b.turnMillis - a.turnMillis).slice(0, 10)) {
    console.log(`${one.turnMillis} ms  ${one.name} (${one.sizes.join("; ")}): ${one.stage}`);
  }
}
Deno.exit(failed === 0 ? 0 : 1);
