/**
 * The ingress proxy: watches the cluster, plans the routing table, serves its ports, and writes
 * statuses and Events. Connections survive changes of routes, endpoints and certificates.
 */
import type { Block } from "../../api/ip.ts";
import type { Client } from "../../client/client.ts";
import { type Clock, within } from "../../machine/clock.ts";
import { InformerSet, resourceName } from "../../client/informer_set.ts";
import type { Log } from "../../machine/log.ts";
import { Certificates, type PemPair } from "./certificates.ts";
import { followEndpoints } from "./follow_endpoints.ts";
import { followRoutes } from "./follow_routes.ts";
import { Backends } from "./http/backends.ts";
import {
  DEFAULT_IDLE_MILLIS,
  listenPlain,
  listenTls,
  type OpenPort,
  portProblem,
  type TlsOptions,
} from "./listen.ts";
import { IngressMetrics } from "./metrics.ts";
import type { PlannedTable } from "./plan/plan_table.ts";
import { Proxy } from "./proxy.ts";
import { Reports } from "./reports.ts";
import { NO_ROUTES } from "./routes.ts";
import { StreamPorts } from "./streams/stream_ports.ts";

/** The conversion webhook of a kind of Gateway API might run only after the start. */
const GATEWAY_WAIT_MILLIS = 5_000;

export interface IngressOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly log: Log;
  /** IP address to listen on; `::` = all of both families. */
  readonly listenAddress: string;
  /** 0 = any free one. */
  readonly httpPort: number;
  readonly httpsPort: number;
  /** Longest time for which clients can keep an idle connection; default 75 s. */
  readonly idleMillis?: number;
  /** Shown for names without a certificate. */
  readonly fallback: PemPair;
  /** Addresses or names of the proxy in statuses. */
  readonly publishedAddresses: readonly string[];
  /** Proxies before this one, whose `X-Forwarded-For` and `-Proto` are taken. */
  readonly trusted: readonly Block[];
  /** True if this instance writes statuses and Events. */
  readonly isLeading: () => boolean;
}

export interface RunningIngress {
  /** Null if the port can't be used; `problems` has the reason. */
  readonly httpPort: number | null;
  readonly httpsPort: number | null;
  readonly problems: readonly Error[];
  /** Resolves once the routes of the cluster are in use. */
  readonly ready: Promise<void>;
  readonly isReady: () => boolean;
  /** Writes all statuses and Events again, for an instance that has become leader. */
  report(): void;
  /** @returns lines of /metrics */
  metrics(): readonly string[];
  /** Waits for running requests to end. */
  stop(): Promise<void>;
}

const CLOSE_GRACE_MILLIS = 5_000;
/** One backend that is down would fill the log. */
const LOG_AGAIN_MILLIS = 10_000;

export async function runIngress(options: IngressOptions): Promise<RunningIngress> {
  const { client, clock, log } = options;
  const informers = new InformerSet({
    client,
    clock,
    onFailure: (resource, { message }) =>
      log("warn", `ingress: can't follow ${resourceName(resource)}`, { reason: message }),
  });
  const parts = makeParts(options, informers, () => following.planSoon());
  const { backends, certificates, metrics, proxy, streamCertificates, streams } = parts;
  const reports = new Reports(options);
  const listenerPorts = () => ({
    HTTP: [80, ...portsOf(ports.http)],
    HTTPS: [443, ...portsOf(ports.https)],
  });
  const following = followRoutes(informers, {
    client,
    clock,
    addresses: options.publishedAddresses,
    ports: listenerPorts,
    portProblems: streams.problems,
    planned(table, secretOf, streamPorts) {
      const ofKind = (isStream: boolean) =>
        table.certificates.filter((one) => (one.isStream === true) === isStream);
      const problems = certificates.use(ofKind(false), secretOf);
      streamCertificates.use(ofKind(true), secretOf);
      proxy.use(table.table);
      streams.use(streamPorts, listenerPorts().HTTPS);
      metrics.keep(ownersOf(table));
      reports.publish({ problems: withCertificates(table, problems), statuses: table.statuses });
    },
  });
  const ports = await openPorts(options, parts);
  if (ports.https !== null) parts.https.port = ports.https.port;
  informers.start();
  let isReady = false;
  const ready = informers.whenSynced().then(async () => {
    // The kinds of Gateway API are available if their CRDs exist.
    await within(clock, informers.whenSynced(), GATEWAY_WAIT_MILLIS);
    following.plan();
    isReady = true;
  });
  return {
    httpPort: ports.http?.port ?? null,
    httpsPort: ports.https?.port ?? null,
    problems: ports.problems,
    ready,
    isReady: () => isReady,
    report: () => isReady && following.plan(),
    metrics: () => metrics.lines(),
    async stop() {
      following.stop();
      informers.stop();
      reports.stop();
      const open = [ports.http, ports.https].filter((one) => one !== null);
      await Promise.all(open.map((one) => one.close(CLOSE_GRACE_MILLIS)));
      await streams.stop();
      backends.close();
    },
  };
}

