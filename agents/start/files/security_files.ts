/**
 * Opens the files of security flags, and reloads those that can change. A server does not start
 * with an unreadable or unsupported one, and no message repeats its contents.
 */
import { dirname } from "node:path";
import type { ApiServerConfig } from "../../apiserver/mod.ts";
import type { SecurityConfig } from "../../flags/api_server_flags.ts";
import { fileProblem } from "../../../store/base/files/text_file.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { readAdmission } from "./admission_files.ts";
import { type AuthenticationPart, readAuthentication } from "./authentication_files.ts";
import { readReloadable, type ReloadDeps } from "./reloadable_file.ts";
import { readNamed, refused } from "../../machine/named_file.ts";
import { readAuditWebhook, readAuthorizers, readTokenWebhook } from "./webhook_files.ts";

export type SecurityPart =
  & AuthenticationPart
  & Pick<
    ApiServerConfig,
    | "admission"
    | "audit"
    | "authorizers"
    | "encryption"
    | "podSecurity"
    | "tokenWebhook"
    | "webhookCredentials"
  >;

/** Errors: rejects with StartupError, which contains the flag and the file. */
export async function readSecurity(
  config: SecurityConfig,
  deps: ReloadDeps,
): Promise<SecurityPart> {
  const { admission, ...others } = await readAdmission(config);
  const { localPrograms = [], objectCheck } = config;
  return {
    ...await readAuthentication(config, deps),
    audit: await readAudit(config),
    authorizers: await readAuthorizers(config.webhooks, deps),
    tokenWebhook: await readTokenWebhook(config.webhooks),
    encryption: await readEncryption(config, deps),
    admission: {
      ...admission,
      ...localPrograms.length > 0 && { localPrograms },
      ...objectCheck && { objectCheck },
    },
    ...others,
  };
}

async function readAudit(
  { audit, webhooks }: SecurityConfig,
): Promise<ApiServerConfig["audit"]> {
  if (audit === null) return null;
  const text = await readNamed("--audit-policy-file", audit.policyFile);
  const { parseAuditPolicy } = await import("../../apiserver/audit/policy.ts");
  const read = parseAuditPolicy(text);
  if (read.kind === "malformed") {
    throw refused("--audit-policy-file", audit.policyFile, read.problems);
  }
  if (audit.log !== null && audit.log.path !== "-") await checkWritable(audit.log.path);
  const webhook = webhooks.audit === null ? null : await readAuditWebhook(webhooks.audit);
  return { policy: read.policy, log: audit.log, webhook };
}

/** Errors: rejects with StartupError if the audit log can't be opened. */
async function checkWritable(path: string): Promise<void> {
  try {
    await Deno.mkdir(dirname(path), { recursive: true, mode: 0o700 });
    (await Deno.open(path, { append: true, create: true, mode: 0o600 })).close();
  } catch (error) {
    throw new StartupError(`--audit-log-path ${path}: ${fileProblem(error as Error)}`);
  }
}

async function readEncryption(
  { encryptionFile, encryptionReload }: SecurityConfig,
  deps: ReloadDeps,
): Promise<ApiServerConfig["encryption"]> {
  if (encryptionFile === null) return null;
  const flag = "--encryption-provider-config";
  const { parseEncryption } = await import("../../apiserver/encryption/config.ts");
  const parse = (text: string) => {
    const read = parseEncryption(text);
    if (read.kind === "malformed") throw refused(flag, encryptionFile, read.problems);
    return read.rules;
  };
  const rules = await readReloadable(
    { flag, path: encryptionFile, name: "encryption" },
    parse,
    deps,
  );
  return encryptionReload ? rules : rules.initial;
}
