/** Parses a URL of `--listen-client-urls`. */

export type ListenAddress =
  | { readonly kind: "http" | "https"; readonly hostname: string; readonly port: number }
  | { readonly kind: "unix"; readonly path: string };

/** @returns null for an invalid URL */
export function parseListenUrl(url: string): ListenAddress | null {
  const unix = /^unixs?:\/\/(.+)$/.exec(url);
  if (unix !== null) return { kind: "unix", path: unix[1] };
  const match = /^(https?):\/\/(\[[^\]]+\]|[^:/\s]*):(\d{1,5})\/?$/i.exec(url);
  if (match === null || Number(match[3]) > 65535) return null;
  const hostname = match[2].replace(/^\[|\]$/g, "");
  return {
    kind: match[1].toLowerCase() === "https" ? "https" : "http",
    hostname: hostname === "" ? "0.0.0.0" : hostname,
    port: Number(match[3]),
  };
}
