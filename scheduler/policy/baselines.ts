/** The built-in queue policies. Each file in `baselines/` also works as a user's policy. */
import conservativeBackfill from "./baselines/conservative_backfill.ts";
import defrag from "./baselines/defrag.ts";
import drf from "./baselines/drf.ts";
import easyBackfill from "./baselines/easy_backfill.ts";
import fifo from "./baselines/fifo.ts";
import sjf from "./baselines/sjf.ts";
import srtf from "./baselines/srtf.ts";
import tiresias from "./baselines/tiresias.ts";
import type { QueuePolicy } from "./queue_policy.ts";

export interface Baseline {
  readonly name: string;
  readonly description: string;
  /** True if its decisions depend on how long jobs have run. */
  readonly readsClock?: true;
  /** Each run needs its own instance. */
  readonly create: () => QueuePolicy;
}

export const BASELINES: readonly Baseline[] = [
  { name: "fifo", description: "strictly by priority and arrival", create: fifo },
  { name: "sjf", description: "the shortest estimate first", create: sjf },
  {
    name: "srtf",
    description: "the shortest remaining time first, with evictions",
    readsClock: true,
    create: srtf,
  },
  {
    name: "easy-backfill",
    description: "in order; later jobs start if they don't delay the first",
    readsClock: true,
    create: easyBackfill,
  },
  {
    name: "conservative-backfill",
    description: "in order; later jobs start if they delay no earlier one",
    readsClock: true,
    create: conservativeBackfill,
  },
  { name: "drf", description: "dominant resource fairness between tenants", create: drf },
  {
    name: "tiresias",
    description: "least attained service in two levels, with evictions (Tiresias-L)",
    readsClock: true,
    create: tiresias,
  },
  {
    name: "defrag",
    description: "migrates small jobs to make room for the oldest",
    create: defrag,
  },
];