/** @param onProblems called when the ports that can't be opened have changed */
function makeParts(options: IngressOptions, informers: InformerSet, onProblems: () => void) {
  const { clock, listenAddress, trusted } = options;
  const { random } = clock;
  const backends = new Backends(clock);
  const metrics = new IngressMetrics();
  const endpoints = followEndpoints(informers, { gone: (gone) => backends.forget(gone), random });
  const endpointsOf = endpoints.of;
  const log = seldom(
    clock,
    (message, fields) => options.log("warn", `ingress: ${message}`, fields),
  );
  const https = { port: options.httpsPort };
  const httpsPort = () => https.port;
  const streamCertificates = new Certificates();
  const contextOf = (name: string) => streamCertificates.contextOf(name);
  return {
    backends,
    metrics,
    https,
    certificates: new Certificates(),
    streamCertificates,
    proxy: new Proxy(
      { backends, metrics, endpointsOf, httpsPort, log, random, trusted },
      NO_ROUTES,
    ),
    streams: new StreamPorts({ clock, listenAddress, endpointsOf, contextOf, log, onProblems }),
  };
}

/** Opens each port independently: if one is in use, the other still works. */
async function openPorts(
  { clock, fallback, httpPort, httpsPort, idleMillis, listenAddress }: IngressOptions,
  { certificates, metrics, proxy, streams }: ReturnType<typeof makeParts>,
): Promise<{
  readonly http: OpenPort | null;
  readonly https: OpenPort | null;
  readonly problems: readonly Error[];
}> {
  const serving = {
    clock,
    idleMillis: idleMillis ?? DEFAULT_IDLE_MILLIS,
    serve: (request: Parameters<Proxy["serve"]>[0]) => proxy.serve(request),
    refused: (status: number) => metrics.count("", status, 0),
  };
  const problems: Error[] = [];
  const open = async (port: number, listen: () => OpenPort | Promise<OpenPort>) => {
    try {
      return await listen();
    } catch (error) {
      problems.push(portProblem(port, error as Error));
      return null;
    }
  };
  const http = await open(httpPort, () => {
    return listenPlain({ hostname: listenAddress, port: httpPort }, serving);
  });
  const https = await open(httpsPort, () => {
    const tls: TlsOptions = {
      fallback,
      contextOf: (name) => certificates.contextOf(name),
      needsName: () => streams.sharesHttps || certificates.hasChecks,
      divert: (socket, name) => streams.takeShared(socket, name, (host) => certificates.has(host)),
      checkOf: (name) => certificates.checkOf(name),
    };
    return listenTls({ hostname: listenAddress, port: httpsPort }, tls, serving);
  });
  metrics.connections = () => (http?.connections() ?? 0) + (https?.connections() ?? 0);
  return { http, https, problems };
}

/** The default port refers to the configured one. */
function portsOf(open: OpenPort | null): readonly number[] {
  return open === null ? [] : [open.port];
}

function ownersOf({ table }: PlannedTable): ReadonlySet<string> {
  return new Set([...table.hosts.values()].flatMap((routes) => routes.map(({ owner }) => owner)));
}

/** Reports Ingresses whose certificate can't be used. */
function withCertificates(
  { served }: PlannedTable,
  problems: ReadonlyMap<string, string>,
): PlannedTable["served"] {
  if (problems.size === 0) return served;
  return new Map(Array.from(served, ([ingress, own]) => {
    const { metadata: { namespace }, spec: { tls = [] } } = ingress;
    const more = tls.flatMap(({ secretName }) => {
      const problem = problems.get(`${namespace}/${secretName}`);
      if (problem === undefined) return [];
      const message =
        `Secret ${secretName} ${problem}: clients are shown a self-signed certificate`;
      return [{ reason: "NoCertificate", message }];
    });
    return [ingress, [...own, ...more]];
  }));
}

/** Limits repetitions of a message. */
function seldom(
  clock: Clock,
  log: (message: string, fields: Readonly<Record<string, string>>) => void,
): typeof log {
  const said = new Map<string, number>();
  return (message, fields) => {
    const nowMillis = clock.nowMillis();
    const key = `${message} ${fields.route} ${fields.service}`;
    if (nowMillis - (said.get(key) ?? 0) < LOG_AGAIN_MILLIS) return;
    if (said.size > 1_000) said.clear();
    said.set(key, nowMillis);
    log(message, fields);
  };
}
