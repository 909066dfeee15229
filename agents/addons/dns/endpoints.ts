/**
 * The DNS server's HTTP endpoints: health, readiness and metrics. Source: CoreDNS's health, ready
 * and prometheus.
 */
import type { RunningDns } from "./run.ts";

/** @returns the response to a request for /health, /ready or /metrics */
export function handleHttp(
  { url }: { readonly url: string },
  dns: Pick<RunningDns, "isReady" | "metrics">,
): Response {
  switch (new URL(url).pathname) {
    case "/health":
      return new Response("OK");
    case "/ready":
      return dns.isReady() ? new Response("OK") : new Response("kubernetes", { status: 503 });
    case "/metrics": {
      const headers = { "content-type": "text/plain; version=0.0.4; charset=utf-8" };
      return new Response(dns.metrics().map((line) => `${line}\n`).join(""), { headers });
    }
    default:
      return new Response("not found: /health, /ready and /metrics are here\n", { status: 404 });
  }
}
