/** Flags of snapshots of a whole cluster. Source: k3s's --etcd-snapshot-* for meanings. */
import type { FlagTable, TableValues } from "../../store/base/flags/flag_table.ts";
import {
  boolean,
  choice,
  file,
  integer,
  list,
  name,
  optional,
  path,
  single,
  text,
} from "../../store/base/flags/flag_types.ts";
import { parseSchedule, type Schedule } from "../api/cron/schedule.ts";

const snapshotLabel = single<string>("NAME", (value) => {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$/.test(value)) return { value };
  return { problem: "must be letters, digits, dots and dashes" };
});

const cron = single<Schedule | null>("CRON", (value) => {
  if (value === "none") return { value: null };
  const parsed = parseSchedule(value);
  return parsed.kind === "ok" ? { value: parsed.schedule } : { problem: parsed.message };
});

const endpoint = single<string>("URL", (value) => {
  const match = /^(https?:\/\/)?([^\s/]+)\/?$/.exec(value);
  if (match !== null) return { value: (match[1] ?? "https://") + match[2] };
  return { problem: "must be https://HOST:PORT" };
});

const snapshotPlace = single<string>("PATH", (value) => {
  if (!/^s3:/i.test(value)) return path.parse([value]);
  if (/^s3:\/\/[^/\s]+(\/|$)/i.test(value)) return { value };
  return {
    problem: "must be s3://BUCKET/FOLDER, or a directory whose name does not begin with s3:",
  };
}, { completion: "files" });

// deno-fmt-ignore
const S3_FLAGS = {
  "s3-endpoint etcd-s3-endpoint": [optional(endpoint), "", "address of the S3 service, e.g. https://minio.example.com:9000 (default: Amazon's)"],
  "s3-endpoint-ca etcd-s3-endpoint-ca": [file, "", "CA file to verify --s3-endpoint with (default: public CAs)"],
  "s3-region etcd-s3-region": [text, "us-east-1", "region of the bucket"],
  "s3-bucket-lookup-type etcd-s3-bucket-lookup-type": [choice(["auto", "dns", "path"]), "auto", "dns = the bucket is in the host name, as Alibaba OSS and Tencent COS require; auto = dns for Amazon, else path"],
  "s3-credentials-file": [file, "", "file like ~/.aws/credentials, readable by its owner only (default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)"],
} as const satisfies FlagTable;

// deno-fmt-ignore
const DIRECTORY_FLAGS = {
  "snapshot-dir etcd-snapshot-dir": [optional(snapshotPlace), "", "directory for snapshots, or s3://BUCKET/FOLDER (default: DATA-DIR/snapshots)"],
  ...S3_FLAGS,
} as const satisfies FlagTable;

/** Flags of commands that run a cluster. */
// deno-fmt-ignore
export const SCHEDULE_FLAGS = {
  "snapshot-schedule etcd-snapshot-schedule-cron": [cron, "0 */12 * * *", "schedule (UTC) for encrypted snapshots of the whole cluster; none = never"],
  "snapshot-retention etcd-snapshot-retention": [integer(1), "5", "number of scheduled snapshots to keep"],
  ...DIRECTORY_FLAGS,
  "snapshot-passphrase-file": [file, "", "file with the passphrase of scheduled snapshots (default: DATA-DIR/snapshot-passphrase, created if missing)"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const DATA_FLAGS = {
  "data-dir d": [optional(path), "", "data directory of the cluster (default: the installed server's, else .balsa or /var/lib/balsa)"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const RESTORE_FLAGS = {
  "data-dir d": [optional(path), "", "data directory to create (default: the installed server's, else an existing .balsa or /var/lib/balsa)"],
  ...S3_FLAGS,
} as const satisfies FlagTable;

// deno-fmt-ignore
export const KUBEADM_FLAGS = {
  "kubeadm-dir": [optional(path), "", "copy of /etc/kubernetes of a kubeadm cluster; FILE is then a snapshot of its etcd"],
  "ignore-flags": [list(name), "", "flags of kube-apiserver to do without, e.g. feature-gates; otherwise those that Balsa lacks are rejected"],
  "dry-run": [boolean, "false", "print the report on the kubeadm cluster, and write nothing"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const PASSPHRASE_FLAGS = {
  "snapshot-passphrase-file": [file, "", "file with the passphrase; or set the variable BALSA_SNAPSHOT_PASSPHRASE", "passphraseFile"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const SAVE_FLAGS = {
  ...DATA_FLAGS,
  ...DIRECTORY_FLAGS,
  "name": [snapshotLabel, "manual", "label of the snapshot; the file's name begins with it", "label"],
  ...PASSPHRASE_FLAGS,
} as const satisfies FlagTable;

export const PLACE_FLAGS = { ...DATA_FLAGS, ...DIRECTORY_FLAGS } as const satisfies FlagTable;

// deno-fmt-ignore
export const RESET_FLAGS = {
  ...PLACE_FLAGS,
  "dry-run": [boolean, "false", "only print whether the data is damaged, and what a repair would lose"],
  "repair": [boolean, "false", "continue although the data is damaged, with the loss that is printed"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const LIST_FLAGS = {
  ...PLACE_FLAGS,
  "all": [boolean, "false", "also snapshots of other clusters in --snapshot-dir"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const PRUNE_FLAGS = {
  ...PLACE_FLAGS,
  "name": [snapshotLabel, "scheduled", "label of the snapshots to remove; their file names begin with it", "label"],
  "snapshot-retention": [integer(1), "5", "number of newest snapshots to keep", "keep"],
} as const satisfies FlagTable;

export type S3Flags = TableValues<typeof S3_FLAGS>;
