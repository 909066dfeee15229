/**
 * A file that is only read. It uses a descriptor of `node:fs`, because `Deno.FsFile` needs a
 * second system call for the position of each read.
 */
import { closeSync, fstatSync, readSync } from "node:fs";
import type { DiskFile } from "../interfaces.ts";

export function readOnlyFile(path: string, descriptor: number, onClosed: () => void): DiskFile {
  const reject = (): never => {
    throw new Error(`${path} is open for reading only`);
  };
  return {
    path,
    size: () => fstatSync(descriptor).size,
    readAt: (offset, into) => readSync(descriptor, into, 0, into.length, offset),
    writeAt: reject,
    allocate: reject,
    truncate: reject,
    sync: reject,
    close() {
      closeSync(descriptor);
      onClosed();
    },
  };
}
