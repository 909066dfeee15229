/**
 * The interface through which components call the API server, in one process or across machines. It
 * neither caches nor retries: informers and the callers' plans do.
 */
import type {
  Binding,
  DeleteOptions,
  ListOptions,
  PatchType,
  PodReport,
  WatchOptions,
  WatchStream,
  WriteOptions,
} from "../api/call.ts";
import type { KubeList, KubeObject } from "../api/meta.ts";
import type { Resource } from "../api/resource.ts";

/** The name of a member that only clients over the network have. Their informers stream. */
export const REMOTE: unique symbol = Symbol("remote");

/** Names one object; `namespace` is absent for cluster-scoped kinds. */
export interface ObjectName {
  readonly namespace?: string;
  readonly name: string;
}

export interface ResponseUse {
  /** True if the caller needs only success or failure; the result can then be null or bytes. */
  readonly isResultUnread?: boolean;
}

export const UNREAD: ResponseUse = { isResultUnread: true };

/**
 * Returned objects are frozen and shared: copy before changing them.
 * Errors: every method rejects with an ApiError whose `status` is the server's response.
 */
export interface Client {
  get<T extends KubeObject>(
    resource: Resource,
    target: ObjectName & { readonly subresource?: string },
  ): Promise<T>;
  /** All selected objects at one revision, unless the options have `limit` or `continue`. */
  list<T extends KubeObject>(
    resource: Resource,
    options?: ListOptions & { readonly namespace?: string },
  ): Promise<KubeList<T>>;
  watch<T extends KubeObject>(
    resource: Resource,
    options?: WatchOptions & { readonly namespace?: string },
  ): Promise<WatchStream<T>>;
  create<T extends KubeObject>(
    resource: Resource,
    object: T,
    options?: WriteOptions & ResponseUse & {
      readonly subresource?: string;
      readonly name?: string;
    },
  ): Promise<T>;
  update<T extends KubeObject>(
    resource: Resource,
    object: T,
    options?: WriteOptions & { readonly subresource?: string },
  ): Promise<T>;
  patch<T extends KubeObject>(
    resource: Resource,
    target: ObjectName & { readonly subresource?: string },
    patch: { readonly type: PatchType; readonly body: unknown },
    options?: WriteOptions & ResponseUse & { readonly force?: boolean },
  ): Promise<T>;
  delete(
    resource: Resource,
    target: ObjectName,
    options?: DeleteOptions & ResponseUse,
  ): Promise<KubeObject>;
  deleteCollection(
    resource: Resource,
    options: DeleteOptions & { readonly list?: ListOptions; readonly namespace?: string },
  ): Promise<void>;
  /** Result per binding, in order: null if bound, otherwise the error. */
  bindMany(bindings: readonly Binding[]): Promise<readonly (null | Error)[]>;
  /** Result per report, in order: null if written, otherwise the error. */
  reportMany(reports: readonly PodReport[]): Promise<readonly (null | Error)[]>;
}
