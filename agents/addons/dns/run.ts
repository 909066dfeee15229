/**
 * The cluster's DNS server, with its health and its metrics; it reads the cluster and never writes
 * to it.
 */
import type { ConfigMap } from "../../api/types.ts";
import { configMaps } from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import type { Clock } from "../../machine/clock.ts";
import { Informer } from "../../client/informer.ts";
import { InformerSet, resourceName } from "../../client/informer_set.ts";
import type { Log } from "../../machine/log.ts";
import { SyncLoop } from "../../runtime/sync_loop.ts";
import { followCluster } from "./cluster_names.ts";
import { type CustomConfig, NO_CUSTOM, planCustom } from "./custom/plan_custom.ts";
import { exchange } from "./forward/exchange.ts";
import { Forwarder } from "./forward/forwarder.ts";
import { nameServers, type ServerAddress } from "./forward/resolv_conf.ts";
import { listenDns } from "./listen.ts";
import { DnsMetrics } from "./metrics.ts";
import { Resolver } from "./resolver.ts";

export interface DnsOptions {
  readonly client: Client;
  readonly clock: Clock;
  /** Address to listen on; port 0 = any free port. */
  readonly listen: ServerAddress;
  /** True if another server can have the port too. It is then bound once all names are known. */
  readonly isShared?: boolean;
  /** `cluster.local` */
  readonly clusterDomain: string;
  /** Reads the machine's resolv.conf. */
  readonly readResolvConf: () => Promise<string>;
  readonly log: Log;
}

export interface RunningDns {
  readonly port: number;
  /** Resolves once all names of the cluster are known. */
  readonly ready: Promise<void>;
  readonly isReady: () => boolean;
  /** @returns lines of /metrics */
  metrics(): readonly string[];
  stop(): void;
}

const TTL_SECONDS = 5;
/** DHCP clients and VPNs rewrite the file. */
const READ_AGAIN_MILLIS = 30_000;
const CUSTOM = { namespace: "kube-system", name: "coredns-custom" };

/** Errors: rejects if it can't bind the port. */
export async function runDns(options: DnsOptions): Promise<RunningDns> {
  const { client, clock, clusterDomain, isShared = false, listen, log } = options;
  const onFailure = (what: string, { message }: Error) =>
    log("warn", `dns: failed to watch ${what}`, { reason: message });
  const informers = new InformerSet({
    client,
    clock,
    onFailure: (resource, error) => onFailure(resourceName(resource), error),
  });
  const names = followCluster(informers);
  const forwarder = new Forwarder(exchange, clock);
  const metrics = new DnsMetrics();
  let isSynced = false;
  let custom = NO_CUSTOM;
  const servers = await followServers(options, () => forwarder.clear());
  const resolver = new Resolver({
    zone: { domain: clusterDomain, servers: [listen.address], ttlSeconds: TTL_SECONDS },
    names,
    isSynced: () => isSynced,
    custom: () => custom,
    machineServers: servers.current,
    forwarder,
  });
  const configured = followCustom(options, (changed) => {
    custom = changed;
    forwarder.clear();
  });
  informers.start();
  const ready = Promise.all([informers.whenSynced(), configured.whenSynced()]).then(() => {
    isSynced = true;
  });
  const stop = () => {
    informers.stop();
    configured.stop();
    servers.stop();
  };
  if (isShared) await ready;
  const listening = await listenDns({ ...listen, isShared }, { resolver, metrics }).catch(
    (error) => {
      stop();
      throw error;
    },
  );
  return {
    port: listening.port,
    ready,
    isReady: () => isSynced,
    metrics: () => metrics.lines(forwarder),
    stop() {
      listening.close();
      stop();
    },
  };
}

/** The machine's name servers, as its file has them now. */
async function followServers(
  { clock, listen, log, readResolvConf }: DnsOptions,
  changed: () => void,
): Promise<{ readonly current: () => readonly ServerAddress[]; stop(): void }> {
  let text = "";
  let servers: readonly ServerAddress[] = [];
  const loop = new SyncLoop({
    component: "dns",
    clock,
    async sync() {
      const found = await readResolvConf();
      if (found === text) return;
      text = found;
      servers = nameServers(text, listen);
      changed();
    },
    warn: (reason) =>
      log("warn", "dns: can't read the machine's name servers; the previous ones stay in use", {
        reason,
      }),
    retryMillis: READ_AGAIN_MILLIS,
    checkMillis: READ_AGAIN_MILLIS,
  });
  loop.changed();
  await loop.whenSynced();
  return { current: () => servers, stop: () => void loop.stop() };
}

/** Reports the configuration in `coredns-custom` at each change. */
function followCustom(
  { client, clock, log }: DnsOptions,
  changed: (config: CustomConfig) => void,
): Informer<ConfigMap> {
  const informer = new Informer<ConfigMap>({
    client,
    clock,
    resource: configMaps,
    namespace: CUSTOM.namespace,
    fieldSelector: `metadata.name=${CUSTOM.name}`,
    onFailure: ({ message }) =>
      log("warn", `dns: can't follow ConfigMap ${CUSTOM.name}`, { reason: message }),
  });
  informer.addHandler(() => {
    const config = planCustom(informer.lister.get(CUSTOM)?.data ?? {});
    for (const problem of config.problems) {
      log("warn", `dns: ConfigMap ${CUSTOM.namespace}/${CUSTOM.name}: ${problem}; not applied`);
    }
    changed(config);
  });
  informer.start();
  return informer;
}
