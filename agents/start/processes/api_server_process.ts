/**
 * `balsa apiserver`: keys are in shared files and all other state in the datastore, so any number
 * can run.
 */
import { pemBlocks } from "../../../store/base/tls/pem.ts";
import type {
  DatastoreFlags,
  GivenPkiFlags,
  TestFlags,
} from "../../flags/apiserver_command_flags.ts";
import type { Pki } from "../../pki/ca.ts";
import { stderrLog } from "../../machine/log.ts";
import { prepareApiServer, type ServingConfig } from "../api_server.ts";
import { readDatastoreTls } from "../datastore/datastore_tls.ts";
import { readGivenPki } from "../files/given_pki.ts";
import { addToKubeconfig, readKubeconfigFile } from "../files/kubeconfig_file.ts";
import { Progress } from "../progress.ts";
import { type RunningCluster, runParts } from "../parts.ts";
import { openRemoteDatastore } from "../datastore/remote_datastore.ts";

export interface ApiServerProcessConfig
  extends ServingConfig, DatastoreFlags, GivenPkiFlags, TestFlags {
  /** File for the admin kubeconfig; null = none. */
  readonly kubeconfig: string | null;
}

/**
 * Starts the server.
 * @param print prints a line for the user
 * Errors: rejects with StartupError.
 */
export async function bringUpApiServer(
  config: ApiServerProcessConfig,
  print: (line: string) => void,
): Promise<RunningCluster> {
  const progress = new Progress(print);
  const { controllers, featureGates } = config;
  const log = stderrLog("warn");
  for (const gate of featureGates) {
    log(
      "warn",
      `--feature-gates ${gate.join("=")} has no effect: this server has no feature gates`,
    );
  }
  const given = await readGivenPki(config);
  const tls = await readDatastoreTls(config);
  // The start uses what was just read; renewals read the files again.
  const unused = [given];
  const serving = {
    ...config,
    readGivenPki: async () => unused.pop() ?? await readGivenPki(config),
  };
  const openApiServer = await prepareApiServer(serving, log);
  if (config.kubeconfig !== null) await readKubeconfigFile(config.kubeconfig);
  const running = await runParts(async (parts) => {
    const { value: datastore } = await progress.step("datastore", async () => {
      const endpoints = config.datastoreEndpoint;
      const readTls = () => readDatastoreTls(config);
      const value = await openRemoteDatastore({ endpoints, tls, readTls }, log);
      return { value, detail: value.detail };
    });
    parts.push({ name: "datastore", stop: () => datastore.close() });
    const { value: { api, onRenewal, url } } = await progress.step(
      "API server",
      () => openApiServer({ datastore, log }),
    );
    parts.push({ name: "API server", stop: () => api.close() });
    // The CA of a given certificate is unknown, and the CAs of clients must not vouch for servers.
    const trusted = ({ ca, server }: Pki) => {
      if (given.server !== undefined) return server.certificate;
      return given.clientCa ? pemBlocks(ca.certificate, "certificate")[0] : ca.certificate;
    };
    const { kubeconfig } = config;
    if (kubeconfig !== null) {
      const write = () =>
        addToKubeconfig(kubeconfig, { server: url, ca: trusted(api.pki), client: api.pki.admin });
      await write();
      onRenewal(write);
    }
    if (controllers.length === 0) return;
    await progress.step("controllers", async () => {
      const { runOwnControllers } = await import("./api_server_controllers.ts");
      const manager = runOwnControllers(api, { controllers, caPem: trusted(api.pki) }, log);
      parts.push({ name: "controllers", stop: () => manager.stop() });
      return { value: await manager.ready, detail: [...new Set(controllers)].join(", ") };
    });
  });
  progress.ready([["stop", "Ctrl-C; all data stays in the datastore"]]);
  return running;
}
