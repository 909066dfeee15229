/**
 * Writes Secrets in `kube-system` that hold a server's own state. They are encrypted, read and saved
 * like all Secrets, but no webhook, policy or quota can reject them.
 */
import type { Store } from "../../../store/mod.ts";
import type { KubeObject } from "../../api/meta.ts";
import { secrets } from "../../api/resources.ts";
import { decodeKey, encodeKey, encodePrefixEnd, storageKey, storagePrefix } from "../registry.ts";
import { storeError } from "./store_errors.ts";

const SECRETS = { group: "", resource: "secrets" };

/** The revision of each Secret's last change, by its name; 0 = it does not exist. */
export type SecretRevisions = ReadonlyMap<string, number>;

export interface SecretChanges {
  /** They are stored as they are, with their UID. */
  readonly put: readonly KubeObject[];
  readonly remove: readonly string[];
  /** Nothing is written unless the Secrets still have these revisions. */
  readonly expected: SecretRevisions;
}

/** All methods reject with ApiError. */
export class OwnSecrets {
  readonly #store: Store;

  /** @param store encrypts the values */
  constructor(store: Store) {
    this.#store = store;
  }

  /** @returns the store's revision, and those of the Secrets whose names have the prefix */
  async revisions(prefix: string): Promise<{ revision: number; byName: SecretRevisions }> {
    const start = keyOf(prefix);
    const range = { key: encodeKey(start), rangeEnd: encodePrefixEnd(start) };
    const response = await this.#store.range({ kind: "range", ...range, keysOnly: true });
    if (response.kind !== "range") throw storeError(response, SECRETS, "list");
    const byName = new Map<string, number>();
    for (const { key, modRevision } of response.kvs) {
      byName.set(decodeKey(key).slice(keyOf("").length), modRevision);
    }
    return { revision: response.revision, byName };
  }

  /** @returns false if a Secret does not have its expected revision */
  async write({ expected, put, remove }: SecretChanges): Promise<boolean> {
    const compare = Array.from(expected, ([name, value]) => {
      return { key: encodeKey(keyOf(name)), target: "mod", result: "equal", value } as const;
    });
    const puts = put.map((secret) => {
      const value = new TextEncoder().encode(JSON.stringify(secret));
      return { kind: "put", key: encodeKey(keyOf(secret.metadata.name!)), value } as const;
    });
    const deletions = remove.map((name) => {
      return { kind: "deleteRange", key: encodeKey(keyOf(name)) } as const;
    });
    const success = [...puts, ...deletions];
    const response = await this.#store.txn({ kind: "txn", compare, success, failure: [] });
    if (response.kind !== "txn") throw storeError(response, SECRETS, "update");
    return response.succeeded;
  }
}

function keyOf(name: string): string {
  return storageKey(storagePrefix(secrets), "kube-system", name);
}
