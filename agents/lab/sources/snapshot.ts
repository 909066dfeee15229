/** Reads the objects of an etcd snapshot. */
import type { KubeObject } from "../../api/meta.ts";
import { decodeObject, hasMagic } from "../../api/schema/protobuf.ts";
import { fileProblem } from "../../machine/text_file.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { readLatestValues, type SnapshotValue } from "../../../store/mod.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import type { SkippedRow } from "../simulation/workload.ts";

/** Frequent objects that are irrelevant to scheduling. */
const LEFT_OUT = /\/(events|leases|secrets|configmaps|endpointslices|managedfields)\//;
/** The simulation needs these objects; unreadable objects of other kinds are ignored. */
const NEEDED = /\/(pods|minions)\//;
/** Prefix of values that the API server encrypted. */
const SEALED = /^k8s:enc:/;

/**
 * The objects of an etcd snapshot, without Secrets.
 * Errors: throws StartupError.
 */
export function readSnapshotObjects(path: string): {
  readonly revision: number;
  readonly objects: readonly KubeObject[];
  readonly skipped: readonly SkippedRow[];
} {
  const skipped: SkippedRow[] = [];
  const { revision, values } = readValues(path);
  const objects = values.flatMap((stored) => {
    const read = readObject(stored);
    if (!("reason" in read)) return [read.object];
    const { key, revision: line } = stored;
    if (NEEDED.test(key)) skipped.push({ file: `${path}: ${key}`, line, reason: read.reason });
    return [];
  });
  return { revision, objects, skipped };
}

function readValues(path: string): ReturnType<typeof readLatestValues> {
  try {
    return readLatestValues(path, (key) => !LEFT_OUT.test(key));
  } catch (error) {
    const reason = fileProblem(error as Error);
    throw new StartupError(
      `--snapshot ${path}: ${reason}`,
      "create one with etcdctl snapshot save, or from a snapshot of Balsa with balsa snapshot extract",
    );
  }
}

function readObject(
  { value, revision }: SnapshotValue,
): { readonly object: KubeObject } | { readonly reason: string } {
  const decoded = hasMagic(value) ? decodeObject(value) : parseJson(value);
  if (decoded.kind === "malformed") return { reason: decoded.message };
  const object = decoded.value as unknown as KubeObject;
  const metadata = { ...object.metadata, resourceVersion: String(revision) };
  return { object: { ...object, metadata } };
}

function parseJson(
  value: Uint8Array,
): { readonly kind: "ok"; readonly value: unknown } | {
  readonly kind: "malformed";
  readonly message: string;
} {
  const text = new TextDecoder().decode(value);
  if (SEALED.test(text)) return { kind: "malformed", message: "the object is encrypted" };
  try {
    const object = parseExactJson(text);
    if (typeof object?.kind === "string" && typeof object.metadata === "object") {
      return { kind: "ok", value: object };
    }
  } catch {
    // Reported below.
  }
  return { kind: "malformed", message: "this is not a Kubernetes object" };
}
