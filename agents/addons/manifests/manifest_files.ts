/** The content of the manifests directory as far as programs have finished writing it. */
import { isSettled, type SeenText, seeText, SETTLE_MILLIS } from "../../machine/settled_text.ts";
import type { ManifestFile } from "./plan_manifests.ts";
import { checksumOf, type DirectoryReading, parseInSlices } from "./read_manifests.ts";

/** A shell truncates a file long before a slow command has written its new text. */
const EMPTY_SETTLE_MILLIS = 60_000;

export class ManifestFiles {
  readonly #settled = new Map<string, ManifestFile>();
  /** The texts of the files in `#settled`. */
  readonly #texts = new Map<string, string>();
  /** Texts that might be incomplete. */
  readonly #seen = new Map<string, SeenText>();
  /** Checksums of texts that end at an interrupted upload. */
  readonly #cutOff = new Map<string, string>();

  /** The last complete content of each file that exists. */
  get settled(): ReadonlyMap<string, ManifestFile> {
    return this.#settled;
  }

  /** Files whose new version is incomplete; their previous version is used. */
  get cutOff(): readonly string[] {
    return [...this.#cutOff.keys()];
  }

  /** True if the directory contained the file at the last read, complete or not. */
  has(path: string): boolean {
    return this.#settled.has(path) || this.#seen.has(path);
  }

  /** @returns whether the whole directory is known, so that objects in no file can be deleted */
  async update({ files, problems }: DirectoryReading, nowMillis: number): Promise<boolean> {
    let isWhole = problems.size === 0;
    const isUnread = (path: string) =>
      [...problems.keys()].some((place) =>
        place === path || place === "" || (place.endsWith("/") && path.startsWith(place))
      );
    for (const known of [this.#settled, this.#texts, this.#seen, this.#cutOff]) {
      for (const path of known.keys()) if (!files.has(path) && !isUnread(path)) known.delete(path);
    }
    for (const [path, { modifiedMillis, text }] of files) {
      const checksum = checksumOf(text);
      if (this.#settled.get(path)?.checksum === checksum) {
        this.#seen.delete(path);
        this.#cutOff.delete(path);
        continue;
      }
      if (this.#cutOff.get(path) === checksum) {
        isWhole = false;
        continue;
      }
      const seen = seeText(this.#seen.get(path) ?? null, checksum, nowMillis);
      this.#seen.set(path, seen);
      const settleMillis = text.trim() === "" ? EMPTY_SETTLE_MILLIS : SETTLE_MILLIS;
      if (isSettled(seen, { modifiedMillis, nowMillis, settleMillis })) {
        const content = await parseInSlices(path, text);
        this.#seen.delete(path);
        const before = this.#settled.get(path);
        const isShorter = before !== undefined && content.named.size < before.named.size;
        if (isShorter && isCutOff(this.#texts.get(path)!, text)) {
          this.#cutOff.set(path, checksum);
          isWhole = false;
          continue;
        }
        this.#cutOff.delete(path);
        this.#settled.set(path, content);
        this.#texts.set(path, text);
      } else isWhole = false;
    }
    return isWhole;
  }
}

/**
 * True if a text is a prefix of the previous one that ends within a line, like after an interrupted
 * upload. Users remove whole lines.
 */
export function isCutOff(before: string, text: string): boolean {
  return text !== "" && text.length < before.length && before.startsWith(text) &&
    !text.endsWith("\n") && before[text.length] !== "\n";
}
