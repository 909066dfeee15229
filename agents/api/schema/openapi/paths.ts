/**
 * Describes the paths that a table of resources serves, as OpenAPI path items.
 * Source: upstream's published OpenAPI v3 documents (names of operations, actions, parameters).
 */
import type { CustomType, Resource, Subresource, Verb } from "../../resource.ts";
import { typeInfo } from "../fields.ts";
import { customListName } from "./custom.ts";
import { type Dialect, listTypeName } from "./schemas.ts";

export type PathItem = Record<string, unknown>;

const META = "io.k8s.apimachinery.pkg.apis.meta.v1";
const PATCH_TYPES = [
  "application/apply-patch+yaml",
  "application/json-patch+json",
  "application/merge-patch+json",
  "application/strategic-merge-patch+json",
];
/** Custom resources don't support strategic merge patches. */
const CUSTOM_PATCH_TYPES = PATCH_TYPES.filter((type) => !type.includes("strategic"));
const CUSTOM_MEDIA_TYPES = ["application/json", "application/yaml"];
const MEDIA_TYPES = [...CUSTOM_MEDIA_TYPES, "application/vnd.kubernetes.protobuf"];

const WRITE_PARAMETERS = ["dryRun", "fieldManager", "fieldValidation"];
const LIST_PARAMETERS = [
  "allowWatchBookmarks",
  "continue",
  "fieldSelector",
  "labelSelector",
  "limit",
  "resourceVersion",
  "resourceVersionMatch",
  "sendInitialEvents",
  "timeoutSeconds",
  "watch",
];
const DELETE_PARAMETERS = [
  "dryRun",
  "gracePeriodSeconds",
  "ignoreStoreReadErrorWithClusterBreakingPotential",
  "orphanDependents",
  "propagationPolicy",
];
const BOOLEANS: ReadonlySet<string> = new Set([
  "allowWatchBookmarks",
  "sendInitialEvents",
  "watch",
  "orphanDependents",
  "ignoreStoreReadErrorWithClusterBreakingPotential",
  "force",
]);
const INTEGERS: ReadonlySet<string> = new Set(["limit", "timeoutSeconds", "gracePeriodSeconds"]);

type Method = "get" | "post" | "put" | "patch" | "delete";

interface OperationParts {
  readonly method: Method;
  readonly action: string;
  /** The prefix of the operation's ID. */
  readonly prefix: string;
  /** Follows the group and version in the ID. */
  readonly infix?: string;
  readonly query: readonly string[];
  readonly body: "" | "object" | "patch" | "options";
  readonly returns: "object" | "list" | "status" | "text";
}

const COLLECTION: Partial<Record<Verb, OperationParts>> = {
  list: {
    method: "get",
    action: "list",
    prefix: "list",
    query: LIST_PARAMETERS,
    body: "",
    returns: "list",
  },
  create: {
    method: "post",
    action: "post",
    prefix: "create",
    query: WRITE_PARAMETERS,
    body: "object",
    returns: "object",
  },
  deletecollection: {
    method: "delete",
    action: "deletecollection",
    prefix: "delete",
    infix: "Collection",
    query: [...LIST_PARAMETERS, ...DELETE_PARAMETERS],
    body: "options",
    returns: "status",
  },
};

const ITEM: Partial<Record<Verb, OperationParts>> = {
  get: { method: "get", action: "get", prefix: "read", query: [], body: "", returns: "object" },
  create: COLLECTION.create as OperationParts,
  update: {
    method: "put",
    action: "put",
    prefix: "replace",
    query: WRITE_PARAMETERS,
    body: "object",
    returns: "object",
  },
  patch: {
    method: "patch",
    action: "patch",
    prefix: "patch",
    query: [...WRITE_PARAMETERS, "force"],
    body: "patch",
    returns: "object",
  },
  delete: {
    method: "delete",
    action: "delete",
    prefix: "delete",
    query: DELETE_PARAMETERS,
    body: "options",
    returns: "status",
  },
};

/** Operations of streams and proxies: the response has no type. */
function connectParts({ method }: OperationParts): OperationParts {
  const infix = pascal(method);
  return {
    method,
    action: "connect",
    prefix: "connect",
    infix,
    query: [],
    body: "",
    returns: "text",
  };
}

