/**
 * A steady flow of short-lived pods under a quota, with occasional bursts. Checks that the quota is
 * never exceeded, and that it does not reject for long below its limit.
 */
import { namespaces, pods, resourceQuotas } from "../../../agents/api/resources.ts";
import { rejectionOf, Tenant } from "../scenarios/tenant.ts";
import type { Stage } from "./tenants.ts";

const LIMIT = 8;
/** A deleted pod can count for this long. Fewer than `LIMIT` steps fit into it. */
const RELEASE_MILLIS = 3_000;
/** Pods that came and went during a restart can count for this long after the last charge. */
const LOST_MILLIS = 5_000;
const BURST_CHANCE = 0.015;
/** After a burst no pod is deleted for this many steps, so that the quota stays full. */
const FULL_STEPS = 12;

export class Flow {
  readonly #stage: Stage;
  readonly #tenant: Tenant;
  readonly #existing: string[] = [];
  readonly #deletedMillis: number[] = [];
  #acceptedMillis = 0;
  #count = 0;
  #fullSteps = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#tenant = new Tenant(stage.site, "flow");
  }

  async begin(): Promise<void> {
    const metadata = { name: this.#tenant.namespace };
    await this.#tenant.create(namespaces, { metadata });
    await this.#tenant.create(resourceQuotas, { metadata, spec: { hard: { pods: `${LIMIT}` } } });
  }

  /** To be called twice per second. */
  async step(): Promise<void> {
    const { clock } = this.#stage;
    for (const name of --this.#fullSteps > 0 ? [] : this.#existing.splice(0)) {
      await this.#tenant.delete(pods, name);
      this.#deletedMillis.push(clock.nowMillis());
    }
    const isBurst = clock.random() < BURST_CHANCE;
    if (isBurst) this.#fullSteps = FULL_STEPS;
    const creates = Array.from({ length: isBurst ? LIMIT + 2 : 1 }, () => this.#create());
    this.#check((await Promise.all(creates)).some((isCreated) => !isCreated));
  }

  end(): Promise<void> {
    return this.#tenant.delete(namespaces, this.#tenant.namespace);
  }

  async #create(): Promise<boolean> {
    const name = `pod-${this.#count++}`;
    // Without a node, a pod is deleted immediately.
    const spec = { ...this.#stage.site.podSpec, schedulerName: "none" };
    const rejection = await rejectionOf(this.#tenant.create(pods, { metadata: { name }, spec }));
    if (rejection !== "") return false;
    this.#existing.push(name);
    this.#acceptedMillis = this.#stage.clock.nowMillis();
    return true;
  }

  #check(hasRejection: boolean): void {
    const { clock, healthyMillis, report } = this.#stage;
    if (this.#existing.length > LIMIT) report(`a quota of ${LIMIT} pods is exceeded`);
    const nowMillis = clock.nowMillis();
    const recent = this.#deletedMillis.filter((at) => at > nowMillis - RELEASE_MILLIS);
    if (!hasRejection || this.#existing.length + recent.length >= LIMIT) return;
    const hasSeenAllPods = healthyMillis() === Infinity;
    const rejectingMillis = Math.min(nowMillis - this.#acceptedMillis, healthyMillis());
    if (hasSeenAllPods || rejectingMillis > LOST_MILLIS) report("a quota rejects below its limit");
  }
}
