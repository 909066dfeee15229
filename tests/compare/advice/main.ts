/**
 * Compares the answers of `balsa advise` with the results of their actions on the real Kubernetes.
 *
 *     deno run -A tests/compare/advice/main.ts [--seed N] [--count N] [--minutes N] [--parallel N]
 *
 * `--save DIRECTORY` stores each scenario as JSON. The exit code is 1 if a positive answer is false,
 * or if more than 2 % of the negative ones are.
 */
import { parseArgs } from "node:util";
import { compareAdvice, type Comparison, describe, isRight } from "./compare_advice.ts";

function save(directory: string, at: number, comparison: Comparison): void {
  const { scenario, ...result } = comparison;
  const objects = Object.fromEntries([...scenario.objects].map(([it, all]) => [it.plural, all]));
  const name = `${result.seed}-${at}-${isRight(comparison) ? "right" : "wrong"}.json`;
  Deno.writeTextFileSync(
    `${directory}/${name}`,
    JSON.stringify({ ...result, ...scenario, objects }),
  );
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      seed: { type: "string", default: "1" },
      count: { type: "string", default: "100" },
      minutes: { type: "string", default: "1440" },
      parallel: { type: "string", default: "16" },
      save: { type: "string" },
    },
  });
  const endMillis = Date.now() + 60_000 * Number(values.minutes);
  const results: { kind: string; isPositive: boolean; isRight: boolean }[] = [];
  function* seeds() {
    const isOver = () => results.length >= Number(values.count) || Date.now() > endMillis;
    for (let seed = Number(values.seed); !isOver(); seed++) yield seed;
  }
  await compareAdvice(seeds(), Number(values.parallel), (it) => {
    const [{ kind }, { isPositive }] = [it.scenario.question, it.answer];
    results.push({ kind, isPositive, isRight: isRight(it) });
    if (!isRight(it)) console.log(describe(it));
    if (values.save !== undefined) save(values.save, results.length, it);
  });
  const countsOf = (some: typeof results) => {
    const [yes, no] = [true, false].map((wanted) => some.filter((it) => it.isPositive === wanted));
    const wrong = (part: typeof results) => part.filter((it) => !it.isRight).length;
    return { yes: yes.length, falseYes: wrong(yes), no: no.length, falseNo: wrong(no) };
  };
  const groups = [...Map.groupBy(results, ({ kind }) => kind), ["all", results] as const];
  console.table(Object.fromEntries(groups.map(([kind, some]) => [kind, countsOf(some)])));
  const { falseYes, falseNo, no } = countsOf(results);
  return falseYes > 0 || falseNo > 0.02 * no ? 1 : 0;
}

if (import.meta.main) Deno.exit(await main());