/** Logs are returned as plain text, though they belong to a pod. */
const LOG = { get: { ...ITEM.get, returns: "text" } as OperationParts };

/** `/api/v1` or `/apis/apps/v1`. */
export function versionPath(group: string, version: string): string {
  return group === "" ? `/api/${version}` : `/apis/${group}/${version}`;
}

interface Target {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly typeName: string;
  readonly custom?: CustomType;
}

/** Full names of the types that the path items of a row refer to. */
export function referredTypes(row: Resource): string[] {
  const names = [row.typeName, ...row.subresources.map((part) => part.typeName)];
  const list = row.verbs.includes("list") ? listTypeName(row.typeName) : undefined;
  const header = row.custom === undefined ? [] : [`${META}.ObjectMeta`, `${META}.ListMeta`];
  return [...names, ...(list ? [list] : []), ...header, `${META}.DeleteOptions`, `${META}.Status`]
    .filter((name) => typeInfo(name) !== undefined);
}

/** Path items of one row: collection, object and subresources. */
export function pathsOf(row: Resource, dialect: Dialect): Record<string, PathItem> {
  const root = versionPath(row.group, row.version);
  const scoped = row.namespaced ? `${root}/namespaces/{namespace}` : root;
  const scope = row.namespaced ? "Namespaced" : "";
  const title = groupTitle(row) + pascal(row.version);
  const paths: Record<string, PathItem> = {};
  const place = (path: string, verbs: readonly Verb[], details: PlaceDetails) => {
    const item = pathItem(verbs, details, dialect);
    const inPath = [...path.matchAll(/\{(\w+)\}/g)].map((match) =>
      parameter(match[1], dialect, true)
    );
    if (Object.keys(item).length > 0) paths[path] = { ...item, ...withParameters(inPath) };
  };
  const noun = `${scope}${row.kind}`;
  const isReturned = row.rules.returnDeletedObject === true;
  const details = { target: row, title, noun, isReturned };
  place(`${scoped}/${row.plural}`, row.verbs, { ...details, table: COLLECTION });
  if (row.namespaced && row.verbs.includes("list")) {
    const everywhere = { ...details, noun: `${row.kind}ForAllNamespaces`, table: COLLECTION };
    place(`${root}/${row.plural}`, ["list"], everywhere);
  }
  const itemVerbs = row.verbs.filter((verb) => verb !== "create");
  place(`${scoped}/${row.plural}/{name}`, itemVerbs, { ...details, table: ITEM });
  for (const part of row.subresources) {
    const path = `${scoped}/${row.plural}/{name}/${part.name}`;
    place(path, part.verbs, {
      ...details,
      table: part.name === "log" ? LOG : ITEM,
      target: part,
      noun: noun + pascal(part.name),
    });
  }
  return paths;
}

/** `Core`, `RbacAuthorization`, `CephRookIo`. */
function groupTitle({ group }: Resource): string {
  const name = group === "" ? "core" : group.replace(/\.k8s\.io$/, "");
  return name.split(/[^A-Za-z0-9]+/).map(pascal).join("");
}

interface PlaceDetails {
  readonly table: Partial<Record<Verb, OperationParts>>;
  readonly target: Target | Subresource;
  /** Group and version, as IDs of operations name them. */
  readonly title: string;
  /** The operation's object, for descriptions. */
  readonly noun: string;
  /** True if a deletion returns the deleted object. */
  readonly isReturned: boolean;
}

