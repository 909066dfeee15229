/**
 * The file format of recordings: CBOR records, each with a big-endian length prefix of four bytes.
 * A structure is defined at its first use and referenced afterwards, so that a pod takes few bytes.
 */
import { Decoder, Encoder } from "cbor-x";
import type { NodeRow, PodSpecRow } from "../../../scheduler/mod.ts";
import type { SimulatedPod, Workload } from "../workload.ts";

/**
 * Times are milliseconds since 1970. Version 1 has no `changed`, `preempted` or `omission`, and its
 * recorded specs lack volumes and default spreading. `balsa record` writes version 2. Version 3 is
 * that of `balsa trace`, and adds the members `workload` and `job`.
 */
export type RecordedEvent =
  | {
    readonly kind: "start";
    readonly formatVersion: 1 | 2 | 3;
    readonly atMillis: number;
    readonly workload?: Omit<Workload, "nodes" | "nodeChanges" | "pods">;
  }
  /** All events before it describe the initial state. */
  | { readonly kind: "synced"; readonly atMillis: number }
  | { readonly kind: "node"; readonly atMillis: number; readonly node: NodeRow }
  | { readonly kind: "nodeGone"; readonly atMillis: number; readonly name: string }
  /** Equal specs are written once; pods refer to them by number. */
  | { readonly kind: "spec"; readonly id: number; readonly spec: PodSpecRow }
  | {
    readonly kind: "pod";
    readonly atMillis: number;
    readonly uid: string;
    readonly name: string;
    readonly spec: number;
    /** True if it was never seen pending. */
    readonly hasNode?: true;
    readonly job?: Omit<SimulatedPod, "name" | "spec" | "arrivalMillis">;
  }
  | {
    readonly kind: "bound";
    readonly atMillis: number;
    readonly uid: string;
    readonly node: string;
  }
  /** A new spec of a pending pod, or of a bound one whose volumes were not known yet. */
  | {
    readonly kind: "changed";
    readonly atMillis: number;
    readonly uid: string;
    readonly spec: number;
  }
  /** A scheduler has selected the pod as a victim. It keeps its node until `end`. */
  | { readonly kind: "preempted"; readonly atMillis: number; readonly uid: string }
  /** Something that affects scheduling in the cluster, and that the recording lacks. */
  | { readonly kind: "omission"; readonly atMillis: number; readonly what: string }
  | { readonly kind: "end"; readonly atMillis: number; readonly uid: string };

/** Structures for records that are written sequentially; reader and writer fill their own array. */
function sequential(): ConstructorParameters<typeof Encoder>[0] {
  const options = { sequential: true, structures: [] };
  return options;
}

const LENGTH_BYTES = 4;

/** Encodes events in their order. */
export class EventEncoder {
  readonly #encoder = new Encoder(sequential());

  encode(event: RecordedEvent): Uint8Array {
    const body = this.#encoder.encode(event);
    const bytes = new Uint8Array(LENGTH_BYTES + body.length);
    new DataView(bytes.buffer).setUint32(0, body.length);
    bytes.set(body, LENGTH_BYTES);
    return bytes;
  }
}

export interface ReadEvents {
  readonly events: readonly RecordedEvent[];
  /**
   * True if the file ends within a record, for example after a power failure; that record is
   * skipped.
   */
  readonly isCut: boolean;
}

const NO_RECORDING = "this is not a recording of balsa record";

/** Errors: throws SyntaxError if the file is not a recording. */
export function readEvents(bytes: Uint8Array): ReadEvents {
  const { bodies, isCut } = withoutLengths(bytes);
  const events: RecordedEvent[] = [];
  try {
    if (bodies.length > 0) {
      new Decoder(sequential()).decodeMultiple(bodies, (event) => void events.push(event));
    }
  } catch {
    throw new SyntaxError(NO_RECORDING);
  }
  const [first] = events;
  if (first?.kind !== "start") throw new SyntaxError(NO_RECORDING);
  if (first.formatVersion <= 3) return { events, isCut };
  throw new SyntaxError(`format version ${first.formatVersion} is newer than this balsa reads`);
}

/** The complete records, without their length fields. */
function withoutLengths(
  bytes: Uint8Array,
): { readonly bodies: Uint8Array; readonly isCut: boolean } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const bodies = new Uint8Array(bytes.length);
  let filled = 0;
  let at = 0;
  while (at + LENGTH_BYTES <= bytes.length) {
    const from = at + LENGTH_BYTES;
    const to = from + view.getUint32(at);
    if (to > bytes.length) break;
    bodies.set(bytes.subarray(from, to), filled);
    filled += to - from;
    at = to;
  }
  return { bodies: bodies.subarray(0, filled), isCut: at < bytes.length };
}
