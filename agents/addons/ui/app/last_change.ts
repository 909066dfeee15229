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
  const writers = entries.filter(({ subresource }) => subresource !== "status");
  for (const { manager = "", time = "" } of writers) {
    const atMillis = Date.parse(time);
    if (atMillis >= (last?.atMillis ?? 0)) {
      last = { by: manager, atMillis, isOnly: writers.length === 1 };
    }
  }
  return last;
}
