/** A disk that skips fsync, for `--unsafe-no-fsync`. Data survives only an exit of the process. */
import type { Disk } from "../interfaces.ts";

export function withoutSync(disk: Disk): Disk {
  const skip = () => Promise.resolve();
  return {
    ...disk,
    open: (path, options) => Object.assign(disk.open(path, options), { sync: skip }),
    syncDirectory: skip,
  };
}
