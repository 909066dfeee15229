/** In another pod network, a pod can get the address that policies take for the ingress proxy. */
import { nodes } from "../../api/resources.ts";
import type { Node } from "../../api/types.ts";
import type { Client } from "../../client/client.ts";
import { hasProxyAddress, PROXY_ANNOTATION } from "./node_facts.ts";

/** Errors: rejects with ApiError. */
export async function withdrawProxyAddress(client: Client, name: string): Promise<void> {
  const { items } = await client.list<Node>(nodes, { fieldSelector: `metadata.name=${name}` });
  if (!items.some(hasProxyAddress)) return;
  const body = { metadata: { annotations: { [PROXY_ANNOTATION]: null } } };
  await client.patch(nodes, { name }, { type: "application/merge-patch+json", body });
}
