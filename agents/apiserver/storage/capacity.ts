/**
 * The interface through which the server's process limits the memory of the caches and the store.
 */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import type { CacheCapacity } from "../cache/watch_cache.ts";

export interface SizedWrite {
  readonly resource: Resource;
  readonly draft: KubeObject;
  /** Stored bytes of the new version. */
  readonly bytes: number;
  /** Stored bytes of the current version; null = the write creates the object. */
  readonly oldBytes: number | null;
}

export interface Capacity extends CacheCapacity {
  /** True while `admit` can reject a write. */
  readonly isShort: boolean;
  /** Errors: throws ApiError 507 if there is no room for the write. */
  admit(write: SizedWrite): void;
}
