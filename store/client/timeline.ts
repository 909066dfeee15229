/**
 * Tracks a remote store's revision and identity. A store that was restored from a snapshot has
 * another cluster ID, or a revision below an acknowledged one.
 */
import { decodeRevision } from "../wire/etcd/decode.ts";

/**
 * Tags of a response's header (field 1, a message) and of the cluster ID in it (field 1, a varint).
 */
const HEADER_TAG = 0x0a;
const CLUSTER_TAG = 0x08;
const ID_START = 3;

export class Timeline {
  #revision = 0;
  /** The varint of the cluster ID; compared as bytes, because every response has it. */
  #cluster: Uint8Array | null = null;

  /** The highest revision seen in a response. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Records a response.
   * @param floor `revision` at the time of the request, if the response must include all that was
   * acknowledged by then; 0 for responses that may be stale
   * @returns whether the response is from another store; `revision` is that store's then
   */
  takes(message: Uint8Array, floor = 0): boolean {
    const revision = decodeRevision(message);
    const isOther = this.#isOtherCluster(message) || (revision > 0 && revision < floor);
    if (isOther || revision > this.#revision) this.#revision = revision;
    return isOther;
  }

  #isOtherCluster(message: Uint8Array): boolean {
    if (message[0] !== HEADER_TAG || message[2] !== CLUSTER_TAG) return false;
    const known = this.#cluster;
    let at = ID_START;
    let isSame = known !== null;
    for (;; at++) {
      if (isSame && known![at - ID_START] !== message[at]) isSame = false;
      if (!(message[at] >= 128)) break;
    }
    if (isSame) return false;
    this.#cluster = message.slice(ID_START, at + 1);
    return known !== null;
  }
}
