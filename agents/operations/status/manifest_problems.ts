/** PURE. Problems of the cluster's manifests, from their records. */
import type { Records } from "../../addons/manifests/manifest_records.ts";
import type { Problem } from "../../api/diagnose.ts";

export function manifestProblems(records: Records = new Map()): readonly Problem[] {
  return [...records].filter(([_file, { problem }]) => problem !== "").map(([file, record]) => ({
    what: `manifest ${file}: ${record.problem.split("\n")[0]}`,
    advice: "correct the file on any server, or create what it needs",
  }));
}
