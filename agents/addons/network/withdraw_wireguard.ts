/** Removes the configuration and annotations of WireGuard when a node starts without it. */
import { nodes } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import type { NetworkHost } from "./host.ts";
import { ENDPOINT_ANNOTATION, KEY_ANNOTATION } from "./node_facts.ts";
import { NO_RULES } from "./plan_pod_network.ts";
import type { WireguardHost } from "./wireguard_host.ts";

/**
 * Removes the configuration, the key last, so that an interrupted removal is continued at the next
 * start. Without a key WireGuard was never used, and no program is started.
 */
export async function withdrawWireguard(
  { client, host, nodeName, wireguard }: {
    readonly client: Client;
    readonly host: NetworkHost;
    readonly nodeName: string;
    readonly wireguard: WireguardHost;
  },
): Promise<void> {
  if (!await wireguard.hasKey()) return;
  await host.setRules(NO_RULES);
  const [problem] = await host.changeRoutes({ remove: await host.listRoutes(), add: [] });
  if (problem !== undefined) throw new Error(problem);
  const annotations = { [KEY_ANNOTATION]: null, [ENDPOINT_ANNOTATION]: null };
  try {
    await client.patch(
      nodes,
      { name: nodeName },
      { type: "application/merge-patch+json", body: { metadata: { annotations } } },
    );
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== "NotFound") throw error;
  }
  await wireguard.remove();
}
