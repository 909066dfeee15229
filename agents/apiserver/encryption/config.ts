/**
 * Reads the encryption file: apiserver.config.k8s.io/v1 EncryptionConfiguration. No problem repeats
 * a key. Source: apiserver's apis/apiserver/v1 and validation_encryption.go (v1.36).
 */
import { z } from "zod";
import { parseDuration } from "../../api/time.ts";
import { readConfigDocument } from "../config_document.ts";

export interface EncryptionKey {
  readonly name: string;
  readonly secret: Uint8Array;
}

export type Provider =
  | { readonly kind: "identity" }
  | { readonly kind: "aesgcm" | "aescbc" | "secretbox"; readonly keys: readonly EncryptionKey[] }
  | {
    readonly kind: "kms";
    readonly name: string;
    readonly socketPath: string;
    readonly timeoutMillis: number;
  };

export interface EncryptionRule {
  /** `secrets`, `deployments.apps`, `*.apps`, `*.` for the core group, `*.*` for all. */
  readonly resources: readonly string[];
  /** The first one writes; all read. */
  readonly providers: readonly Provider[];
}

export type ReadEncryption =
  | { readonly kind: "encryption"; readonly rules: readonly EncryptionRule[] }
  | { readonly kind: "malformed"; readonly problems: readonly string[] };

/** @param sizes valid lengths of a key in bytes */
const secretOf = (sizes: readonly number[]) =>
  z.string().transform((lines, context): Uint8Array => {
    const text = lines.replace(/[\r\n]/g, "");
    const refuse = (message: string) => {
      context.addIssue({ code: "custom", message });
      return z.NEVER;
    };
    if (!/^[A-Za-z0-9+/]*={0,2}$/.test(text) || text.length % 4 !== 0) {
      return refuse("secrets must be base64 encoded");
    }
    const bytes = Uint8Array.fromBase64(text);
    if (sizes.includes(bytes.length)) return bytes;
    const expected = sizes.join(" or ");
    return refuse(
      `secret is not of the expected length, got ${bytes.length}, expected ${expected}`,
    );
  });

const keysOf = (sizes: readonly number[]) =>
  z.strictObject({
    keys: z.array(z.strictObject({
      name: z.string().min(1, "name is a mandatory field for a key")
        .refine((name) => !name.includes(":"), "must not contain ':'"),
      secret: secretOf(sizes),
    })).min(1, "at least one keys is required"),
  });

const DEFAULT_TIMEOUT = "3s";
const NANOS_PER_MILLI = 1_000_000;

const timeout = z.string().default(DEFAULT_TIMEOUT).transform((text, context): number => {
  const nanos = parseDuration(text);
  if (nanos !== null && nanos > 0) return Math.max(1, Math.round(nanos / NANOS_PER_MILLI));
  const message = 'timeout should be a positive value, such as "3s"';
  context.addIssue({ code: "custom", message });
  return z.NEVER;
});

