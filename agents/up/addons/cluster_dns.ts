/** The DNS server of this machine's pods: one in this process, or the one that a flag names. */
import { isLoopback, parseAddress, unmapped } from "../../api/ip.ts";
import type { Client } from "../../client/client.ts";
import type { Clock } from "../../machine/clock.ts";
import { announceServer } from "../../addons/dns/announce_server.ts";
import { runDns } from "../../addons/dns/run.ts";
import { DNS_PORT } from "../../addons/dns/forward/resolv_conf.ts";
import { followResolvConf } from "../../machine/resolv_conf.ts";
import type { DnsChoice } from "../../flags/dns_flags.ts";
import type { Log } from "../../machine/log.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { checkAddress } from "../listen_address.ts";
import type { StartingNode } from "../node/starting_node.ts";

const FLAG = "--cluster-dns";

export interface DnsContext {
  readonly clientOf: (component: string) => Client;
  readonly clock: Clock;
  readonly nodeName: string;
  /** The default address of the server. */
  readonly nodeAddress: string;
  readonly log: Log;
  readonly shareDns?: StartingNode["shareDns"];
  readonly addMetrics: (lines: () => readonly string[]) => void;
}

export interface ClusterDns {
  /** Empty = pods use this machine's name servers. */
  readonly servers: readonly string[];
  readonly detail: string;
  stop(): void;
}

/**
 * Starts the server, and adds it to the endpoints of the Service `kube-system/kube-dns`.
 * Errors: rejects with StartupError if the requested server can't be started.
 */
export async function startClusterDns(
  choice: DnsChoice,
  clusterDomain: string,
  context: DnsContext,
): Promise<ClusterDns> {
  const { clientOf, clock, log, nodeName } = context;
  const { isOwn, ...dns } = await startServer(choice, clusterDomain, context);
  const stopAnnouncing = announceServer({
    client: clientOf("kubelet"),
    clock,
    nodeName,
    address: isOwn ? dns.servers[0] : null,
    log,
  });
  const stop = () => {
    stopAnnouncing();
    dns.stop();
  };
  return { ...dns, stop };
}

async function startServer(
  choice: DnsChoice,
  clusterDomain: string,
  { addMetrics, clientOf, clock, log, nodeAddress, shareDns }: DnsContext,
): Promise<ClusterDns & { readonly isOwn: boolean }> {
  const without = (detail: string, servers: readonly string[] = []) => ({
    servers,
    detail,
    isOwn: false,
    stop: () => {},
  });
  if (choice.kind === "none") return without("pods use this machine's name servers");
  const isAsked = choice.kind === "address";
  const address = isAsked ? choice.address : nodeAddress;
  const parsed = parseAddress(address);
  if (parsed !== null && isLoopback(unmapped(parsed))) {
    const reason = isAsked
      ? `${address} is a loopback address, which is different in each pod`
      : "this machine has no address for them";
    if (isAsked) {
      throw new StartupError(`${FLAG}: ${reason}`, "choose an address that pods can reach");
    }
    return without(`pods can't resolve names of Services: ${reason}`);
  }
  const isHere = Deno.networkInterfaces().some((one) => one.address === address);
  if (isAsked && !isHere) return without(`pods use the DNS server at ${address}`, [address]);
  const listen = { address, port: DNS_PORT };
  try {
    const isShared = shareDns !== undefined;
    if (!isShared) checkAddress(listen, { address: FLAG, port: FLAG });
    const dns = await runDns({
      client: clientOf("kube-dns"),
      clock,
      listen,
      isShared,
      clusterDomain,
      readResolvConf: followResolvConf(),
      log,
    });
    await dns.ready;
    shareDns?.(address, clusterDomain);
    addMetrics(() => dns.metrics());
    const detail = `DNS server for pods at ${address}`;
    return { servers: [address], detail, isOwn: true, stop: () => dns.stop() };
  } catch (error) {
    const { message } = error as Error;
    if (!isAsked) return without(`pods can't resolve names of Services: ${message}`);
    throw new StartupError(
      `${FLAG}: ${message}`,
      "stop the program that listens there, or choose another address",
    );
  }
}
