/** Returns a workload to its previous revision, as `kubectl rollout undo` does. */
import type { ApiResource } from "./discovery.ts";
import { listPath, MANAGER, objectPath } from "./paths.ts";
import type { Session } from "./session.ts";

const REVISION = "deployment.kubernetes.io/revision";
const HASH = "pod-template-hash";

interface Template {
  readonly metadata?: { readonly labels?: Readonly<Record<string, string>> };
}

/** A ReplicaSet, or a ControllerRevision of another workload. */
export interface Revision {
  readonly metadata: {
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { readonly uid: string }[];
  };
  readonly spec?: { readonly template: Template };
  /** Number and changed fields of a ControllerRevision. */
  readonly revision?: number;
  readonly data?: object;
}

const numberOf = ({ metadata, revision }: Revision) =>
  revision ?? Number(metadata.annotations?.[REVISION] ?? 0);

/** PURE. @returns the second newest revision of an owner; undefined if there is only one */
export function previousOf(revisions: readonly Revision[], uid: string): Revision | undefined {
  return revisions
    .filter(({ metadata }) => metadata.ownerReferences?.some((owner) => owner.uid === uid))
    .sort((a, b) => numberOf(b) - numberOf(a))[1];
}

export async function rollBack(
  session: Session,
  resource: ApiResource,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): Promise<void> {
  const path = objectPath(resource, namespace, name);
  const { metadata } = await session.json(path);
  const isDeployment = resource.plural === "deployments";
  const kept = isDeployment ? "replicasets" : "controllerrevisions";
  const { items } = await session.json(listPath({ ...resource, plural: kept }, namespace));
  const previous = previousOf(items, metadata.uid);
  if (previous === undefined) throw new Error("there is no earlier revision");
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
export function templateOf({ spec }: Revision): Template {
  const { metadata, ...rest } = spec!.template;
  const { [HASH]: _, ...labels } = metadata?.labels ?? {};
  return { ...rest, metadata: { ...metadata, labels } };
}
