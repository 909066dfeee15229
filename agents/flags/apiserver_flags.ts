/** Flags of `balsa apiserver` alone; those that it shares with `up` are in api_server_flags.ts. */
import type { FlagTable, TableValues } from "../../store/base/flags/flag_table.ts";
import { choice, file, list, optional, path, required } from "../../store/base/flags/flag_types.ts";
import { endpoints } from "./types.ts";

const ADDRESS_TYPES = [
  "Hostname",
  "InternalDNS",
  "InternalIP",
  "ExternalDNS",
  "ExternalIP",
] as const;

// deno-fmt-ignore
export const DATASTORE_FLAGS = {
  "datastore-endpoint": [required(endpoints), "", "URLs of the etcd or Balsa store members, e.g. http://127.0.0.1:2379"],
  "datastore-cafile": [file, "", "CA file for the datastore's certificates (default: system CAs)"],
  "datastore-certfile": [file, "", "client certificate for the datastore"],
  "datastore-keyfile": [file, "", "private key of --datastore-certfile"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const KUBELET_CLIENT_FLAGS = {
  "kubelet-client-certificate": [file, "", "client certificate for kubelets (default: from --pki-dir)"],
  "kubelet-client-key": [file, "", "private key of --kubelet-client-certificate"],
  "kubelet-certificate-authority": [file, "", "CA file for kubelets' certificates (default: not verified)"],
  "kubelet-preferred-address-types": [list(choice(ADDRESS_TYPES, "TYPE")), "InternalIP,ExternalIP,Hostname", "node address types to reach kubelets at, in order"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const KEY_FLAGS = {
  "pki-dir": [path, ".balsa/pki", "directory of the cluster's CA, keys and certificates; copy it to every API server", "pkiDirectory"],
  "write-kubeconfig kubeconfig": [optional(path), "", "write an admin kubeconfig to this file; other clusters in it are kept (default: none)", "kubeconfig"],
} as const satisfies FlagTable;

/** How to reach the kubelets of other machines; null = defaults. */
export type KubeletClientFlags = TableValues<typeof KUBELET_CLIENT_FLAGS>;
export type DatastoreFlags = TableValues<typeof DATASTORE_FLAGS>;
