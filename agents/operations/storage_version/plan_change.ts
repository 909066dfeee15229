/**
 * PURE. The steps from one storage version to another. Each begins when every server has
 * acknowledged the one before; an interrupted change starts again at its first step.
 */
import type {
  Acknowledgement,
  StorageVersion,
  VersionRecord,
} from "../../apiserver/storage_version/record.ts";

export interface ObservedServers {
  /** Of the built-in store, running or not; their IDs are hexadecimal. */
  readonly members: readonly { readonly id: string; readonly name: string }[];
  /** Of API servers that run, or did not stop cleanly. */
  readonly leases: readonly { readonly name: string; readonly host: string | null }[];
  /** Of the current step, by the name of the Lease. */
  readonly acknowledgements: ReadonlyMap<string, Acknowledgement>;
}

/** @returns the records to write, in order */
export function planChange(found: VersionRecord, wanted: StorageVersion): readonly VersionRecord[] {
  const { step, version } = found;
  if (version === wanted && step === undefined) return [];
  if (version === 1 && wanted === 1) return [{ version }];
  return [
    { version, step: "checking" },
    { version: 2, step: wanted === 2 ? "raising" : "rewriting" },
    { version: wanted },
  ];
}

/** Earlier releases acknowledge nothing, and neither do stopped servers. @returns their names */
export function missingServers(
  { acknowledgements, leases, members }: ObservedServers,
  version: StorageVersion,
): readonly string[] {
  const able = new Map([...acknowledgements].filter(([, { reads }]) => reads >= version));
  const ids = new Set([...able.values()].map(({ member }) => member));
  const missing = [
    ...members.filter(({ id }) => !ids.has(id)).map(({ name }) => `server ${name}`),
    ...leases.filter(({ name }) => !able.has(name)).map(({ host, name }) =>
      `the API server${host === null ? "" : ` on ${host}`} with the Lease ${name}`
    ),
  ];
  return missing.length === 0 && able.size === 0 ? ["any API server"] : missing;
}

/** For `balsa status` and `balsa storage-version`. */
export function describeVersion({ step, version }: VersionRecord): string {
  if (step !== undefined) {
    const wanted = version === 1 || step === "raising"
      ? "2"
      : step === "rewriting"
      ? "1"
      : "1 or 2";
    return `version ${version}, in a change; if it was interrupted, run balsa storage-version ${wanted}`;
  }
  return `version ${version}`;
}
