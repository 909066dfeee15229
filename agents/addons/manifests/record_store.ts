/** Reads and writes the records of one server. */
import { semanticEqual } from "../../api/json_values.ts";
import { configMaps } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { apply } from "./cluster_objects.ts";
import {
  formatRecord,
  isOwn,
  LABEL,
  mergeRecords,
  parseRecord,
  recordName,
  type StoredRecord,
} from "./manifest_records.ts";
import { type ManifestRecord, NO_RECORD } from "./plan_manifests.ts";

/** Deletes the records of a server that was removed from the cluster; its objects are kept. */
export async function forgetRecords(client: Client, server: string): Promise<void> {
  for (const record of await listRecords(client)) {
    if (record.server === server) await removeRecord(client, record.name);
  }
}

export async function listRecords(client: Client): Promise<readonly StoredRecord[]> {
  const place = { namespace: "kube-system", labelSelector: LABEL };
  const { items } = await client.list(configMaps, place);
  return items.map(parseRecord).filter((one) => one !== null);
}

async function removeRecord(client: Client, name: string): Promise<void> {
  await client.delete(configMaps, { namespace: "kube-system", name }).catch((error) => {
    if (!(error instanceof ApiError && error.reason === "NotFound")) throw error;
  });
}

export class RecordStore {
  readonly #client: Client;
  readonly #server: string;
  readonly #own = new Map<string, ManifestRecord>();
  /** Records that this server might have to continue; null = not read yet. */
  #others: readonly StoredRecord[] | null = null;

  /** @param server name of this server; empty = there is no other server */
  constructor(client: Client, server: string) {
    this.#client = client;
    this.#server = server;
  }

  /** By file. */
  get own(): ReadonlyMap<string, ManifestRecord> {
    return this.#own;
  }

  of(file: string): ManifestRecord {
    return this.#own.get(file) ?? NO_RECORD;
  }

  /**
   * Continues the records of this server and of earlier versions. A record with an old name is
   * renamed.
   */
  async adopt(hasFile: (file: string) => boolean): Promise<void> {
    this.#others ??= await listRecords(this.#client);
    const adopted = this.#others.filter((one) => isOwn(one, this.#server, hasFile));
    const isCurrent = ({ file, name }: StoredRecord) => name === recordName(this.#server, file);
    for (const { file, record } of adopted.filter(isCurrent)) this.#own.set(file, record);
    for (const { file, name, record } of adopted.filter((one) => !isCurrent(one))) {
      const newer = this.#own.get(file);
      await this.save(file, newer === undefined ? record : mergeRecords(newer, record));
      await removeRecord(this.#client, name);
    }
    this.#others = this.#others.filter((one) => !adopted.includes(one));
  }

  /** Current records of other servers. */
  async foreign(): Promise<readonly StoredRecord[]> {
    const own = new Set([...this.#own.keys()].map((file) => recordName(this.#server, file)));
    return (await listRecords(this.#client)).filter(({ name }) => !own.has(name));
  }

  async save(file: string, record: ManifestRecord): Promise<void> {
    if (semanticEqual(this.#own.get(file), record)) return;
    await apply(this.#client, configMaps, formatRecord(this.#server, file, record));
    this.#own.set(file, record);
  }

  async forget(file: string): Promise<void> {
    await removeRecord(this.#client, recordName(this.#server, file));
    this.#own.delete(file);
  }
}
