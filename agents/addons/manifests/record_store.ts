/** Reads and writes the records of the cluster's manifests. All functions reject with ApiError. */
import { serviceUnavailable } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import type { ManifestRecord, Records } from "./manifest_records.ts";
import { listValues, removeValue, type StoreAccess, writeValue } from "./stored_values.ts";

export async function listRecords(client: Client): Promise<Records> {
  const records = new Map<string, ManifestRecord>();
  for (const [file, { unpack }] of await listValues(client, "record")) {
    records.set(file, JSON.parse(unpack()));
  }
  return records;
}

/** @param record null deletes it */
export async function saveRecord(
  access: StoreAccess,
  path: string,
  record: ManifestRecord | null,
): Promise<void> {
  if (record === null) return await removeValue(access, "record", path);
  const content = JSON.stringify(record);
  if (await writeValue(access, { kind: "record", path, about: null, content })) return;
  throw serviceUnavailable(`another server has written the record of ${path}`);
}
