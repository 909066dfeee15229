/**
 * Keeps the DNS address of a node's pods responding while its agent restarts. Before the agent
 * stops, it starts a second server in another unit. Both bind the port, and the later one receives
 * the datagrams. The next agent stops that unit.
 */
import { join, resolve } from "node:path";
import { DNS_PORT } from "../../addons/dns/forward/resolv_conf.ts";
import { runDns } from "../../addons/dns/run.ts";
import { sleep, systemClock } from "../../machine/clock.ts";
import { type Log, messageOf } from "../../machine/log.ts";
import { followResolvConf } from "../../machine/resolv_conf.ts";
import { bringUpComponent, readKubeconfig } from "../processes/component.ts";
import { DNS_STANDBY, startTransient, stopTransient, unitState } from "../transient_unit.ts";
import type { RunningCluster } from "../progress.ts";
import { KnownServers, SERVERS_FILE } from "../server/known_servers.ts";

/** The standby stays this long after the agent's start, in case the agent exits again. */
const OVERLAP_MILLIS = 60_000;
const START_SECONDS = 15;
/** Time for the responses to the queries that the agent's server has received. */
const DRAIN_MILLIS = 300;

export interface Standby {
  /** The agent's. */
  readonly dataDir: string;
  readonly address: string;
  readonly clusterDomain: string;
}

/**
 * @param standby null = the agent has no DNS server
 * @returns starts the standby, and resolves when it responds or has failed
 */
export function keepStandby(standby: Standby | null, log: Log): () => Promise<void> {
  let stopped = Promise.resolve();
  const cancel = systemClock.after(OVERLAP_MILLIS, () => stopped = stopTransient(DNS_STANDBY));
  return async () => {
    cancel();
    await stopped;
    if (standby === null) return;
    const { address, clusterDomain, dataDir } = standby;
    // The agent also stops when the machine has another address.
    if (!Deno.networkInterfaces().some((one) => one.address === address)) return;
    try {
      if (await unitState(DNS_STANDBY) !== "active") {
        const properties = ["Type=notify", "NotifyAccess=all", `TimeoutStartSec=${START_SECONDS}`];
        const args = ["dns-standby", resolve(dataDir), address, clusterDomain];
        await startTransient(DNS_STANDBY, args, properties);
      }
      await sleep(systemClock, DRAIN_MILLIS);
    } catch (error) {
      log("warn", "pods have no DNS until the agent runs again", { reason: messageOf(error) });
    }
  };
}

/** Errors: rejects with StartupError. */
export async function bringUpStandby(
  { address, clusterDomain, dataDir }: Standby,
  print: (line: string) => void,
): Promise<RunningCluster> {
  const servers = await KnownServers.read(join(dataDir, SERVERS_FILE));
  const options = await readKubeconfig(join(dataDir, "kubeconfig"));
  return await bringUpComponent({
    name: "dns",
    userAgent: "balsa-dns",
    options: { ...options, otherServers: () => servers.list() },
    probe: null,
    async start({ parts, ...context }) {
      const listen = { address, port: DNS_PORT };
      const readResolvConf = followResolvConf();
      const dns = await runDns({
        ...context,
        listen,
        isShared: true,
        clusterDomain,
        readResolvConf,
      });
      parts.push({ name: "dns", stop: () => dns.stop() });
      return `listens at ${address}`;
    },
    stop: `systemctl stop ${DNS_STANDBY}`,
  }, print);
}
