/**
 * Reads the key of a RangeRequest for one key at the current revision: the most frequent read. A
 * request that is not plain, or malformed, is decoded in full.
 * Source: etcd v3.6 rpc.proto RangeRequest { key 1, range_end 2, limit 3, …, serializable 7, … }.
 */
import { EMPTY_BYTES, ProtoReader } from "../base/protobuf.ts";

/** kube-apiserver sends 1; no limit changes the response for one key. */
const LIMIT = 3;
const SERIALIZABLE = 7;

export class RangeReader {
  bytes: Uint8Array = EMPTY_BYTES;
  keyStart = 0;
  keyEnd = 0;
  readonly #reader = new ProtoReader();

  /**
   * @param bytes a RangeRequest.
   * @returns true if it names one key and has no option that changes the response.
   */
  read(bytes: Uint8Array): boolean {
    const reader = this.#reader;
    reader.open(bytes);
    this.bytes = bytes;
    this.keyStart = this.keyEnd = 0;
    while (reader.next()) {
      if (reader.field === 1) {
        const length = reader.span();
        this.keyEnd = reader.position;
        this.keyStart = reader.position - length;
      } else if (reader.field === LIMIT || reader.field === SERIALIZABLE) reader.int64();
      else return false;
    }
    return !reader.failed && this.keyEnd > this.keyStart;
  }
}
