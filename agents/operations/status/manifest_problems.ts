/** PURE. Problems of the manifests directories, from their records. */
import type { StoredRecord } from "../../addons/manifests/manifest_records.ts";
import type { Problem } from "../../api/diagnose.ts";

export function manifestProblems(records: readonly StoredRecord[]): readonly Problem[] {
  const failed = records.filter(({ record }) => record.problem !== "")
    .map(({ file, record, server }) => ({
      what: `manifest ${file}${server ? ` on ${server}` : ""}: ${record.problem.split("\n")[0]}`,
      advice: "correct the file, or create what it needs",
    }));
  const applied = records.filter(({ record }) => record.checksum !== "");
  const differing = [...Map.groupBy(applied, ({ file }) => file)].flatMap(([file, copies]) => {
    const groups = [...Map.groupBy(copies, ({ record }) => record.checksum).values()]
      .map((equal) => equal.map(({ server }) => server).sort().join(", ")).sort();
    const what = `manifest ${file} differs between servers: ${groups.join(" / ")}`;
    return groups.length > 1 ? [{ what, advice: "copy its current version to all of them" }] : [];
  });
  return [...failed, ...differing];
}
