/**
 * Joins this machine to a cluster as a server, given an address and a token. The token is sent only
 * to a server of that cluster. Joining is idempotent.
 */
import { join } from "node:path";
import { type ClusterMember, denoDeps, type MembersResponse } from "../../../store/client.ts";
import { askGroup } from "./ask_group.ts";
import { secrets } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import { openEtcdPki } from "../../apiserver/auth/ca.ts";
import { createHttpsClient } from "../../client/https.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { recordStore } from "../datastore/store_presence.ts";
import { readRemoteCluster, refuseOtherRange } from "../datastore/stored_cluster.ts";
import { fetchAuthority } from "./authority.ts";
import { peerUrlOf } from "./group_store.ts";
import { type JoinToken, readJoinToken } from "./join_token.ts";
import { openKeys, type ServerKeys, writeServerKeys } from "./server_keys.ts";
import { keysName } from "./tokens.ts";

/** Only one server can join at a time, and others might be joining. */
const TIMEOUT_MILLIS = 60_000;

export interface JoinRequest {
  /** URL of any server of the cluster. */
  readonly server: string;
  readonly token: string;
  readonly dataDir: string;
  readonly name: string;
  readonly serviceCidr: string;
  readonly host: string;
  readonly peerPort: number;
}

/**
 * The keys of the token's cluster.
 * Errors: rejects with StartupError.
 */
export async function fetchServerKeys(
  { server, token: text }: Pick<JoinRequest, "server" | "token">,
): Promise<ServerKeys> {
  const token = readJoinToken(text);
  const { key } = token;
  if (key === null) {
    throw new StartupError(
      "this token is only valid for agents",
      "create one for a server: balsa token create --role server",
    );
  }
  const ca = await fetchAuthority(server, token);
  return await fetchKeys(server, ca, { ...token, key });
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
  const pkiDirectory = join(request.dataDir, "pki");
  await recordStore(request.dataDir, "joining");
  await writeServerKeys(pkiDirectory, keys);
  const pki = await openEtcdPki(join(pkiDirectory, "etcd"), Date.now(), [request.host]);
  const tls = { ca: pki.ca.certificate, cert: pki.client.certificate, key: pki.client.key };
  const remote = { endpoints: keys.endpoints, tls, requestTimeoutMillis: TIMEOUT_MILLIS };
  const ports = denoDeps({ logLevel: "error" });
  const members = listOf(await askGroup(remote, { kind: "list" }, ports));
  const peerUrls = [peerUrlOf(request)];
  // A server that stops after it was added would count for the quorum.
  refuseOtherRange(await readRemoteCluster(remote), request.serviceCidr);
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

async function fetchKeys(
  server: string,
  ca: string,
  { id, key, secret }: JoinToken & { readonly key: string },
): Promise<ServerKeys> {
  const client = createHttpsClient({ server, ca, token: `${id}.${secret}`, userAgent: "balsa" });
  try {
    const target = { namespace: "kube-system", name: keysName(id) };
    const { data } = await client.get(secrets, target);
    const { sealed } = data as { readonly sealed: string };
    const keys = openKeys(atob(sealed), key);
    if (keys !== null) return keys;
    throw new StartupError("the end of the token is wrong", "copy all of it");
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const isRefused = ["Unauthorized", "Forbidden", "NotFound"].includes(`${error.reason}`);
    throw new StartupError(
      isRefused ? `${server} rejected the token: it is unknown or has expired` : error.message,
      "create a new one: balsa token create --role server",
    );
  } finally {
    client.close();
  }
}

function listOf(response: MembersResponse): readonly ClusterMember[] {
  if (response.kind === "members") return response.members;
  const reason = response.kind === "invalidRequest" ? response.detail : response.kind;
  throw new StartupError(
    `the other servers rejected this one: ${reason}`,
    "see balsa member list on one of them; most must be up, and one can join at a time",
  );
}
