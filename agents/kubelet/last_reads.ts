/**
 * The last results of a pod's reads from the API server, so that its containers can restart while
 * that server is unavailable.
 */
import type { KubeObject } from "../api/meta.ts";
import { ApiError } from "../api/status.ts";

export class LastReads {
  /** By the pod's UID, then by key. */
  readonly #results = new Map<string, Map<string, unknown>>();

  /**
   * @param key identifies the request among those of the pod
   * Errors: rejects with the server's error, or if it is unavailable and there is no earlier result.
   */
  async read<T>(pod: KubeObject, key: string, request: () => Promise<T>): Promise<T> {
    const uid = String(pod.metadata.uid);
    const results = this.#results.get(uid) ?? new Map<string, unknown>();
    this.#results.set(uid, results);
    try {
      const result = await request();
      results.set(key, result);
      return result;
    } catch (error) {
      const isUnavailable = !(error instanceof ApiError) || error.code >= 500 || error.code === 429;
      if (isUnavailable && results.has(key)) return results.get(key) as T;
      results.delete(key);
      throw error;
    }
  }

  /** The pod was deleted. */
  forget(podUid: string): void {
    this.#results.delete(podUid);
  }
}
