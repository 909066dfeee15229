/** The results of a comparison in a directory, one file for each seed, so that a run can continue. */
import { join } from "node:path";
import type { KubeObject } from "../../../agents/api/meta.ts";
import { findResource } from "../../../agents/api/resources.ts";
import type { Comparison } from "./compare_advice.ts";

export interface SeedRecord {
  readonly seed: number;
  /** False = some of its questions have no result yet. */
  readonly isFinished: boolean;
  readonly comparisons: readonly Comparison[];
}

export function writeRecord(directory: string, record: SeedRecord): void {
  const text = JSON.stringify(
    record,
    (_, value) =>
      value instanceof Map
        ? [...value].map(([it, all]) => [it.group, it.version, it.plural, all])
        : value,
  );
  const file = join(directory, `${record.seed}.json`);
  Deno.writeTextFileSync(`${file}.new`, text);
  Deno.renameSync(`${file}.new`, file);
}

export function parseRecord(text: string): SeedRecord {
  const record = JSON.parse(text);
  for (const { scenario } of record.comparisons) {
    const lists: [string, string, string, KubeObject[]][] = scenario.objects;
    scenario.objects = new Map(
      lists.map(([group, version, plural, all]) => [findResource(group, version, plural), all]),
    );
  }
  return record;
}

export function readRecords(directory: string): Map<number, SeedRecord> {
  const files = [...Deno.readDirSync(directory)].filter(({ name }) => /^\d+\.json$/.test(name));
  const records = files.map(({ name }) =>
    parseRecord(Deno.readTextFileSync(join(directory, name)))
  );
  return new Map(records.sort((a, b) => a.seed - b.seed).map((it) => [it.seed, it]));
}
