/** PURE. Notes in the records why objects stay, and which charts have run next to each other. */
import {
  type ChartFacts,
  fileNeeding,
  type Files,
  filesNaming,
  identityOf,
  type ManifestRecord,
  type ObjectReference,
  PRUNE_MILLIS,
  type Records,
} from "./plan_manifests.ts";

/**
 * @param files the whole directory
 * @returns the records that have changed, by file
 */
export function annotatedRecords(files: Files, records: Records, nowMillis: number): Records {
  // A chart that is renamed in two files can be in both for a moment.
  const peersUntilMillis = Math.max(
    ...[...records.values()].flatMap(({ objects }) => objects)
      .flatMap(({ chart }) => chart ?? [])
      .filter(({ namedMillis = nowMillis }) => nowMillis - namedMillis >= PRUNE_MILLIS)
      .map(arrivalOf),
  );
  const changed = new Map<string, ManifestRecord>();
  for (const [file, record] of records) {
    const content = files.get(file);
    const isApplied = content?.checksum === record.checksum;
    const annotate = (one: ObjectReference, isNamed: boolean) =>
      isNamed
        ? withReason(
          withPeers(namedSince(one, one.chart?.namedMillis ?? nowMillis), peersUntilMillis),
          undefined,
        )
        : withReason(namedSince(one, undefined), reasonOf(one, file, record, files));
    const objects = record.objects.map((one) =>
      annotate(one, isApplied || content?.named.has(identityOf(one)) === true)
    );
    const dropped = record.dropped.map((one) => annotate(one, false));
    const isSame = objects.every((one, at) => one === record.objects[at]) &&
      dropped.every((one, at) => one === record.dropped[at]);
    if (!isSame) changed.set(file, { ...record, objects, dropped });
  }
  return changed;
}

/** When this server got a chart. Servers can get the same files in different orders. */
export function arrivalOf({ createdMillis, namedMillis = 0 }: Omit<ChartFacts, "release">): number {
  return Math.max(createdMillis, namedMillis);
}

/** @returns undefined if another file names the object, or the files allow its deletion */
function reasonOf(
  reference: ObjectReference,
  file: string,
  { problem }: ManifestRecord,
  files: Files,
): string | undefined {
  if (filesNaming(reference, files).length > 0) return undefined;
  if (!files.has(file)) return `its file ${file} was deleted`;
  if (problem !== "") return `its file ${file} has errors`;
  const other = fileNeeding(reference, files);
  if (other === undefined) return undefined;
  return files.get(other)!.problem === ""
    ? `${other} has objects in it`
    : `${other} has errors, and might need it`;
}

function withReason(reference: ObjectReference, kept: string | undefined): ObjectReference {
  return reference.kept === kept ? reference : { ...reference, kept };
}

function namedSince(reference: ObjectReference, namedMillis: number | undefined): ObjectReference {
  const { chart } = reference;
  if (chart === undefined || chart.namedMillis === namedMillis) return reference;
  return { ...reference, chart: { ...chart, namedMillis } };
}

function withPeers(reference: ObjectReference, peersUntilMillis: number): ObjectReference {
  const { chart } = reference;
  if (chart === undefined || peersUntilMillis <= (chart.peersUntilMillis ?? chart.createdMillis)) {
    return reference;
  }
  return { ...reference, chart: { ...chart, peersUntilMillis } };
}
