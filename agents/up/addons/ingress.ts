/**
 * The ingress proxy of a machine that runs pods, and its IngressClass. A port in use does not stop
 * `up`, and an existing class is not changed.
 */
import { parseBlock } from "../../api/ip.ts";
import { ingressClasses } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { IngressClass } from "../../api/types.ts";
import type { Client } from "../../client/client.ts";
import type { IngressSettings } from "../../flags/ingress_flags.ts";
import { CLASS_NAME, CONTROLLER, DEFAULT_CLASS } from "../../addons/ingress/plan/plan_table.ts";
import { type IngressOptions, runIngress, type RunningIngress } from "../../addons/ingress/run.ts";
import { machineAddress } from "../../kubelet/node.ts";
import type { NodeContext } from "../component.ts";
import { servingPair } from "../serving_pair.ts";

/** Problems are only printed: pods run without ingresses, too. */
export async function startIngress(
  settings: IngressSettings,
  { addMetrics, client, clock, log, print, published }: Omit<NodeContext, "nodeName"> & {
    readonly print: (line: string) => void;
    readonly addMetrics: (lines: () => readonly string[]) => void;
    /** For several machines: their addresses, and whether this one writes the statuses. */
    readonly published?: {
      readonly addresses: readonly string[];
      readonly isLeading: () => boolean;
    };
  },
): Promise<RunningIngress> {
  await provideIngressClass(client, print);
  const ingress = await runIngress({
    client,
    clock,
    log,
    listenAddress: everyAddress(),
    ...await proxyOptions(settings),
    publishedAddresses: published?.addresses ?? [machineAddress()],
    isLeading: published?.isLeading ?? (() => true),
  });
  await ingress.ready;
  addMetrics(() => ingress.metrics());
  print(describeIngress(ingress));
  return ingress;
}

export async function proxyOptions(
  { httpPort, httpsPort, idleTimeout, trustedProxies }: IngressSettings,
): Promise<
  Pick<IngressOptions, "fallback" | "httpPort" | "httpsPort" | "idleMillis" | "trusted">
> {
  return {
    httpPort,
    httpsPort,
    idleMillis: idleTimeout * 1000,
    // For host names without a certificate of their own; each process has a new key.
    fallback: await servingPair({ tlsCertFile: null, tlsPrivateKeyFile: null }, [
      "ingress.invalid",
    ]),
    trusted: trustedProxies.flatMap((range) => parseBlock(range) ?? []),
  };
}

export function describeIngress({ httpPort, httpsPort, problems }: RunningIngress): string {
  const ports = [httpPort, httpsPort].filter((port) => port !== null);
  const taken = problems.map(({ message }) => message).join(", ");
  if (ports.length === 0) return `ingresses are not served: ${taken}`;
  const served = `ingresses are served on port${ports.length > 1 ? "s" : ""} ${
    ports.join(" and ")
  }`;
  return problems.length === 0 ? served : `${served} only: ${taken}`;
}

/** The wildcard address, for both families if the machine has them. */
export function everyAddress(): string {
  return Deno.networkInterfaces().some(({ family }) => family === "IPv6") ? "::" : "0.0.0.0";
}

/** Creates the IngressClass, as the default unless there is another one; prints a failure. */
export async function provideIngressClass(
  client: Client,
  print: (line: string) => void,
): Promise<void> {
  try {
    const { items } = await client.list<IngressClass>(ingressClasses);
    if (items.some(({ metadata }) => metadata.name === CLASS_NAME)) return;
    const isDefault = items.every(({ metadata }) =>
      metadata.annotations?.[DEFAULT_CLASS] !== "true"
    );
    await client.create(ingressClasses, {
      apiVersion: "networking.k8s.io/v1",
      kind: "IngressClass",
      metadata: { name: CLASS_NAME, annotations: { [DEFAULT_CLASS]: String(isDefault) } },
      spec: { controller: CONTROLLER },
    });
  } catch (error) {
    // Another machine has created it in the meantime.
    if (error instanceof ApiError && error.reason === "AlreadyExists") return;
    print(`failed to create IngressClass ${CLASS_NAME}: ${(error as Error).message}`);
  }
}
