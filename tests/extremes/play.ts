/** Plays one case: creates its objects, reads, updates and deletes them, and lets the cluster react. */
import type { Resource } from "../../agents/api/resource.ts";
import { apiVersionOf } from "../../agents/api/resource_names.ts";
import { findKind } from "../../agents/api/resources.ts";
import { settle } from "../../agents/machine/manual_clock.ts";
import { build, fullSizes } from "./build.ts";
import type { Case, Subject } from "./cases.ts";
import { WIDGET } from "./custom.ts";
import type { TurnMeter } from "./meters.ts";
import type { Response, World } from "./world.ts";

const JSON_TYPE = "application/json";
const TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io";
const MERGE = "application/merge-patch+json";
const UPDATES = [MERGE, "application/strategic-merge-patch+json", "application/apply-patch+yaml"];
/** Time in which the controller of a kind acts for the first time, where that is longer. */
const WAIT_MILLIS: Readonly<Record<string, number>> = {
  CronJob: 61_000,
  HorizontalPodAutoscaler: 16_000,
};
const DELETION_SECONDS = 60;
/** Kinds of which controllers create objects for a case, which remain after its deletion. */
const LEFTOVERS = ["Pod", "PersistentVolumeClaim"].map((kind) => findKind("", "v1", kind)!);
const PROBE = '{"metadata":{"name":"probe"},"spec":{"containers":[{"name":"c","image":"x"}]}}';

export interface Played {
  /** The sizes of the last attempt, for each object. */
  readonly sizes: readonly (readonly number[])[];
  /** Why an object was not stored; "" = all were. */
  readonly rejection: string;
}

function collectionOf(row: Resource): string {
  const root = `/${row.group === "" ? "api" : "apis"}/${apiVersionOf(row)}`;
  return `${root}${row.namespaced ? "/namespaces/default" : ""}/${row.plural}`;
}

/** The subresource that writes a subject's fields; "" = a create does. */
function subresourceOf({ row, changes }: Subject): string {
  const has = (index: number, name: string) =>
    changes.some(({ path }) => path[index]?.field.name === name);
  if (row.kind === "Pod" && has(1, "ephemeralContainers")) return "/ephemeralcontainers";
  return has(0, "status") && row.subresources.some(({ name }) => name === "status")
    ? "/status"
    : "";
}

/** Sizes for another attempt after a rejection for size. @returns null if there was none */
function reduced(sizes: readonly number[], { status, message }: Response): number[] | null {
  const largest = Math.max(0, ...sizes);
  const named = Number(/(?:at most|more than|longer than|exceed) (\d+)$/.exec(message)?.[1]);
  if (status === 422 && named < largest && named > 0) {
    return sizes.with(sizes.indexOf(largest), named);
  }
  const isTooLarge = status === 413 || (status === 422 && named > 0);
  return isTooLarge && largest > 16 ? sizes.map((size) => Math.ceil(size / 2)) : null;
}

export class Player {
  constructor(readonly world: World, readonly meter: TurnMeter) {}

  /** @param items in each list or map; absent = as many as the API server accepts */
  async play({ name, subjects }: Case, items?: number): Promise<Played> {
    const stored: (readonly [Subject, string, number[]])[] = [];
    let rejection = "";
    for (const subject of subjects) {
      const full = fullSizes(subject);
      let sizes = full.map((size) => Math.min(size, items ?? size));
      const url = `${collectionOf(subject.row)}/${build(subject, full.map(() => 1), false).name}`;
      let response = await this.#create(subject, url, sizes);
      for (let next; items === undefined && (next = reduced(sizes, response)) !== null;) {
        await this.#delete(subject, url);
        response = await this.#create(subject, url, sizes = next);
      }
      if (response.status >= 400) rejection ||= `${response.status} ${response.message}`;
      stored.push([subject, url, sizes]);
      if (response.status < 400) await this.#react(subject, url);
    }
    for (const [subject, url, sizes] of rejection === "" ? stored : []) {
      // The three kinds of patches are the same code for all kinds, so each case uses one.
      // Custom resources have no strategic merge patch.
      const type = UPDATES[subject.row === WIDGET ? name.length % 2 * 2 : name.length % 3];
      const query = `?fieldManager=other${type === UPDATES[2] ? "&force=true" : ""}`;
      const { text } = build(subject, sizes, true);
      await this.#send("update", "PATCH", url + subresourceOf(subject) + query, text, type);
      await this.#advance("after the update", 200);
    }
    for (const [subject, url] of stored.toReversed()) await this.#delete(subject, url);
    await this.#removeLeftovers();
    return { sizes: stored.map(([, , sizes]) => sizes), rejection };
  }

