/**
 * Runs the kubelet's credential provider plugins, and caches their logins.
 * Source: pkg/credentialprovider/plugin (v1.36).
 */
import { join } from "node:path";
import * as z from "zod";
import { parseDuration } from "../../../api/time.ts";
import { fullName, type Login, matches, selectLogins } from "../credentials.ts";
import type { Clock } from "../../../machine/clock.ts";
import { type Log, messageOf } from "../../../machine/log.ts";
import { runProgram } from "../../../machine/program.ts";
import { refused } from "../../../machine/named_file.ts";
import { readSettings } from "./read_settings.ts";

const FLAG = "--image-credential-provider-config";
const VERSIONS = ["v1", "v1beta1", "v1alpha1"];
const TIMEOUT_SECONDS = 60;

const millis = z.string()
  .refine((text) => (parseDuration(text) ?? -1) >= 0, "must be a time such as 12h")
  .transform((text) => parseDuration(text)! / 1e6);

const PROVIDER = z.strictObject({
  name: z.string().regex(/^(?!\.\.?$)[^/ ]+$/, "must be the name of a program"),
  matchImages: z.array(z.string()).min(1),
  defaultCacheDuration: millis,
  apiVersion: z.enum(VERSIONS.map((version) => `credentialprovider.kubelet.k8s.io/${version}`)),
  args: z.array(z.string()).default([]),
  env: z.array(z.strictObject({ name: z.string(), value: z.string() })).default([]),
  tokenAttributes: z.never("service account tokens for plugins are not supported").optional(),
});

const CONFIG = z.strictObject({
  apiVersion: z.enum(VERSIONS.map((version) => `kubelet.config.k8s.io/${version}`)),
  kind: z.literal("CredentialProviderConfig"),
  providers: z.array(PROVIDER).min(1),
});

const RESPONSE = z.object({
  apiVersion: z.string(),
  kind: z.literal("CredentialProviderResponse"),
  cacheKeyType: z.enum(["Image", "Registry", "Global"]),
  cacheDuration: millis.nullish(),
  auth: z.record(
    z.string(),
    z.object({ username: z.string().default(""), password: z.string().default("") }),
  ).nullish(),
});

type Provider = z.infer<typeof PROVIDER>;
type Response = z.infer<typeof RESPONSE>;
type Logins = (image: string) => Promise<readonly Login[]>;

/**
 * @param directory of the programs
 * @returns the logins of all plugins for an image; a plugin's failure is logged
 * Errors: rejects with StartupError.
 */
export async function openProviders(
  path: string,
  directory: string,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): Promise<Logins> {
  const { providers } = await readSettings(FLAG, path, CONFIG);
  for (const { name } of providers) {
    if (await Deno.stat(join(directory, name)).catch(() => null) !== null) continue;
    throw refused(FLAG, path, [`the program ${name} is not in ${directory}`]);
  }
  const plugins = providers.map((provider) => {
    const logins = cached(provider, (image) => call(provider, directory, image), clock);
    return (image: string) =>
      logins(image).catch((error) => {
        const fields = { plugin: provider.name, image, error: messageOf(error) };
        log("warn", "failed to get credentials from a credential provider plugin", fields);
        return [];
      });
  });
  return async (image) => (await Promise.all(plugins.map((one) => one(fullName(image))))).flat();
}

function cached(
  { defaultCacheDuration, matchImages }: Provider,
  request: (image: string) => Promise<Response>,
  clock: Clock,
): Logins {
  const cache = new Map<string, { readonly auth: Response["auth"]; readonly endMillis: number }>();
  return async (image) => {
    if (!matchImages.some((pattern) => matches(pattern, image))) return [];
    for (const [key, { endMillis }] of cache) if (endMillis <= clock.nowMillis()) cache.delete(key);
    const keys = { Image: image, Registry: image.split("/")[0], Global: "" };
    let entry = Object.values(keys).map((key) => cache.get(key)).find(Boolean);
    if (entry === undefined) {
      const { auth, cacheDuration, cacheKeyType } = await request(image);
      entry = { auth, endMillis: clock.nowMillis() + (cacheDuration ?? defaultCacheDuration) };
      cache.set(keys[cacheKeyType], entry);
    }
    return selectLogins(image, entry.auth ?? {});
  };
}

async function call(provider: Provider, directory: string, image: string): Promise<Response> {
  const { apiVersion, args, env, name } = provider;
  const { code, stderr, stdout } = await runProgram(
    ["timeout", "--signal=KILL", `${TIMEOUT_SECONDS}`, join(directory, name), ...args],
    // With a final newline, as Go's encoder writes it: the shell's `read` fails without one.
    `${JSON.stringify({ apiVersion, kind: "CredentialProviderRequest", image })}\n`,
    Object.fromEntries(env.map(({ name, value }) => [name, value])),
  );
  if (code !== 0) throw new Error(`it exited with code ${code}: ${stderr}`);
  try {
    const response = RESPONSE.parse(JSON.parse(stdout));
    if (response.apiVersion === apiVersion) return response;
  } catch {
    // The parser's message can quote a password.
  }
  throw new Error(`its output is not a CredentialProviderResponse of ${apiVersion}`);
}
