/**
 * Compares what Kubernetes and Balsa send to other programs in the same scenarios.
 *
 *     deno run -A tests/compare/outgoing/main.ts [--case TEXT] [--strict] [--programs DIRECTORY]
 */
import { parseArgs } from "node:util";
import { REPEATS, report } from "../main.ts";
import { newTally, play, type PlayOptions, type Tally } from "../play.ts";
import { startClusters } from "../servers.ts";
import { ADMISSION_CASES } from "./admission.ts";
import { AGGREGATION_CASE } from "./aggregation.ts";
import { configuredCase, startConfiguredWebhooks, webhookFlags } from "./configured.ts";
import { CONVERSION_CASES } from "./conversion.ts";
import { LEFT_CASES } from "./left_for_others.ts";

/** Starts both clusters, plays the cases, and stops them. */
export async function compareOutgoing(
  options: Pick<PlayOptions, "isStrict" | "repeats" | "selection">,
  programs?: string,
): Promise<Tally> {
  await using stack = new AsyncDisposableStack();
  const webhooks = stack.adopt(await startConfiguredWebhooks(), (one) => one.close());
  const flagsIn = (directory: string) => webhookFlags(webhooks, directory);
  const clusters = await startClusters({ runsPods: false, flagsIn, programs });
  stack.defer(clusters.stop);
  // The first one waits 15 s for the autoscaler of Kubernetes.
  const cases = [
    AGGREGATION_CASE,
    ...ADMISSION_CASES,
    ...CONVERSION_CASES,
    ...LEFT_CASES,
    configuredCase(webhooks),
  ];
  const tally = newTally();
  const all = { suite: "outgoing", flags: "", parallel: 3, endMillis: Infinity, ...options };
  await play(clusters.peers, cases, tally, all);
  return tally;
}

if (import.meta.main) {
  const options = {
    case: { type: "string" },
    strict: { type: "boolean" },
    programs: { type: "string" },
  } as const;
  const { values } = parseArgs({ args: Deno.args, options });
  const tally = await compareOutgoing(
    { selection: values, isStrict: values.strict, repeats: values.strict ? 0 : REPEATS },
    values.programs,
  );
  console.log(report(tally));
  Deno.exit(tally.faults.size === 0 ? 0 : 1);
}
