/** Returns a workload to an earlier revision, as `kubectl rollout undo` does. */
import { listPath, MANAGER, objectPath, type Target } from "./data/paths.ts";
import type { Session } from "./data/session.ts";

const REVISION = "deployment.kubernetes.io/revision";
const HASH = "pod-template-hash";

interface Template {
  readonly metadata?: { readonly labels?: Readonly<Record<string, string>> };
  readonly spec?: { readonly containers?: readonly { readonly image?: string }[] };
}

/** A ReplicaSet, or a ControllerRevision of another workload. */
export interface Revision {
  readonly metadata: {
    readonly annotations?: Readonly<Record<string, string>>;
    readonly creationTimestamp?: string;
    readonly ownerReferences?: readonly { readonly uid: string }[];
  };
  readonly spec?: { readonly template: Template };
  /** Number and changed fields of a ControllerRevision. */
  readonly revision?: number;
  readonly data?: { readonly spec?: { readonly template: Template } };
}

export const numberOf = ({ metadata, revision }: Revision) =>
  revision ?? Number(metadata.annotations?.[REVISION] ?? 0);

/** PURE. @returns the revisions of an owner, the newest first */
export function revisionsOf(revisions: readonly Revision[], uid: string): Revision[] {
  return revisions
    .filter(({ metadata }) => metadata.ownerReferences?.some((owner) => owner.uid === uid))
    .sort((a, b) => numberOf(b) - numberOf(a));
}

/** Errors: rejects if the workload can't be rolled back. */
export async function readRevisions(session: Session, { resource, namespace, name }: Target) {
  const { metadata, spec } = await session.json(objectPath(resource, namespace, name));
  if (spec.paused) throw new Error("the rollout is paused: resume it first");
  const kept = resource.plural === "deployments" ? "replicasets" : "controllerrevisions";
  const { items } = await session.json(listPath({ ...resource, plural: kept }, namespace));
  const revisions = revisionsOf(items, metadata.uid);
  if (revisions.length < 2) throw new Error("there is no earlier revision");
  return revisions;
}

/** @param wanted the number of a revision; "" = the previous one */
export async function rollBack(session: Session, target: Target, wanted: string): Promise<void> {
  const path = objectPath(target.resource, target.namespace, target.name);
  const isDeployment = target.resource.plural === "deployments";
  const previous = (await readRevisions(session, target)).slice(1)
    .find((revision) => wanted === "" || numberOf(revision) === Number(wanted));
  if (previous === undefined) throw new Error(`there is no earlier revision ${wanted} any more`);
  await session.request(`${path}?${MANAGER}`, {
    method: "PATCH",
    ...isDeployment
      ? {
        contentType: "application/json-patch+json",
        body: [{ op: "replace", path: "/spec/template", value: templateOf(previous) }],
      }
      : { contentType: "application/strategic-merge-patch+json", body: previous.data },
  });
}

/** PURE. Without the label that the controller adds. */
export function templateOf({ data, spec = data?.spec }: Revision): Template {
  const { metadata, ...rest } = spec!.template;
  const { [HASH]: _, ...labels } = metadata?.labels ?? {};
  return { ...rest, metadata: { ...metadata, labels } };
}

/** PURE. The path and both values of each field that differs. */
export function changedFields(from: unknown, to: unknown, path = ""): string[][] {
  if (JSON.stringify(from) === JSON.stringify(to)) return [];
  const sides = [from, to];
  if (!sides.every((side) => side === undefined || (typeof side === "object" && side !== null))) {
    return [[path, ...sides.map((side) => side === undefined ? "not set" : String(side))]];
  }
  const [a, b] = sides.map((side) => (side ?? {}) as Record<string, unknown>);
  return Object.keys({ ...a, ...b }).flatMap((key) => {
    const inner = Array.isArray(from ?? to) ? `${path}[${key}]` : `${path}${path && "."}${key}`;
    return changedFields(a[key], b[key], inner);
  });
}
