/** Reads the origin of forks from a snapshot, manifests or a recording. */
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import * as rows from "../../api/resources.ts";
import { checkAs } from "../../api/schema/strict.ts";
import { objectsIn } from "../../api/text/manifest_objects.ts";
import { parseMillis } from "../../api/time.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { resourceOf } from "../simulation/controllers/timeline.ts";
import { named, readRecording } from "../simulation/load_workload.ts";
import { readManifestFiles } from "../simulation/read_cluster.ts";
import { readSnapshotObjects } from "../simulation/saved_cluster.ts";
import type { Origin } from "./image.ts";
import { COPIED, customResourceOf, toOrigin } from "./import_objects.ts";
import { fromRecording } from "./recorded_objects.ts";

export type FileSource =
  | { readonly kind: "snapshot"; readonly file: string }
  | { readonly kind: "recording"; readonly file: string }
  | { readonly kind: "manifests"; readonly files: readonly string[] };

/** The time of files that contain none: a Monday, as in other simulations. */
const DEFAULT_MILLIS = Date.UTC(2026, 0, 5);

/** Errors: rejects with StartupError, TextFileError, ApiError. */
export async function readFiles(source: FileSource): Promise<Origin> {
  switch (source.kind) {
    case "snapshot": {
      const { objects, skipped: [unread] } = readSnapshotObjects(source.file);
      if (unread !== undefined) throw new StartupError(`${unread.file}: ${unread.reason}`);
      return originOf(objects, source.file);
    }
    case "manifests": {
      const files = await readManifestFiles(source.files);
      const read = () => files.flatMap(({ name, text }) => [...objectsIn(name, text)]);
      const found = await named("--manifests", read);
      return originOf(found.map(({ object }) => object), source.files.join(", "));
    }
    case "recording":
      return toOrigin(fromRecording((await readRecording(source.file)).events, source.file));
  }
}

/**
 * The origin for the objects of a saved cluster. Its time is the latest one in them.
 * Errors: throws StartupError, ApiError.
 */
export function originOf(all: readonly KubeObject[], source: string): Origin {
  const custom = all.filter(({ kind }) => kind === rows.customResourceDefinitions.kind)
    .flatMap((definition) => customResourceOf(definition) ?? []);
  const objects = new Map<Resource, KubeObject[]>();
  let latest = "";
  for (const given of all) {
    const served = resourceOf(given) ??
      custom.find(({ group, kind }) => kind === given.kind && given.apiVersion?.startsWith(group));
    const { storedAs: as } = served ?? {};
    const resource = as === undefined ? served : rows.findResource(as.group, as.version, as.plural);
    if (resource === undefined || !(COPIED.includes(resource) || custom.includes(resource))) {
      continue;
    }
    const checked = resource.isPlaceholder ? null : checkAs(served!, given);
    if (checked?.kind === "error") {
      throw new StartupError(
        `${source}: ${given.kind} ${given.metadata?.name}: ${checked.message}`,
      );
    }
    if (typeof given.metadata?.name !== "string") {
      throw new StartupError(`${source}: a ${given.kind} has no metadata.name`);
    }
    if (!objects.has(resource)) objects.set(resource, []);
    objects.get(resource)!.push(as?.toStored(given) ?? given);
    for (const time of timesOf(given)) if (time > latest) latest = time;
  }
  if (!objects.has(rows.nodes)) {
    const hint = "save a cluster with kubectl get nodes,all,pdb,pvc,pv -A -o yaml";
    throw new StartupError(`${source}: there is no Node`, hint);
  }
  return toOrigin({ source, objects, nowMillis: parseMillis(latest) || DEFAULT_MILLIS });
}

function timesOf({ metadata, status }: KubeObject): string[] {
  const conditions: KubeObject[] = Array.isArray(status?.conditions) ? status.conditions : [];
  const times = conditions.flatMap((it) => [it?.lastHeartbeatTime, it?.lastTransitionTime]);
  return [metadata.creationTimestamp, ...times].filter((time) => typeof time === "string");
}
