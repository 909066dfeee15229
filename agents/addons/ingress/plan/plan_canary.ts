/**
 * PURE. Canary Ingresses, which take a part of another one's requests: by header, by cookie, or by
 * weight.
 * Source: ingress-nginx 1.14, annotations canary and canary-*; the order is header, cookie, weight.
 */
import type { FieldMatch, Route, WeightedBackend } from "../routes.ts";

/** Rank of the routes by header. */
const BEFORE_COOKIES = 1;

export interface Canary {
  /** Of `total`. */
  readonly weight: number;
  readonly total: number;
  /** "" = none. In lower case. */
  readonly header: string;
  /** "" = `always` and `never` decide. */
  readonly headerValue: string;
  readonly cookie: string;
}

/** @returns the problem with it */
export function readCanary(
  given: ReadonlyMap<string, string>,
): Canary | { readonly problem: string } {
  const number = (name: string, usual: number) => Number(given.get(name) ?? usual);
  const weight = number("canary-weight", 0);
  const total = number("canary-weight-total", 100);
  if (!Number.isInteger(weight) || !Number.isInteger(total) || weight < 0 || total < 1) {
    return { problem: "canary-weight and canary-weight-total must be numbers" };
  }
  if (given.has("canary-by-header-pattern")) {
    return { problem: "canary-by-header-pattern is not known" };
  }
  return {
    weight: Math.min(weight, total),
    total,
    header: (given.get("canary-by-header") ?? "").toLowerCase(),
    headerValue: given.get("canary-by-header-value") ?? "",
    cookie: given.get("canary-by-cookie") ?? "",
  };
}

/**
 * Routes a canary's share of the traffic of the routes that it shadows.
 * @param routes of all other ingresses
 */
export function withCanary(
  routes: readonly Route[],
  shadows: readonly Route[],
  canary: Canary,
): readonly Route[] {
  return routes.flatMap((route) => {
    const shadow = shadows.find((one) =>
      one.host === route.host && one.path.kind === route.path.kind &&
      one.path.value === route.path.value && one.isFallback === route.isFallback
    );
    if (shadow === undefined) return [route];
    const toCanary = shadow.backends;
    const by = (match: FieldMatch, backends: readonly WeightedBackend[], rank = 0): Route => ({
      ...route,
      headers: [...route.headers, match],
      rank: (route.rank ?? 0) + rank,
      backends,
    });
    const { cookie, header, headerValue, total, weight } = canary;
    const found: Route[] = [];
    if (header !== "") {
      const is = (wanted: string): FieldMatch => ({ name: header, value: wanted });
      found.push(by(is(headerValue || "always"), toCanary, BEFORE_COOKIES));
      if (headerValue === "") found.push(by(is("never"), route.backends, BEFORE_COOKIES));
    }
    if (cookie !== "") {
      const is = (wanted: string): FieldMatch => ({ name: "cookie", cookie, value: wanted });
      found.push(by(is("always"), toCanary), by(is("never"), route.backends));
    }
    const scaled = (backends: readonly WeightedBackend[], share: number) =>
      backends.map((one) => ({ ...one, weight: one.weight * share }));
    const backends = weight === 0
      ? route.backends
      : [...scaled(route.backends, total - weight), ...scaled(toCanary, weight)];
    return [...found, { ...route, backends }];
  });
}
