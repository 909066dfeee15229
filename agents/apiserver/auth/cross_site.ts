/** PURE. Requests that a page of another site makes a browser send. */

type Header = (name: string) => string | undefined;

const SAFE_SITES: ReadonlySet<string> = new Set(["same-origin", "none"]);

/**
 * True for a request that another site's page sends with the browser's client certificate, the only
 * credential that browsers add by themselves. A link that the user follows is allowed, as it only
 * reads.
 */
export function isForged(method: string, header: Header): boolean {
  if (header("authorization") !== undefined) return false;
  const origin = header("origin");
  // Browsers send WebSocket handshakes of every site, and describe them by this header only.
  if (header("upgrade") !== undefined && origin !== undefined) {
    return isBrowser(header) && URL.parse(origin)?.host !== header("host");
  }
  const site = header("sec-fetch-site");
  if (site === undefined || SAFE_SITES.has(site)) return false;
  const isLink = header("sec-fetch-mode") === "navigate" && method === "GET";
  return !isLink;
}

/**
 * WebSocket libraries send an arbitrary origin, such as `http://localhost` in Kubernetes' own tests.
 * A page can't remove any of these headers from a handshake.
 */
function isBrowser(header: Header): boolean {
  return header("user-agent")?.startsWith("Mozilla/") === true ||
    header("accept-language") !== undefined || header("sec-fetch-site") !== undefined;
}
