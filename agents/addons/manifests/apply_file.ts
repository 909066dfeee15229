/** Applies the due objects of one file, or none of them if the file has an error. */
import { findKind } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { isAdmissionFailure } from "../../client/write_at_start.ts";
import { applyObject, UnknownKind, Unusable } from "./apply_objects.ts";
import type { Entry } from "./manifest_records.ts";
import { CHART, typeOf } from "./object_reference.ts";
import type { Declared, ManifestFile } from "./plan_manifests.ts";

/** These can change the fields of a custom kind. */
const DEFINING = [CHART, "apiextensions.k8s.io/CustomResourceDefinition"];
/** The groups of Kubernetes that no definition can extend. */
const BUILT_IN_GROUP = /^[^.]*\/[^/]*$/;
/** Rejections as invalid that another object of the file can resolve. */
const CAUSED_BY_OTHERS = /already allocated/;

interface Outcome {
  readonly applied: (readonly [Declared, Entry])[];
  readonly problems: string[];
}

/** Errors: rejects only if the client fails without a response. */
export async function applyFile(
  content: ManifestFile,
  due: readonly Declared[],
  { client, warn }: { readonly client: Client; readonly warn: (message: string) => void },
): Promise<Outcome> {
  const outcome: Outcome = { applied: [], problems: [] };
  const defines = content.objects.some(({ reference }) => DEFINING.includes(typeOf(reference)));
  const placeOf = ({ line, reference: { kind, name } }: Declared) =>
    `line ${line}: ${kind || "object"} ${name}`;
  for (const one of due.length > 1 ? due : []) {
    const error = await check(one, client);
    if (error === null || !isErrorOfText(error, one, defines)) continue;
    outcome.problems.push(`${placeOf(one)}: ${error.message}`);
  }
  for (const one of outcome.problems.length === 0 ? due : []) {
    const options = { dryRun: false, warn: (text: string) => warn(`${placeOf(one)}: ${text}`) };
    await applyObject(client, one.object, options).then(({ metadata: { namespace = "", uid } }) => {
      outcome.applied.push([one, { ...one.reference, namespace, uid, checksum: one.checksum }]);
    }, (error) => outcome.problems.push(`${placeOf(one)}: ${rejectionOf(error).message}`));
  }
  return outcome;
}

/** An object whose namespace does not exist yet is checked in one that always does. */
async function check({ object }: Declared, client: Client): Promise<Error | null> {
  const attempt = (metadata: typeof object.metadata) =>
    applyObject(client, { ...object, metadata }, { dryRun: true, warn: () => {} })
      .then(() => null, rejectionOf);
  const error = await attempt(object.metadata);
  if (!(error instanceof ApiError && error.status.details?.kind === "namespaces")) return error;
  return await attempt({ ...object.metadata, namespace: "kube-public" });
}

/**
 * False if the object might wait for a kind, a namespace or a policy, which can in turn need the
 * other objects of its file.
 * @param defines whether the file can change custom kinds
 */
function isErrorOfText(error: Error, { reference }: Declared, defines: boolean): boolean {
  if (error instanceof UnknownKind) return BUILT_IN_GROUP.test(typeOf(reference));
  if (!(error instanceof ApiError)) return true;
  if (isAdmissionFailure(error)) return false;
  const [version, group = ""] = reference.apiVersion.split("/").reverse();
  if (defines && findKind(group, version, reference.kind) === undefined) return false;
  return [400, 422].includes(error.status.code!) && !CAUSED_BY_OTHERS.test(error.message);
}

function rejectionOf(error: unknown): Error {
  if (error instanceof ApiError || error instanceof Unusable) return error;
  throw error;
}
