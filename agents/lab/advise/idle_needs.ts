/** PURE. The volumes and workloads that need certain nodes although no drain moves a pod for them. */
import { nodeMatcher } from "../../api/kinds/pod/node_match.ts";
import type { KubeObject } from "../../api/meta.ts";
import * as rows from "../../api/resources.ts";
import { findObject } from "../fork/find_object.ts";
import { type Image, nameOf, objectsOf } from "../fork/image.ts";

interface Need {
  readonly note: string;
  /** False for a volume of a zone, which another node can attach later. */
  readonly isBlocking: boolean;
  /** As that of a pod. */
  readonly spec: KubeObject["spec"];
}

/** @returns a function for the needs that lose their last node with the last of some removals */
export function idleNeedsOf(image: Image, nodes: readonly KubeObject[]) {
  const isEphemeral = (claim: { namespace?: string; name?: string }) =>
    findObject(image.entries, rows.persistentVolumeClaims, claim)?.metadata.ownerReferences
      ?.some(({ kind }) => kind === "Pod");
  const volumes: Need[] = objectsOf(image, rows.persistentVolumes)
    .filter(({ spec }) =>
      spec.claimRef && spec.nodeAffinity?.required && !isEphemeral(spec.claimRef)
    ).map((it) => ({
      note: `no node is left for the data of PersistentVolume ${nameOf(it)}`,
      isBlocking: it.spec.local !== undefined || it.spec.hostPath !== undefined,
      spec: {
        affinity: {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: it.spec.nodeAffinity.required,
          },
        },
      },
    }));
  const workloads: Need[] = [rows.cronJobs, rows.jobs, rows.deployments, rows.statefulSets].flatMap(
    (row) =>
      objectsOf(image, row)
        .filter(({ spec }) => spec.jobTemplate || spec.suspend || spec.replicas === 0)
        .map((it) => ({
          note: `no node is left for future pods of ${row.kind} ${nameOf(it)}`,
          isBlocking: true,
          spec: (it.spec.jobTemplate ?? it).spec.template.spec,
        })),
  );
  const needs = [
    ...Map.groupBy(
      [...volumes, ...workloads],
      ({ spec }) => JSON.stringify([spec.nodeSelector, spec.affinity?.nodeAffinity]),
    ).values(),
  ].map((same) => ({
    same,
    usable: new Set(nodes.filter(nodeMatcher(same[0].spec)).map(nameOf)),
  }));
  return (removed: readonly string[]): Need[] =>
    needs.filter(({ usable }) => usable.has(removed.at(-1)!) && usable.isSubsetOf(new Set(removed)))
      .flatMap(({ same }) => same);
}
