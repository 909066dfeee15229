/**
 * Joins this machine to a cluster as a server, given an address and a token. The token is sent only
 * to a server of that cluster. Joining is idempotent.
 */
import { join } from "node:path";
import {
  type ClusterMember,
  denoDeps,
  type MembersResponse,
  type RemoteStoreConfig,
} from "../../../store/client.ts";
import { askGroup } from "./ask_group.ts";
import { secrets } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import { openEtcdPki } from "../../pki/ca.ts";
import { createHttpsClient } from "../../client/https.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { recordStore } from "../datastore/store_presence.ts";
import { type GivenFlags, planSettings } from "../datastore/plan_settings.ts";
import { readRemoteCluster } from "../datastore/stored_cluster.ts";
import { tokenAccess } from "./authority.ts";
import { type GroupConfig, peerUrlOf, refuseLoopback } from "./group_store.ts";
import { readJoinToken } from "./join_token.ts";
import type { Joining } from "./joining.ts";
import { openKeys, type ServerKeys, writeServerKeys } from "./server_keys.ts";
import { keysName } from "./tokens.ts";

/** Only one server can join at a time, and others might be joining. */
const TIMEOUT_MILLIS = 60_000;

/** The member of a server, as the others know it. */
export type OwnMember = Pick<GroupConfig, "host" | "name" | "peerPort">;

export interface JoinRequest extends Joining, OwnMember {
  readonly dataDir: string;
  readonly givenFlags: GivenFlags;
}

/**
 * The keys of the token's cluster.
 * Errors: rejects with StartupError.
 */
export async function fetchServerKeys(joining: Joining): Promise<ServerKeys> {
  const { id, key } = readJoinToken(joining.token);
  const advice = "create a new one: balsa token create --role server";
  if (key === null) throw new StartupError("this token is only valid for agents", advice);
  const client = createHttpsClient({ ...await tokenAccess(joining), userAgent: "balsa" });
  try {
    const { data } = await client.get(secrets, { namespace: "kube-system", name: keysName(id) });
    const keys = openKeys(atob((data as { readonly sealed: string }).sealed), key);
    if (keys !== null) return keys;
    throw new StartupError("the end of the token is wrong", "copy all of it");
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const isRefused = ["Unauthorized", "Forbidden", "NotFound"].includes(`${error.reason}`);
    const refusal = `${joining.server} rejected the token: it is unknown or has expired`;
    throw new StartupError(isRefused ? refusal : error.message, advice);
  } finally {
    client.close();
  }
}

/** TLS settings for the store of the cluster whose keys the data directory has. */
export async function storeTls(dataDir: string, host: string): Promise<RemoteStoreConfig["tls"]> {
  const { ca, client } = await openEtcdPki(join(dataDir, "pki", "etcd"), Date.now(), [host]);
  return { ca: ca.certificate, cert: client.certificate, key: client.key };
}

/** Errors: rejects with StartupError. */
export async function joinGroup(request: JoinRequest): Promise<readonly ClusterMember[]> {
  const keys = await fetchServerKeys(request);
  if (keys.endpoints.length === 0) {
    throw new StartupError(
      "the servers of that cluster share a datastore",
      "set the same --datastore-endpoint as on the other servers",
    );
  }
  await recordStore(request.dataDir, "joining");
  await writeServerKeys(join(request.dataDir, "pki"), keys);
  const tls = await storeTls(request.dataDir, request.host);
  const remote = { endpoints: keys.endpoints, tls, requestTimeoutMillis: TIMEOUT_MILLIS };
  const ports = denoDeps({ logLevel: "error" });
  const members = listOf(await askGroup(remote, { kind: "list" }, ports));
  const peerUrls = [peerUrlOf(request)];
  refuseLoopback(peerUrls[0], members);
  // A server whose flags stop it after it was added would count for the quorum.
  planSettings(await readRemoteCluster(remote), request.givenFlags);
  const former = members.find((one) => one.peerUrls.join() === peerUrls.join());
  const namesake = members.find((one) => one.name === request.name && one !== former);
  if (namesake !== undefined) {
    throw new StartupError(
      `the cluster has a server ${request.name} at ${namesake.peerUrls.join()}`,
      `set another --node-name; if that server is lost, run balsa member remove ${request.name}`,
    );
  }
  if (former !== undefined) {
    // The directory is empty, so the previous member has lost its data. A member that never started
    // can start now.
    if (former.name === "") return members;
    listOf(await askGroup(remote, { kind: "remove", id: former.id }, ports));
  }
  return listOf(await askGroup(remote, { kind: "add", peerUrls }, ports));
}

function listOf(response: MembersResponse): readonly ClusterMember[] {
  if (response.kind === "members") return response.members;
  const reason = response.kind === "invalidRequest" ? response.detail : response.kind;
  throw new StartupError(
    `the other servers rejected this one: ${reason}`,
    "see balsa member list on one of them; most must be up, and one can join at a time",
  );
}