  async #create(subject: Subject, url: string, sizes: readonly number[]): Promise<Response> {
    const { text } = build(subject, sizes, false);
    const subresource = subresourceOf(subject);
    const changes = subject.changes.filter(({ path }) =>
      subresource === "" ||
      (path[0].field.name !== "status" && path[1]?.field.name !== "ephemeralContainers")
    );
    const kept = changes.map((change) => sizes[subject.changes.indexOf(change)]);
    // The spec is built for the fields of the status, such as the type of a Service.
    const first = subresource === "" ? text : subresource === "/status"
      ? build(
        subject,
        sizes.map((size, at) => changes.includes(subject.changes[at]) ? size : 1),
        false,
      ).text
      : build({ ...subject, changes }, kept, false).text;
    const created = await this.#send("create", "POST", collectionOf(subject.row), first, JSON_TYPE);
    if (subresource === "" || created.status >= 400) return created;
    return await this.#send("create", "PATCH", url + subresource, text, MERGE);
  }

  async #react({ row }: Subject, url: string): Promise<void> {
    await this.#advance("after the create", WAIT_MILLIS[row.kind] ?? 200);
    await this.#send("table", "GET", url, "", TABLE);
    const pods = collectionOf(LEFTOVERS[0]);
    await this.#send("admission of a pod", "POST", `${pods}?dryRun=All`, PROBE, JSON_TYPE);
    this.meter.stage = "plans of a node";
    await this.world.plans.query();
    await settle();
  }

  /** Deletes as a user does: with the object's own finalizers, and a grace period that is too long. */
  async #delete({ row, changes }: Subject, url: string): Promise<void> {
    const background = `${url}?propagationPolicy=Background`;
    const { status, message } = await this.#send("delete", "DELETE", background, "", JSON_TYPE);
    if (status === 404) return;
    if (status >= 400) return void this.world.problems.push(`can't be deleted: ${message}`);
    const finalizers = changes.find(({ path }) => path[1]?.field.name === "finalizers");
    for (let second = 0; second < DELETION_SECONDS; second++) {
      await this.#advance("after the delete", second === 0 ? 200 : 1_000);
      if ((await this.#send("delete", "GET", url, "", JSON_TYPE)).status === 404) return;
      if (finalizers?.path[0].field.name === "metadata") {
        await this.#send("delete", "PATCH", url, '{"metadata":{"finalizers":null}}', MERGE);
      } else if (finalizers !== undefined) {
        await this.#send(
          "delete",
          "PUT",
          `${url}/finalize`,
          '{"metadata":{"name":"x"}}',
          JSON_TYPE,
        );
      } else if (row.kind === "Pod") {
        await this.#send("delete", "DELETE", `${url}?gracePeriodSeconds=0`, "", JSON_TYPE);
      }
    }
    this.world.problems.push(`still exists ${DELETION_SECONDS} s after its deletion`);
  }

  async #removeLeftovers(): Promise<void> {
    const { client } = this.world;
    const selection = { namespace: "default", labelSelector: "app!=peer" };
    for (const row of LEFTOVERS) {
      for (let second = 0; (await client.list(row, selection)).items.length > 0; second++) {
        if (second === DELETION_SECONDS) throw new Error(`its ${row.plural} can't be deleted`);
        const url = `${collectionOf(row)}?labelSelector=app!%3Dpeer&gracePeriodSeconds=0`;
        await this.#send("delete", "DELETE", url, "", JSON_TYPE);
        await this.#advance("after the delete", 1_000);
      }
    }
    // The quota's usage follows with a delay.
    await this.#advance("after the delete", 1_100);
  }

  async #send(stage: string, method: string, url: string, text: string, type: string) {
    const body = new TextEncoder().encode(text);
    this.meter.skip();
    this.meter.stage = stage;
    const response = await this.world.send(method, url, body, type);
    await settle();
    return response;
  }

  async #advance(stage: string, millis: number): Promise<void> {
    this.meter.stage = stage;
    await this.world.advance(millis);
  }
}
