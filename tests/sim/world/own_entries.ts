/** A member frees its large entries, so other members and the checks need copies of them. */
import { FREED_BYTES } from "../../../store/base/free_buffer.ts";
import type { Entry, Message } from "../../../store/raft/types.ts";

/** Errors: throws for an entry that was freed already. */
export function ownEntries(entries: readonly Entry[]): readonly Entry[] {
  // A freed entry looks empty.
  if (entries.every(({ data }) => data.length > 0 && data.length < FREED_BYTES)) return entries;
  return entries.map((entry) => ({ ...entry, data: entry.data.slice() }));
}

export function withOwnEntries(message: Message): Message {
  const entries = ownEntries(message.entries);
  return entries === message.entries ? message : { ...message, entries };
}
