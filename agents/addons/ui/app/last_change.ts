/** PURE. The client that changed an object last, from its field ownership. */
import type { Change } from "./rows.ts";

export interface ManagedFields {
  readonly manager?: string;
  readonly time?: string;
  readonly subresource?: string;
}

/** Controllers write the status all the time; that is not a change of the object. */
export function lastChange(entries: readonly ManagedFields[] = []): Change | undefined {
  let last: Change | undefined;
  for (const { manager = "", subresource, time = "" } of entries) {
    const atMillis = Date.parse(time);
    if (subresource !== "status" && atMillis >= (last?.atMillis ?? 0)) {
      last = { by: manager, atMillis };
    }
  }
  return last;
}
