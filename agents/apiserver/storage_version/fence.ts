/** The object that marks a store whose objects can be protobuf. */
import type { Store } from "../../../store/mod.ts";
import { copyJson } from "../../api/json_values.ts";
import { hasMagic } from "../../api/schema/protobuf.ts";
import { encodeStored } from "../cache/stored_bytes.ts";
import { readStored } from "../cache/stored_reading.ts";
import { REGISTRY_ROOT, unreadable } from "../registry.ts";
import { expectKind, readValue } from "../storage/follow_key.ts";

/**
 * The first object to become protobuf. Releases up to 0.4.0 know no storage version, but exit if
 * they can't decode it, before they change anything.
 */
export const FENCE_KEY = `${REGISTRY_ROOT}namespaces/kube-system`;

/**
 * Writes to the store directly, because admission could reject an update.
 * Errors: rejects if the store does not respond, or the object is unreadable.
 */
export async function writeFence(store: Store): Promise<void> {
  for (;;) {
    const { kv } = await readValue(store, FENCE_KEY);
    if (kv === undefined || hasMagic(kv.value)) return;
    const { key, modRevision } = kv;
    const read = readStored(FENCE_KEY, kv.value, modRevision);
    if (read === null) throw new Error(unreadable({ key: FENCE_KEY, value: kv.value }).message);
    const response = await store.txn({
      kind: "txn",
      compare: [{ key, target: "mod", result: "equal", value: modRevision }],
      success: [{ kind: "put", key, value: encodeStored(copyJson(read.object), true) }],
      failure: [],
    });
    expectKind(response, "txn");
  }
}
