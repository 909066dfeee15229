/** The writes of a worker, which the main thread stores. */
import { formsOf } from "../../api/field_documents.ts";
import type { KubeObject, UserInfo } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { encodeStored, type StoredBytes } from "../cache/stored_bytes.ts";
import { LARGE_BYTES, StoredObject } from "../cache/stored_object.ts";
import type { PutParts, RemoteCommits } from "../storage/commit.ts";
import { deltaOf } from "./draft_delta.ts";
import type { Link } from "./link.ts";
import { type MainCalls, nameOf, type Put, type WorkerCalls } from "./messages.ts";

/** Created objects that both threads retain, as bases for the next ones of their templates. */
const SLOTS = 256;

export class WorkerCommits implements RemoteCommits {
  readonly #link: Link<WorkerCalls, MainCalls>;
  readonly #drafts: KubeObject[] = [];
  /** By the managed fields of a created object; those of one template are equal. */
  readonly #slots = new WeakMap<object, number>();
  #nextSlot = 0;

  constructor(link: Link<WorkerCalls, MainCalls>) {
    this.#link = link;
  }

  async put(parts: PutParts, { value, layout }: StoredBytes): Promise<StoredObject | null> {
    const { resource, key, draft, expectedRevision } = parts;
    const put = { resource: nameOf(resource), key, expectedRevision, layout };
    const revision = await this.#link.call("put", { ...put, ...this.#delta(parts, value) }, value);
    return revision === null ? null : new StoredObject(key, value, revision, { draft, layout });
  }

  async putStatus(user: UserInfo, parts: PutParts): Promise<StoredObject | null> {
    const { resource, key, draft, expectedRevision } = parts;
    const put = { resource: nameOf(resource), key, expectedRevision, user, draft };
    const revision = await this.#link.call("putStatus", put);
    return revision === null ? null : new StoredObject(key, encodeStored(draft).value, revision);
  }

  remove(resource: Resource, { key, revision }: StoredObject): Promise<number | null> {
    const target = { resource: nameOf(resource), key, expectedRevision: revision };
    return this.#link.call("remove", target);
  }

  #delta(
    { resource, draft, before }: PutParts,
    value: Uint8Array,
  ): Pick<Put, "draft" | "base" | "slot"> {
    if (before !== undefined) return { draft: deltaOf(draft, before.object), base: "replaced" };
    if (value.length >= LARGE_BYTES) return { draft: deltaOf(draft, undefined) };
    const template = formsOf(draft.metadata.managedFields?.[0]?.fieldsV1) ?? resource;
    const base = this.#slots.get(template);
    const slot = base ?? this.#nextSlot++ % SLOTS;
    const delta = deltaOf(draft, base === undefined ? undefined : this.#drafts[base]);
    this.#slots.set(template, slot);
    this.#drafts[slot] = draft;
    return { draft: delta, base, slot };
  }
}
