/** Applies the due objects of one file, or none of them if the file has an error. */
import { findKind } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { applyObject, UnknownKind, Unusable } from "./apply_objects.ts";
import type { Entry } from "./manifest_records.ts";
import { CHART, typeOf } from "./object_reference.ts";
import type { Declared, ManifestFile } from "./plan_manifests.ts";

const DEFINITION = "apiextensions.k8s.io/CustomResourceDefinition";
/** An operator can create its definitions when it runs. */
const OPERATORS = ["apps/Deployment", "apps/DaemonSet", "apps/StatefulSet", "batch/Job"];
/** The groups of Kubernetes that no definition can extend. */
const BUILT_IN_GROUP = /^[^.]*\/[^/]*$/;
/** Rejections as invalid that another object of the file can resolve. */
const CAUSED_BY_OTHERS = /already allocated|ValidatingAdmissionPolicy/;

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
  const types = new Set(content.objects.map(({ reference }) => typeOf(reference)));
  const placeOf = ({ line, reference: { kind, name } }: Declared) =>
    `line ${line}: ${kind || "object"} ${name}`;
  for (const one of due.length > 1 ? due : []) {
    const error = await check(one, types, client);
    if (error === null || !isErrorOfText(error, one, types)) continue;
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

/** If its file might create its namespace, an object is checked in one that always exists. */
async function check(
  { object }: Declared,
  types: ReadonlySet<string>,
  client: Client,
): Promise<Error | null> {
  const attempt = (metadata: typeof object.metadata) =>
    applyObject(client, { ...object, metadata }, { dryRun: true, warn: () => {} })
      .then(() => null, rejectionOf);
  const error = await attempt(object.metadata);
  if (!lacksNamespace(error) || !(types.has("/Namespace") || types.has(CHART))) return error;
  return await attempt({ ...object.metadata, namespace: "kube-public" });
}

/**
 * False if another object of its file might resolve the error: a definition, a quota, a webhook.
 * @param types of the file's objects
 */
function isErrorOfText(error: Error, { reference }: Declared, types: ReadonlySet<string>): boolean {
  const defines = types.has(DEFINITION) || types.has(CHART);
  if (error instanceof UnknownKind) {
    const mightDefine = defines || OPERATORS.some((type) => types.has(type));
    return !mightDefine || BUILT_IN_GROUP.test(typeOf(reference));
  }
  if (!(error instanceof ApiError) || lacksNamespace(error)) return true;
  const [version, group = ""] = reference.apiVersion.split("/").reverse();
  if (defines && findKind(group, version, reference.kind) === undefined) return false;
  return [400, 422].includes(error.status.code!) && !CAUSED_BY_OTHERS.test(error.message);
}

function lacksNamespace(error: Error | null): boolean {
  return error instanceof ApiError && error.reason === "NotFound" &&
    error.status.details?.kind === "namespaces";
}

function rejectionOf(error: unknown): Error {
  if (error instanceof ApiError || error instanceof Unusable) return error;
  throw error;
}
