/** Reads the limits that the servers of a cluster have reached, for `balsa status`. */
import { join } from "node:path";
import { openTransport } from "../../client/transport/https.ts";
import type { ReachedLimit } from "../../runtime/limits.ts";
import { readKubeconfig } from "../../up/processes/component.ts";
import type { ServerLimit } from "./plan_status.ts";

const TIMEOUT_MILLIS = 10_000;

/**
 * A server that does not respond is omitted, as the status shows that by itself; so is one of an
 * earlier release, which lacks the path.
 * @param urls of all servers
 */
export async function observeLimits(
  dataDir: string,
  urls: readonly string[],
): Promise<readonly ServerLimit[]> {
  const options = await readKubeconfig(join(dataDir, "kubeconfig"));
  const servers = urls.length > 1 ? urls : [options.server];
  const all = await Promise.all(servers.map(async (url) => {
    const transport = openTransport({ ...options, server: url, timeoutMillis: TIMEOUT_MILLIS });
    try {
      const request = { method: "GET", path: "/debug/limits" };
      const { items } = await transport.send<{ items: readonly ReachedLimit[] }>(request);
      return items.map((item) => ({ ...item, url }));
    } catch {
      return [];
    } finally {
      transport.close();
    }
  }));
  // Others repeat the report of a server that is out of memory.
  const isReported = all.flat().some(({ limit }) => limit === "memory");
  return all.flat().filter(({ limit }) => !isReported || limit !== "memory-of-peer");
}
