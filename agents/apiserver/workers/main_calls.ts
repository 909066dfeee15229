/** The functions that the main thread performs for one worker. */
import { decodeJson, encodeJson } from "../../../store/base/threads/channel.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { findResource } from "../../api/resources.ts";
import { unknownPath } from "../../api/status.ts";
import type { StoredObject } from "../cache/stored_object.ts";
import type { WatchCache } from "../cache/watch_cache.ts";
import type { Dependencies } from "../dependencies.ts";
import type { CredentialsFor } from "../outgoing/webhook_caller.ts";
import { prefixOfKey } from "../registry.ts";
import { commitStatus } from "../storage/calls.ts";
import { commitBytes, commitDelete } from "../storage/commit.ts";
import { draftOf } from "./draft_delta.ts";
import type { BlockingCalls, MainCalls, ResourceName } from "./messages.ts";

export function mainCalls(deps: Dependencies): MainCalls {
  const { watchCache } = deps;
  /** As in the worker's `WorkerCommits`. */
  const drafts: KubeObject[] = [];
  const revisionOf = (stored: StoredObject | null) => stored?.revision ?? null;
  const resourceOf = ({ group, version, plural }: ResourceName): Resource => {
    const found = findResource(group, version, plural) ?? deps.served.find(group, version, plural);
    if (found === undefined) throw unknownPath();
    return found;
  };
  return {
    async put({ resource, key, expectedRevision, layout, draft: delta, base, slot }, value) {
      const replaced = base === "replaced" ? watchCache.current(key) : undefined;
      if (base === "replaced" && replaced?.revision !== expectedRevision) return null;
      const draft = draftOf(delta, typeof base === "number" ? drafts[base] : replaced?.object);
      if (slot !== undefined) drafts[slot] = draft;
      const parts = { resource: resourceOf(resource), key, draft, expectedRevision };
      return revisionOf(await commitBytes(deps, parts, { value, layout }));
    },
    async putStatus({ user, resource, ...put }) {
      return revisionOf(await commitStatus(deps, user, { ...put, resource: resourceOf(resource) }));
    },
    async remove({ resource, key, expectedRevision }) {
      const current = watchCache.current(key);
      if (current?.revision !== expectedRevision) return null;
      return await commitDelete(deps, { resource: resourceOf(resource), current });
    },
    createNamespace: (name) => deps.createNamespace(name),
    waitFor: (revision) => watchCache.waitFor(revision),
    waitFresh: () => watchCache.waitFresh(),
    decide: (access) => deps.authorizer.decide(access),
    observeWebhook: ([labels, seconds]) => deps.webhooks.admissionSeconds.observe(labels, seconds),
    log: (entry) => deps.log(...entry),
  };
}

/** @returns responds to a request in the mailbox; with no bytes if that fails */
export function blockingCalls(
  { authorizer, log, watchCache }: Dependencies,
  credentialsFor: CredentialsFor,
): (request: Uint8Array) => Uint8Array {
  const calls: BlockingCalls = {
    value: ([key, revision]) => versionOf(watchCache, key, revision)?.value ?? new Uint8Array(0),
    authorize: (access) => authorizer.authorize(access),
    credentials: (webhook) => credentialsFor(...webhook),
  };
  return (request) => {
    const [name, argument] = decodeJson<[keyof BlockingCalls, never]>(request);
    try {
      const result = calls[name](argument);
      return result instanceof Uint8Array ? result : encodeJson(result);
    } catch (error) {
      log("error", "a call of a worker failed", { call: name, error: String(error) });
      return new Uint8Array(0);
    }
  };
}

/** A worker is a moment behind, so it can request a version that was just replaced. */
function versionOf(watchCache: WatchCache, key: string, revision: number): StoredObject | null {
  const current = watchCache.current(key);
  if (current?.revision === revision) return current;
  return watchCache.cache(prefixOfKey(key)!).replaced(key, revision);
}
