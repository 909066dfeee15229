/** `manifest.json` of a release archive: its version, data formats and files. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { SNAPSHOT_VERSION } from "../../store/disk/snapshot_file.ts";
import { WAL_VERSION } from "../../store/disk/wal_record.ts";
import { PROTOCOL_VERSION } from "../../store/peer/codec.ts";
import { BALSA_VERSION, KUBERNETES_VERSION } from "../machine/version.ts";
import { ARCHIVE_VERSION } from "../up/snapshots/archive.ts";
import { filesIn } from "./files.ts";

export interface Manifest {
  /** Of this file. */
  readonly manifestVersion: 1;
  readonly version: string;
  /** With `-modified` if files differed from it. */
  readonly commit: string;
  /** Such as `linux/arm64`. */
  readonly platform: string;
  readonly kubernetes: string;
  readonly deno: string;
  /** The versions that the release writes; see agents/docs/formats.md. */
  readonly formats: Readonly<Record<string, number>>;
  /** SHA-256 of each regular file except the manifest, by its path. */
  readonly files: Readonly<Record<string, string>>;
  /** The target of each symbolic link, by its path. */
  readonly links: Readonly<Record<string, string>>;
}

export function sha256Of(path: string): string {
  return createHash("sha256").update(Deno.readFileSync(path)).digest("hex");
}

/** @param root contains the release, without a manifest */
export function describeRelease(
  root: string,
  facts: Pick<Manifest, "commit" | "platform" | "deno">,
): Manifest {
  const [files, links]: Record<string, string>[] = [{}, {}];
  for (const name of filesIn(root)) {
    const path = join(root, name);
    if (Deno.lstatSync(path).isSymlink) links[name] = Deno.readLinkSync(path);
    else files[name] = sha256Of(path);
  }
  const formats = {
    storeLog: WAL_VERSION,
    storeSnapshot: SNAPSHOT_VERSION,
    storeProtocol: PROTOCOL_VERSION,
    clusterSnapshot: ARCHIVE_VERSION,
  };
  const versions = { version: BALSA_VERSION, kubernetes: KUBERNETES_VERSION };
  return { manifestVersion: 1, ...versions, ...facts, formats, files, links };
}
