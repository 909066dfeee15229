/**
 * Files that are deleted when the disk is full: the reserve for a snapshot, and for the log on a file
 * system that copies on write, where overwriting zeros needs space. The log deletes one at a time,
 * because the program that filled the disk can take the freed space too.
 *
 * After that, the log accepts new data only when it has all of its reserve files again.
 */
import type { Disk } from "../interfaces.ts";
import { isDiskFull } from "./disk_full.ts";

/** Together they hold the batch that finds the disk full, of about 4 MiB at most, and the deletes. */
const FILES = 8;
const FILE_BYTES = 1024 * 1024;
/** The limit of `getRandomValues`. */
const RANDOM_BYTES = 65_536;

export class Reserve {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #fileBytes: number;
  /** Paths. */
  readonly #held: string[] = [];
  readonly #missing: string[] = [];

  /** @returns null if the file system overwrites in place */
  static open(disk: Disk, directory: string, segmentBytes: number): Reserve | null {
    if (disk.copiesOnWrite?.(directory) !== true) return null;
    return new Reserve(disk, directory, segmentBytes);
  }

  constructor(disk: Disk, directory: string, segmentBytes: number) {
    const fileBytes = Math.min(FILE_BYTES, Math.ceil(segmentBytes / FILES));
    this.#disk = disk;
    this.#directory = directory;
    this.#fileBytes = fileBytes;
    const names = disk.list(directory);
    for (let i = 0; i < FILES; i++) {
      const path = `${directory}/reserve-${i}`;
      const file = names.includes(`reserve-${i}`) ? disk.open(path, { create: false }) : null;
      // They are not synced, so a power loss can shorten them.
      (file?.size() === fileBytes ? this.#held : this.#missing).push(path);
      file?.close();
    }
  }

  get bytes(): number {
    return this.#held.length * this.#fileBytes;
  }

  async spendAll(): Promise<void> {
    for (const path of this.#held.splice(0)) {
      this.#disk.remove(path);
      this.#missing.push(path);
    }
    await this.#disk.syncDirectory(this.#directory);
  }

  /** Creates the missing files, if that leaves space for the log. @returns whether all exist */
  refill(): boolean {
    if (this.#missing.length === 0) return true;
    const neededBytes = (this.#missing.length + FILES / 2) * this.#fileBytes;
    if (this.#disk.freeBytes(this.#directory) < neededBytes) return false;
    try {
      while (this.#missing.length > 0) {
        this.#create(this.#missing[0]);
        this.#held.push(this.#missing.shift()!);
      }
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
    return this.#missing.length === 0;
  }

  /**
   * Repeats `write` with one file less while the disk is full.
   * Errors: rejects as `write` does; with a full disk only if no file is left.
   */
  async spendOn(write: () => Promise<void> | void): Promise<void> {
    while (true) {
      try {
        return await write();
      } catch (error) {
        if (!isDiskFull(error) || this.#held.length === 0) throw error;
      }
      await this.#disk.removeLarge(this.#held[0]);
      this.#missing.push(this.#held.shift()!);
      await this.#disk.syncDirectory(this.#directory);
    }
  }

  #create(path: string): void {
    // These file systems can compress and deduplicate. The bytes are never read.
    const bytes = new Uint8Array(this.#fileBytes);
    for (let at = 0; at < bytes.length; at += RANDOM_BYTES) {
      crypto.getRandomValues(bytes.subarray(at, at + RANDOM_BYTES));
    }
    const file = this.#disk.open(path, { create: true });
    try {
      file.truncate(0);
      file.writeAt(0, bytes);
    } catch (error) {
      this.#disk.remove(path);
      throw error;
    } finally {
      file.close();
    }
  }
}
