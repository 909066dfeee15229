/** Measures the turns of the event loop, in CPU time or in steps over lists and maps. */
import process from "node:process";
import { setImmediate } from "node:timers";

/** Shorter turns are measured together. */
const RESOLUTION_MILLIS = 5;
/** Steps between two samples of the stack. */
const SAMPLE_STEPS = 20_000;

export function cpuMillis(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Finds the longest turn of the event loop. */
export class TurnMeter {
  longestMillis = 0;
  /** The value of `stage` during that turn. */
  longestStage = "";
  stage = "";
  #wallMillis = 0;
  #cpuMillis = 0;

  /** @param beat called between turns, about once a second */
  constructor(beat: () => void) {
    let beatMillis = 0;
    const turn = () => {
      const nowMillis = performance.now();
      if (nowMillis - this.#wallMillis >= RESOLUTION_MILLIS) this.#read();
      if (nowMillis - beatMillis >= 1000) {
        beatMillis = nowMillis;
        beat();
      }
      setImmediate(turn);
    };
    turn();
  }

  #read(): void {
    const before = this.#cpuMillis;
    this.skip();
    if (this.#cpuMillis - before <= this.longestMillis) return;
    this.longestMillis = this.#cpuMillis - before;
    this.longestStage = this.stage;
  }

  /** Excludes the time since the last turn, in which the sweep has done work of its own. */
  skip(): void {
    this.#wallMillis = performance.now();
    this.#cpuMillis = cpuMillis();
  }

  reset(): void {
    this.skip();
    this.longestMillis = 0;
  }
}

/**
 * Counts the items that the methods of arrays, their iterators and `Object.keys` visit, for the whole
 * process. Loops over indexes, and work on strings, are not counted.
 */
export class StepCounter {
  steps = 0;
  #nextSample = 0;
  #sites = new Map<string, number>();

  constructor() {
    // deno-lint-ignore no-explicit-any
    const [methods, statics] = [Array.prototype, Object] as any[];
    const add = (steps: number) => this.#add(steps);
    const whole = [
      "map",
      "flatMap",
      "filter",
      "forEach",
      "reduce",
      "concat",
      "lastIndexOf",
      "sort",
    ];
    for (const name of [...whole, "indexOf", "includes", Symbol.iterator]) {
      const original = methods[name];
      methods[name] = function (this: unknown[]) {
        add(this.length);
        return original.apply(this, arguments);
      };
    }
    for (const name of ["some", "every", "find", "findIndex", "findLast"]) {
      const original = methods[name];
      methods[name] = function (test: (item: unknown, index: number, all: unknown) => unknown) {
        let steps = 0;
        const result = original.call(this, (item: unknown, index: number, all: unknown) => {
          steps++;
          return test(item, index, all);
        });
        add(steps);
        return result;
      };
    }
    for (const [owner, name] of [[methods, "slice"], ...STATICS.map((one) => [statics, one])]) {
      const original = owner[name];
      owner[name] = function () {
        const result = original.apply(this, arguments);
        add(result.length);
        return result;
      };
    }
  }

  #add(steps: number): void {
    this.steps += steps;
    if (this.steps < this.#nextSample) return;
    this.#nextSample = this.steps + SAMPLE_STEPS;
    const site = /agents\/[\w/]+\.ts:\d+|scheduler\/[\w/]+\.ts:\d+/.exec(new Error().stack!)?.[0];
    if (site !== undefined) this.#sites.set(site, (this.#sites.get(site) ?? 0) + 1);
  }

  /** The lines of the product with the most steps since `reset`. */
  get hotSites(): string[] {
    const sites = [...this.#sites].sort(([, left], [, right]) => right - left);
    return sites.filter(([, count]) => count * 4 > sites[0][1]).slice(0, 3).map(([site]) => site);
  }

  reset(): void {
    this.steps = 0;
    this.#nextSample = SAMPLE_STEPS;
    this.#sites = new Map();
  }
}

const STATICS = ["keys", "values", "entries"];