function pascal(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

function pathItem(verbs: readonly Verb[], details: PlaceDetails, dialect: Dialect): PathItem {
  const item: PathItem = {};
  for (const verb of verbs) {
    const parts = details.table[verb];
    if (parts === undefined) continue;
    const isConnect = details.target.kind.endsWith("Options");
    const known = isConnect ? connectParts(parts) : parts;
    item[parts.method] = operation(known, details, dialect);
  }
  return item;
}

function operation(parts: OperationParts, details: PlaceDetails, dialect: Dialect): PathItem {
  const { target, title, noun } = details;
  const queries = parts.query.map((name) => parameter(name, dialect, false));
  const isCustom = target.custom !== undefined;
  const mediaTypes = parts.returns === "text"
    ? ["*/*"]
    : isCustom
    ? CUSTOM_MEDIA_TYPES
    : MEDIA_TYPES;
  const patches = isCustom ? CUSTOM_PATCH_TYPES : PATCH_TYPES;
  const consumes = parts.body === "patch" ? patches : mediaTypes;
  const body = bodySchema(parts, target, dialect);
  const isRequired = parts.body !== "options";
  const response = responseSchema(parts, details, dialect);
  const common = {
    operationId: `${parts.prefix}${title}${parts.infix ?? ""}${noun}`,
    "x-kubernetes-action": parts.action,
    "x-kubernetes-group-version-kind": {
      group: target.group,
      kind: target.kind,
      version: target.version,
    },
  };
  if (dialect.version === 2) {
    const sent = { in: "body", name: "body", required: isRequired, schema: body };
    return {
      ...common,
      consumes: parts.body === "" ? ["*/*"] : consumes,
      produces: mediaTypes,
      parameters: [...(parts.body === "" ? [] : [sent]), ...queries],
      responses: responsesOf(parts, { schema: response }),
    };
  }
  const content = (types: readonly string[], schema: unknown) =>
    Object.fromEntries(types.map((type) => [type, { schema }]));
  const requestBody = {
    content: content(consumes, body),
    ...(isRequired ? { required: true } : {}),
  };
  return {
    ...common,
    ...withParameters(queries),
    ...(parts.body === "" ? {} : { requestBody }),
    responses: responsesOf(parts, { content: content(mediaTypes, response) }),
  };
}

const DESCRIPTIONS = { "200": "OK", "201": "Created", "202": "Accepted" } as const;
type Code = keyof typeof DESCRIPTIONS;

/**
 * Success codes by action.
 * Source: registerResourceHandlers of apiserver's endpoints/installer.go.
 */
const CODES: Readonly<Record<string, readonly Code[]>> = {
  post: ["200", "201", "202"],
  put: ["200", "201"],
  patch: ["200", "201"],
  delete: ["200", "202"],
};

function responsesOf({ action }: OperationParts, response: PathItem): PathItem {
  const codes = CODES[action] ?? ["200"];
  return {
    ...Object.fromEntries(
      codes.map((code) => [code, { description: DESCRIPTIONS[code], ...response }]),
    ),
    "401": { description: "Unauthorized" },
  };
}

function bodySchema(
  { body }: OperationParts,
  target: Target | Subresource,
  dialect: Dialect,
): PathItem {
  if (body === "patch") return { type: "object" };
  const typeName = body === "options" ? `${META}.DeleteOptions` : target.typeName;
  return reference(typeName, dialect, target);
}

function responseSchema(
  { returns, action }: OperationParts,
  { target, isReturned }: PlaceDetails,
  dialect: Dialect,
): PathItem {
  const { typeName, custom } = target;
  switch (returns) {
    case "text":
      return { type: "string" };
    case "status": {
      const isObject = isReturned && action === "delete";
      return reference(isObject ? typeName : `${META}.Status`, dialect, target);
    }
    case "object":
      return reference(typeName, dialect, target);
    case "list": {
      const list = custom === undefined
        ? listTypeName(typeName) ?? typeName
        : customListName(typeName, custom);
      return reference(list, dialect, target);
    }
  }
}

function reference(typeName: string, dialect: Dialect, of: Target | Subresource): PathItem {
  const isCustom = of.custom !== undefined &&
    [of.typeName, customListName(of.typeName, of.custom)].includes(typeName);
  if (!isCustom && typeInfo(typeName) === undefined) return { type: "object" };
  return { $ref: dialect.refPrefix + typeName };
}

function parameter(name: string, dialect: Dialect, inPath: boolean): PathItem {
  const type = BOOLEANS.has(name) ? "boolean" : INTEGERS.has(name) ? "integer" : "string";
  const place = inPath ? { in: "path", name, required: true } : { in: "query", name };
  if (dialect.version === 2) return { ...place, type, uniqueItems: true };
  return { ...place, schema: { type, uniqueItems: true } };
}

/** Go omits an empty list, so a document with one would change when a client encodes it again. */
function withParameters<T>(parameters: T[]): { parameters?: T[] } {
  return parameters.length === 0 ? {} : { parameters };
}
