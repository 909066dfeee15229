/**
 * `balsa apiserver`: keys are in shared files and all other state in the datastore, so any number
 * can run.
 */
import type { DatastoreFlags } from "../flags/apiserver_flags.ts";
import { stderrLog } from "../machine/log.ts";
import { prepareApiServer, type ServingConfig } from "./api_server.ts";
import { openRemoteDatastore } from "./datastore.ts";
import { readDatastoreTls } from "./datastore_tls.ts";
import { addToKubeconfig, readKubeconfigFile } from "./kubeconfig_file.ts";
import { Progress, type RunningCluster, runParts } from "./progress.ts";

export interface ApiServerProcessConfig extends ServingConfig, DatastoreFlags {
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
  const log = stderrLog("warn");
  const tls = await readDatastoreTls(config);
  const startServer = await prepareApiServer(config, log);
  if (config.kubeconfig !== null) await readKubeconfigFile(config.kubeconfig);
  const running = await runParts(async (parts) => {
    const { value: datastore } = await progress.step("datastore", async () => {
      const endpoints = config.datastoreEndpoint;
      const readTls = () => readDatastoreTls(config);
      const value = await openRemoteDatastore({ endpoints, tls, readTls }, log);
      return { value, detail: value.detail };
    });
    parts.push({ name: "datastore", stop: () => datastore.close() });
    const { value: { api, url } } = await progress.step(
      "API server",
      () => startServer({ datastore, log }),
    );
    parts.push({ name: "API server", stop: () => api.close() });
    if (config.kubeconfig === null) return;
    const { ca: { certificate }, admin } = api.pki;
    await addToKubeconfig(config.kubeconfig, { server: url, ca: certificate, client: admin });
  });
  progress.ready([["stop", "Ctrl-C; all data stays in the datastore"]]);
  return running;
}
