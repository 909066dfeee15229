/** A workload as a recording: every trace can be kept in a small file that `--trace` reads. */
import type { PodSpecRow } from "../../../../scheduler/mod.ts";
import type { Workload } from "../../workload.ts";
import type { RecordedEvent } from "../../sources/recording_format.ts";

/** The inverse of `toWorkload`. */
export function* toEvents(workload: Workload): Generator<RecordedEvent> {
  const { nodes, nodeChanges = [], pods, ...settings } = workload;
  yield { kind: "start", formatVersion: 3, atMillis: 0, workload: settings };
  for (const node of nodes) yield { kind: "node", atMillis: 0, node };
  yield { kind: "synced", atMillis: 0 };
  for (const { atMillis, name, node } of nodeChanges) {
    yield node === null ? { kind: "nodeGone", atMillis, name } : { kind: "node", atMillis, node };
  }
  const specs = new Map<PodSpecRow, number>();
  for (const [at, { name, spec, arrivalMillis, ...job }] of pods.entries()) {
    const uid = String(at);
    let id = specs.get(spec);
    if (id === undefined) {
      id = specs.size;
      specs.set(spec, id);
      yield { kind: "spec", id, spec };
    }
    yield { kind: "pod", atMillis: arrivalMillis, uid, name, spec: id, job };
    // Forks and the web UI read the times of a pod from these two events.
    const { durationMillis } = job;
    if (durationMillis === null) continue;
    yield { kind: "bound", atMillis: arrivalMillis, uid, node: "" };
    yield { kind: "end", atMillis: arrivalMillis + durationMillis, uid };
  }
}