const endpoint = z.string().transform((text, context): string => {
  const path = /^unix:\/\/(\/[^?#]+)$/.exec(text)?.[1];
  if (path !== undefined && !path.startsWith("/@")) return path;
  const message = "must be a unix socket with its path, such as unix:///run/kms.sock";
  context.addIssue({ code: "custom", message });
  return z.NEVER;
});

/** A provider without a version is v1, as upstream. */
const KMS_V1 = "KMS v1 is not supported (Kubernetes disables it by default); " +
  "use apiVersion: v2";

const kms = z.strictObject({
  apiVersion: z.string().default("v1").refine((version) => version === "v2", { message: KMS_V1 }),
  name: z.string().min(1, "name is a mandatory field for a provider")
    .refine((name) => !name.includes(":"), "must not contain ':'"),
  cachesize: z.undefined("cachesize is not supported in v2").optional(),
  endpoint,
  timeout,
});

const AES_SIZES = [16, 24, 32];

const provider = z.strictObject({
  aesgcm: keysOf(AES_SIZES).optional(),
  aescbc: keysOf(AES_SIZES).optional(),
  secretbox: keysOf([32]).optional(),
  kms: kms.optional(),
  identity: z.strictObject({}).nullable().optional(),
}).transform((one, context): Provider => {
  const named = Object.entries(one).filter(([, value]) => value !== undefined);
  if (named.length !== 1) {
    const message = named.length === 0
      ? "provider does not contain any of the expected providers: KMS, AESGCM, AESCBC, " +
        "Secretbox, Identity"
      : "more than one provider specified in a single element, should split into different list " +
        "elements";
    context.addIssue({ code: "custom", message });
    return z.NEVER;
  }
  if (one.kms !== undefined) {
    const { name, endpoint: socketPath, timeout: timeoutMillis } = one.kms;
    return { kind: "kms", name, socketPath, timeoutMillis };
  }
  for (const kind of ["aesgcm", "aescbc", "secretbox"] as const) {
    const keys = one[kind]?.keys;
    if (keys !== undefined) return { kind, keys };
  }
  return { kind: "identity" };
});

const NO_API = ["apiserveripinfo", "serviceipallocations", "servicenodeportallocations"];

const resource = z.string().superRefine((name, context) => {
  const refuse = (message: string) => context.addIssue({ code: "custom", message });
  if (name === "*") {
    refuse("use '*.' to encrypt all the resources from core API group or *.* to encrypt all");
  }
  if (/[A-Z]/.test(name)) refuse("resource name should not contain capital letters");
  if (NO_API.includes(name)) {
    refuse("resources which do not have REST API/s cannot be encrypted");
  }
  if (name.endsWith(".events.k8s.io")) refuse("use 'events' instead in the config file");
  if (name.endsWith(".extensions")) {
    refuse("'extensions' group has been removed and cannot be used for encryption");
  }
  if (/^\*\.?$|^\*\.\*$/.test(name)) return;
  if (name.startsWith("*.") ? name.includes("*", 1) : name.includes("*")) {
    refuse("a wildcard can only select all resources of a group: *.GROUP");
  }
});

const resources = z.array(resource).min(1, "at least one resources is required")
  .superRefine((names, context) => {
    const refuse = (message: string) => context.addIssue({ code: "custom", message });
    if (new Set(names).size < names.length) {
      refuse("the same resource cannot be specified multiple times");
    }
    const isMasked = names.length > 1 && (names.includes("*.*") ||
      names.some((name) => !name.startsWith("*.") && names.includes(starOf(name))));
    if (isMasked) refuse("using overlapping resources in the same resource list is not allowed");
  });

/** `deployments.apps` -> `*.apps`, `secrets` -> `*.` */
function starOf(name: string): string {
  const dot = name.indexOf(".");
  return dot < 0 ? "*." : `*${name.slice(dot)}`;
}

const rules = z.array(z.strictObject({
  resources,
  providers: z.array(provider).min(1, "at least one providers is required"),
})).min(1, "at least one resources is required").superRefine((all, context) => {
  const refuse = (path: (string | number)[], message: string) =>
    context.addIssue({ code: "custom", path, message });
  const plugins = new Set<string>();
  const before = new Set<string>();
  for (const [i, { resources, providers }] of all.entries()) {
    for (const [j, one] of providers.entries()) {
      if (one.kind !== "kms") continue;
      if (plugins.has(one.name)) {
        refuse([i, "providers", j, "kms", "name"], "duplicate KMS provider name, must be unique");
      }
      plugins.add(one.name);
    }
    for (const [j, name] of resources.entries()) {
      const star = [starOf(name), "*.*"].find((one) => before.has(one));
      if (star !== undefined) {
        refuse([i, "resources", j], `is masked by the earlier rule '${star}'`);
      }
    }
    for (const name of resources) before.add(name);
  }
});

/** The second is an old name from upstream's documentation, which upstream still accepts. */
const VERSIONS = ["apiserver.config.k8s.io/v1", "v1"] as const;
const KINDS = ["EncryptionConfiguration", "EncryptionConfig"] as const;

const CONFIGURATION = z.strictObject({
  apiVersion: z.enum(VERSIONS),
  kind: z.enum(KINDS),
  resources: rules,
}).refine(
  ({ apiVersion, kind }) => VERSIONS.indexOf(apiVersion) === KINDS.indexOf(kind),
  `apiVersion must be ${VERSIONS[0]} and kind ${KINDS[0]}`,
);

/** @param text contents of the file */
export function parseEncryption(text: string): ReadEncryption {
  const read = readConfigDocument(text, CONFIGURATION);
  return read.kind === "malformed" ? read : { kind: "encryption", rules: read.value.resources };
}
