/**
 * The responses that carry a batch of events. A large batch is split between its revisions, because
 * gRPC clients accept 4 MiB by default. A revision is split only for a watch that accepts fragments.
 * Source: etcdserverpb.WatchResponse { header 1, watch_id 2, fragment 7, events 11 }.
 */
import { beginFramed, PREFIX_BYTES, writePrefix } from "../../base/grpc/framing.ts";
import { ProtoWriter } from "../../base/protobuf.ts";
import type { EventBatch } from "../../mvcc/watch/event_batch.ts";
import type { ServiceContext } from "./context.ts";

/** The events of a response take at most this much, unless they are all of one revision. */
export const RESPONSE_EVENT_BYTES = 1024 * 1024;
/** Room for the prefix, the header and the watch ID of a response. */
const HEAD_BYTES = 80;

/** The events of a batch from `first` up to, but without, `end`. */
interface Run {
  readonly first: number;
  readonly end: number;
}

/**
 * Frames a batch once for all watches that have the same ID, which is most of them: a stream's
 * first watch is number 0.
 */
export class EventFrames {
  readonly #context: ServiceContext;
  #batch: EventBatch | null = null;
  #watchId = 0;
  #fragmentBytes = Infinity;
  #frames: readonly Uint8Array[] = [];

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  /**
   * @param fragmentBytes size of a fragment; Infinity if the watch accepts none
   * @returns the responses with their prefixes; they must not be modified
   */
  of(watchId: number, batch: EventBatch, fragmentBytes: number): readonly Uint8Array[] {
    const isSame = batch === this.#batch && watchId === this.#watchId &&
      fragmentBytes === this.#fragmentBytes;
    if (isSame) return this.#frames;
    const fits = batch.encodedLength <= Math.min(RESPONSE_EVENT_BYTES, fragmentBytes);
    this.#frames = fits
      ? [this.#whole(watchId, batch)]
      : this.#split(watchId, batch, fragmentBytes);
    this.#batch = batch;
    this.#watchId = watchId;
    this.#fragmentBytes = fragmentBytes;
    return this.#frames;
  }

  #whole(watchId: number, batch: EventBatch): Uint8Array {
    const writer = this.#begin(watchId, batch.revision, batch.encodedLength);
    batch.encodeInto(writer);
    return finish(writer);
  }

  #split(watchId: number, batch: EventBatch, fragmentBytes: number): Uint8Array[] {
    const frames: Uint8Array[] = [];
    const all = { first: 0, end: batch.size };
    const beginsRevision = (event: number) =>
      batch.revisionAt(event) !== batch.revisionAt(event - 1);
    for (const run of splitRun(batch, all, RESPONSE_EVENT_BYTES, beginsRevision)) {
      // Some clients resume after the header's revision, so it must not cover unsent events.
      const revision = run.end === all.end ? batch.revision : batch.revisionAt(run.end - 1);
      for (const { first, end } of splitRun(batch, run, fragmentBytes, () => true)) {
        const events = batch.encoded.subarray(offsetOf(batch, first), offsetOf(batch, end));
        const writer = this.#begin(watchId, revision, events.length);
        writer.boolField(7, end < run.end);
        writer.raw(events);
        frames.push(finish(writer));
      }
    }
    return frames;
  }

  #begin(watchId: number, revision: number, eventBytes: number): ProtoWriter {
    const writer = beginFramed(new ProtoWriter(HEAD_BYTES + eventBytes));
    this.#context.writeHeader(writer, revision);
    writer.int64Field(2, watchId);
    return writer;
  }
}

function finish(writer: ProtoWriter): Uint8Array {
  writePrefix(writer.bytes, 0, writer.length - PREFIX_BYTES);
  return writer.view();
}

/**
 * @param canBegin is true for the events at which a part can begin
 * @returns parts of at most `maxBytes`; a part that can't be split can be larger
 */
function splitRun(
  batch: EventBatch,
  run: Run,
  maxBytes: number,
  canBegin: (event: number) => boolean,
): Run[] {
  const parts: Run[] = [];
  let first = run.first;
  let end = run.first;
  for (let next = run.first + 1; next <= run.end; next++) {
    if (next < run.end && !canBegin(next)) continue;
    if (end > first && offsetOf(batch, next) - offsetOf(batch, first) > maxBytes) {
      parts.push({ first, end });
      first = end;
    }
    end = next;
  }
  parts.push({ first, end });
  return parts;
}

/** @returns where an event begins in the batch's encoding */
function offsetOf(batch: EventBatch, event: number): number {
  return event === 0 ? 0 : batch.encodedEnds[event - 1];
}
