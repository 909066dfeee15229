/**
 * Tenants who play scenarios at the same time, each in a new namespace. Checks the invariant that
 * trouble with one object or kind delays nothing unrelated.
 */
import { namespaces, serviceAccounts } from "../../../agents/api/resources.ts";
import { type Clock, sleep } from "../../../agents/machine/clock.ts";
import { type Site, type Task, Tenant } from "../scenarios/tenant.ts";

/** Less than a webhook's default timeout, so that waiting for another's call is a delay. */
const PROMPT_MILLIS = 8_000;
/** After its start, the garbage collector waits this long for dependents of unlisted kinds. */
const FIRST_LIST_MILLIS = 30_000;
const POLL_MILLIS = 1_000;

const CREATE_NAMESPACE: Task = {
  label: "a new namespace gets its service account",
  run: (tenant) => tenant.create(namespaces, { metadata: { name: tenant.namespace } }),
  isDone: async (tenant) => !await tenant.lacks(serviceAccounts, "default"),
};

/** The parts of a run that its users share. */
export interface Stage {
  readonly clock: Clock;
  readonly site: Site;
  /** Time since the last restart; Infinity before the first, and 0 once components have faults. */
  readonly healthyMillis: () => number;
  readonly report: (problem: string) => void;
  readonly say: (line: string) => void;
}

export class Tenants {
  readonly #stage: Stage;
  /** The current task of each namespace. */
  readonly #tasks = new Map<string, Task>();
  #count = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  get unfinished(): string[] {
    return [...this.#tasks].map(([namespace, { label }]) => `${namespace}: never: ${label}`);
  }

  /** Plays the tasks while the clock advances. */
  start(tasks: readonly Task[]): void {
    const tenant = new Tenant(this.#stage.site, `tenant-${this.#count++}`);
    this.#play(tenant, [CREATE_NAMESPACE, ...tasks])
      .catch((error) => this.#stage.report(`${tenant.namespace}: ${error}`));
  }

  async #play(tenant: Tenant, tasks: readonly Task[]): Promise<void> {
    for (const task of tasks) {
      this.#tasks.set(tenant.namespace, task);
      await this.#perform(tenant, task);
    }
    await tenant.cleanUp();
    this.#tasks.delete(tenant.namespace);
  }

  async #perform(tenant: Tenant, task: Task): Promise<void> {
    const { label, run, isDone, isForeground, waitsSeconds = 0 } = task;
    const { clock, healthyMillis, report, say } = this.#stage;
    say(`${tenant.namespace}: ${label}`);
    const startMillis = clock.nowMillis();
    const limitMillis = PROMPT_MILLIS + waitsSeconds * 1_000;
    await run?.(tenant);
    do {
      const ableMillis = healthyMillis() - (isForeground ? FIRST_LIST_MILLIS : 0);
      if (Math.min(clock.nowMillis() - startMillis, ableMillis) >= limitMillis) {
        report(`${tenant.namespace}: not within ${limitMillis / 1_000} s: ${label}`);
      }
      await sleep(clock, POLL_MILLIS);
    } while (isDone !== undefined && !await isDone(tenant));
  }
}
