/**
 * PURE. The nftables elements for a frontend that IPVS serves: access, rejection and masquerading.
 * IPVS selects the endpoints.
 */
import type { Frontend } from "../data_plane.ts";
import type { Container } from "../nftables/base_table.ts";
import {
  type Element,
  elementKey,
  type Rendered,
  renderFrontend,
} from "../nftables/render_frontend.ts";

/** False with source ranges: a virtual server would admit all clients while the table is missing. */
export function isVirtual({ sources }: Frontend): boolean {
  return sources.length === 0;
}

export function renderVirtual(frontend: Frontend): Rendered {
  if (!isVirtual(frontend)) return renderFrontend(frontend);
  const { address, masquerade } = frontend;
  const isPort = address === null;
  const key = elementKey(frontend);
  const elements: Element[] = [];
  const add = (container: Container, value = "") => elements.push({ container, key, value });
  add(isPort ? "virtual-ports" : "virtual");
  if (masquerade) add(isPort ? "hidden-ports" : "hidden");
  const verdict = verdictFor(frontend);
  if (verdict !== "return") add(isPort ? "blocked-ports" : "blocked", verdict);
  const inside = renderInside(frontend);
  return { ...inside, elements: [...elements, ...inside.elements] };
}

const NOTHING: Rendered = { elements: [], chains: [], recentClients: [] };

/** If IPVS serves only external clients, nftables serves all others. */
function renderInside(frontend: Frontend): Rendered {
  if (frontend.outsideTargets === null || frontend.targets.length === 0) return NOTHING;
  return renderFrontend({ ...frontend, outsideTargets: null, masquerade: false });
}

/** Verdict for a new connection before IPVS processes it. */
function verdictFor({ targets, outsideTargets, whenEmpty }: Frontend): string {
  if (targets.length === 0) return whenEmpty === "drop" ? "drop" : "goto refuse";
  return outsideTargets?.length === 0 ? "goto insiders" : "return";
}
