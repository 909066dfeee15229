/**
 * Rereads a file while it is in use. If a program is still writing it, the caller keeps the last
 * valid text and logs the reason.
 */
import { isSettled, type SeenText, seeText } from "./settled_text.ts";
import { readDatedText, readTextFile, TextFileError } from "./text_file.ts";

/** A text is complete after this time without a write; its reader waits meanwhile. */
const TIMES = { settleMillis: 1_500, oldMillis: 1_500 };
const POLL_MILLIS = 100;
const LONGEST_WAIT_MILLIS = 6_000;

/**
 * Reads the complete text of a file that a program might be writing.
 * @param current the text in use, returned immediately if the file is unchanged; null = none
 * @param options.emptyMillis time without a write after which an empty file is complete too
 * Errors: rejects with TextFileError, also for a file that is not complete.
 */
export async function readFollowed(
  path: string,
  current: string | null = null,
  { emptyMillis = Infinity }: { readonly emptyMillis?: number } = {},
): Promise<string> {
  const start = performance.now();
  for (let seen: SeenText | null = null;;) {
    const { modifiedMillis, text } = await readDatedText(path);
    if (text === current) return text;
    const nowMillis = Date.now();
    seen = seeText(seen, text, nowMillis);
    const isComplete = isSettled(seen, { modifiedMillis, nowMillis, ...TIMES });
    const unwrittenMillis = Math.max(0, nowMillis - modifiedMillis);
    if (isComplete && text.trim() === "" && unwrittenMillis < emptyMillis) {
      throw new TextFileError(path, "the file is empty");
    }
    if (isComplete) return text;
    if (performance.now() - start > LONGEST_WAIT_MILLIS) {
      throw new TextFileError(path, "the file is being written");
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MILLIS));
  }
}

/**
 * @returns a function that reads the file; from the second call on it waits as `readFollowed` does
 */
export function followText(path: string): () => Promise<string> {
  let last: string | null = null;
  return async () =>
    last = last === null ? await readTextFile(path) : await readFollowed(path, last);
}

export interface FileFollower {
  /** As for `readFollowed`. */
  readonly emptyMillis?: number;
  /** Starts the periodic checks; returns a function that stops them. */
  every(check: () => void): () => void;
  /** If it fails, the next check repeats it: a server in a text can be unavailable for a time. */
  use(texts: readonly string[]): void | Promise<void>;
  /** @param isRepeated whether the previous check failed for the same reason */
  fail(reason: string, isRepeated: boolean): void;
}

/**
 * Calls `use` with the complete texts of all files whenever one of them differs from the text in use.
 * @param texts the texts in use, one for each path
 * @returns a function that stops it
 */
export function followFiles(
  paths: readonly string[],
  texts: readonly string[],
  { emptyMillis, every, use, fail }: FileFollower,
): () => void {
  let checking: Promise<void> | null = null;
  let failure: string | null = null;
  let isStopped = false;
  const check = async () => {
    const next: string[] = [];
    for (const [at, path] of paths.entries()) {
      next.push(await readFollowed(path, texts[at], { emptyMillis }));
    }
    if (!isStopped && next.some((text, at) => text !== texts[at])) await use(next);
    texts = next;
    failure = null;
  };
  const report = ({ message }: Error) => {
    if (!isStopped) fail(message, message === failure);
    failure = message;
  };
  const stop = every(() => checking ??= check().catch(report).finally(() => checking = null));
  return () => {
    isStopped = true;
    stop();
  };
}
