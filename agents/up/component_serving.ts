/**
 * Serves health and metrics of a component that runs apart, and finds out whose certificates to
 * take. It doesn't wait for the API server; until that answers, no certificate counts.
 * Source: --secure-port and its like of kube-scheduler and kube-controller-manager (v1.36).
 */
import type { KubeObject } from "../api/meta.ts";
import { configMaps } from "../api/resources.ts";
import type { Client } from "../client/client.ts";
import { systemClock } from "../machine/clock.ts";
import type { ServingFlags } from "../flags/component_flags.ts";
import type { Log } from "../machine/log.ts";
import { type ComponentEndpoints, listenComponent } from "../runtime/serving/component_server.ts";
import { SyncLoop } from "../runtime/sync_loop.ts";
import { delegateAccess } from "../runtime/serving/delegated_access.ts";
import { StartupError } from "../machine/startup_error.ts";
import { checkAddress } from "./listen_address.ts";
import { readClientCa, servingPair, unusedCa } from "./serving_pair.ts";

/** ConfigMap in which an API server publishes its CA for client certificates. */
const PUBLISHED = { namespace: "kube-system", name: "extension-apiserver-authentication" };
const RETRY_MILLIS = 10_000;

export interface ServingComponent {
  /** Used if the flags set no port. */
  readonly defaultPort: number;
  readonly endpoints: ComponentEndpoints;
  readonly client: Client;
  readonly log: Log;
}

export interface OpenPort {
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Starts the component's HTTPS server.
 * @returns null if it is disabled
 * Errors: rejects with StartupError.
 */
export async function serveComponent(
  config: ServingFlags,
  { defaultPort, endpoints, client, log }: ServingComponent,
): Promise<OpenPort | null> {
  const port = config.securePort ?? defaultPort;
  if (port === 0) return null;
  const { bindAddress: bind, clientCaFile } = config;
  const isEverywhere = bind === "0.0.0.0" || /^[0:]+$/.test(bind);
  const names = [Deno.hostname().toLowerCase(), "localhost", "127.0.0.1"];
  if (!isEverywhere && !names.includes(bind)) names.push(bind);
  checkAddress({ address: bind, port }, { address: "--bind-address", port: "--secure-port" });
  const pair = await servingPair(config, names);
  const clientCa = clientCaFile === null ? await unusedCa() : await readClientCa(clientCaFile);
  const parts = { endpoints, access: delegateAccess(client) };
  const listener = await listenComponent({ ...pair, bind, port, clientCa }, parts).catch(
    (error: Error) => {
      const advice = "choose another port with --secure-port, or 0 to disable it";
      throw new StartupError(`port ${port} of ${bind}: ${error.message}`, advice);
    },
  );
  const unfollow = clientCaFile === null
    ? findClientCa(client, { found: (ca) => listener.trust(ca), log })
    : () => {};
  return {
    port: listener.port,
    close() {
      unfollow();
      return listener.close();
    },
  };
}

/**
 * Retries until the CA is found.
 * @returns a function that stops that
 */
function findClientCa(
  client: Client,
  { found, log }: { readonly found: (ca: string) => void; readonly log: Log },
): () => void {
  const loop = new SyncLoop({
    clock: systemClock,
    async sync() {
      const { data } = await client.get<KubeObject>(configMaps, PUBLISHED);
      try {
        found(data?.["client-ca-file"] ?? "");
      } catch {
        throw new Error(
          "the ConfigMap extension-apiserver-authentication contains no certificate",
        );
      }
    },
    warn: (reason) => {
      log("warn", "no CA for client certificates yet: requests for metrics are rejected", {
        reason,
      });
    },
    retryMillis: RETRY_MILLIS,
  });
  loop.changed();
  return () => void loop.stop();
}
