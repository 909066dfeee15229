/** Extenders in messages and in the published configuration. */
import type { ExtenderConfig } from "./extender_config.ts";

/** An extender as the published configuration shows it: without credentials. */
export function describeExtender({ tlsConfig: _secret, ...config }: ExtenderConfig): object {
  const urlPrefix = withoutCredentials(config.urlPrefix);
  return { ...config, urlPrefix, httpTimeout: `${config.httpTimeout}ms` };
}

/** @returns the URL without a user name and password */
export function withoutCredentials(url: string): string {
  return url.replace(/^(\w+:\/\/)[^/]*@/, "$1");
}
