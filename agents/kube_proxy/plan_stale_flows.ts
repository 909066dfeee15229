/**
 * PURE. Finds UDP flows that the kernel still sends to removed endpoints. The kernel selects the
 * endpoint once per flow, and a client that continues to send from the same port keeps the flow
 * alive.
 * Source: CleanStaleEntries of pkg/proxy/conntrack (v1.37).
 */
import { contains, parseAddress, parseBlock } from "../api/ip.ts";
import type { Family, Target } from "./data_plane.ts";

/** An entry of the kernel's table of connections. */
export interface Flow {
  readonly family: Family;
  /** Destination of the client's packets. */
  readonly original: Target;
  /** The endpoint that receives them and replies. */
  readonly reply: Target;
}

/** A UDP port of a Service, and its endpoints under any traffic policy. */
export interface DatagramService {
  /** Null = a node port. */
  readonly address: string | null;
  readonly port: number;
  readonly family: Family;
  readonly serving: readonly Target[];
}

/**
 * @param nodePortBlocks addresses of this node that serve node ports
 * @returns each stale flow once, however many clients have one
 */
export function planStaleFlows(
  flows: readonly Flow[],
  services: readonly DatagramService[],
  nodePortBlocks: readonly string[],
): readonly Flow[] {
  const blocks = nodePortBlocks.map(parseBlock).filter((block) => block !== null);
  const isHere = (text: string) => {
    const address = parseAddress(text);
    return address !== null && blocks.some((block) => contains(block, address));
  };
  const serving = new Map<string, ReadonlySet<string>>();
  for (const { address, family, port, serving: targets } of services) {
    serving.set(formatPlace(address ?? `node${family}`, port), new Set(targets.map(formatTarget)));
  }
  const stale = new Map<string, Flow>();
  for (const flow of flows) {
    const { original, reply, family } = flow;
    const known = serving.get(formatTarget(original)) ??
      (isHere(original.address)
        ? serving.get(formatPlace(`node${family}`, original.port))
        : undefined);
    if (known === undefined || known.has(formatTarget(reply))) continue;
    stale.set(`${formatTarget(original)} ${formatTarget(reply)}`, flow);
  }
  return [...stale.values()];
}

function formatTarget({ address, port }: Target): string {
  return formatPlace(address, port);
}

function formatPlace(place: string, port: number): string {
  return `${place} ${port}`;
}
