/** A recorded history as a workload: the same nodes and pods at the same times, free to be placed. */
import type { NodeRow, PodSpecRow } from "../../../../scheduler/mod.ts";
import type { NodeChange, SimulatedPod, Workload } from "../workload.ts";
import type { RecordedEvent } from "./format.ts";

interface Life {
  readonly name: string;
  readonly spec: PodSpecRow;
  readonly arrivalMillis: number;
  boundMillis: number | null;
  endMillis: number | null;
}

/** @param speed 2 = all intervals are halved, also the run times of pods */
export function toWorkload(events: readonly RecordedEvent[], speed = 1): Workload {
  const specs = new Map<number, PodSpecRow>();
  const lives = new Map<string, Life>();
  const nodes = new Map<string, NodeRow>();
  const nodeChanges: NodeChange[] = [];
  const synced = events.find((event) => event.kind === "synced");
  const startMillis = synced?.atMillis ?? Infinity;
  const since = (millis: number) => Math.max(0, millis - startMillis) / speed;
  let isSynced = false;
  for (const event of events) {
    switch (event.kind) {
      case "start":
        break;
      case "synced":
        isSynced = true;
        break;
      case "spec":
        specs.set(event.id, event.spec);
        break;
      case "node": {
        const { node } = event;
        if (isSynced) nodeChanges.push({ atMillis: since(event.atMillis), name: node.name, node });
        else nodes.set(node.name, node);
        break;
      }
      case "nodeGone":
        if (!isSynced) nodes.delete(event.name);
        else nodeChanges.push({ atMillis: since(event.atMillis), name: event.name, node: null });
        break;
      case "pod":
        lives.set(event.uid, {
          name: event.name,
          spec: specs.get(event.spec)!,
          arrivalMillis: since(event.atMillis),
          boundMillis: null,
          endMillis: null,
        });
        break;
      case "bound":
        lives.get(event.uid)!.boundMillis = since(event.atMillis);
        break;
      case "end":
        lives.get(event.uid)!.endMillis = since(event.atMillis);
        break;
    }
  }
  return { nodes: [...nodes.values()], nodeChanges, pods: [...lives.values()].map(podOf) };
}

/** A pod that ended before it was bound never ran. */
function podOf({ name, spec, arrivalMillis, boundMillis, endMillis }: Life): SimulatedPod {
  const durationMillis = endMillis === null ? null : endMillis - (boundMillis ?? endMillis);
  return { name, spec, arrivalMillis, durationMillis };
}
