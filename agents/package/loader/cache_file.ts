/**
 * The file with the scripts of one command and their compiled code: the CRC-32 of the rest, the length
 * of a JSON index, the index, and then the text and the code of each script. As with Deno's own cache,
 * a file that can't be read or written only makes a start slower.
 */
import { crc32 } from "node:zlib";

export interface CachedScript {
  readonly text: Uint8Array;
  readonly code: Uint8Array;
}

export interface CodeCache {
  /** False if the process that wrote it ended early, perhaps before the command's main work. */
  readonly isSettled: boolean;
  readonly scripts: ReadonlyMap<string, CachedScript>;
}

type Index = [build: string, isSettled: boolean, [name: string, text: number, code: number][]];

const EMPTY: CodeCache = { isSettled: false, scripts: new Map() };

/**
 * @param program absolute path
 * @param argument the first one; each command has its own file
 * @returns a path in Deno's cache directory; null if there is no such directory
 */
export function cachePathOf(program: string, argument = ""): string | null {
  const [own, caches, home] = ["DENO_DIR", "XDG_CACHE_HOME", "HOME"].map((it) => Deno.env.get(it));
  const inHome = Deno.build.os === "darwin" ? "Library/Caches" : ".cache";
  const directory = own || (caches ? `${caches}/deno` : home && `${home}/${inHome}/deno`);
  const command = /^[a-z][a-z-]{0,30}$/.test(argument) ? argument : "no-command";
  return directory ? `${directory}/balsa${program}/${command}` : null;
}

/** @returns an empty cache if the file is missing, damaged, of another build, or not private */
export function readCache(path: string | null, build: string): CodeCache {
  if (path === null) return EMPTY;
  try {
    const bytes = readOwnFile(path);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    // V8 does not verify the code that it is given.
    if (view.getUint32(0) !== crc32(bytes.subarray(4))) return EMPTY;
    let at = 8;
    const take = (length: number) => bytes.subarray(at, at += length);
    const head = take(view.getUint32(4));
    const [writer, isSettled, sizes]: Index = JSON.parse(new TextDecoder().decode(head));
    const scripts = new Map(
      sizes.map(([name, text, code]) => [name, { text: take(text), code: take(code) }]),
    );
    return writer === build ? { isSettled, scripts } : EMPTY;
  } catch {
    return EMPTY;
  }
}

/**
 * The cache directory can be another user's, as with `sudo -E`.
 * Errors: throws if the file can't be read, or another user can change it.
 */
function readOwnFile(path: string): Uint8Array {
  using file = Deno.openSync(path);
  const { mode, size, uid } = file.statSync();
  if (uid !== Deno.uid() || (mode! & 0o022) !== 0) throw new Error(`${path} is not private`);
  const bytes = new Uint8Array(size);
  for (let at = 0; at < size;) at += file.readSync(bytes.subarray(at)) ?? size;
  return bytes;
}

/** Replaces the file at once, because other processes may be reading it. */
export function writeCache(path: string | null, build: string, cache: CodeCache): void {
  if (path === null) return;
  const draft = `${path}.${crypto.randomUUID()}`;
  try {
    Deno.mkdirSync(path.slice(0, path.lastIndexOf("/")), { recursive: true, mode: 0o700 });
    using file = Deno.openSync(draft, { write: true, createNew: true, mode: 0o600 });
    try {
      for (const part of encodeCache(build, cache)) {
        for (let at = 0; at < part.length;) at += file.writeSync(part.subarray(at));
      }
      Deno.renameSync(draft, path);
    } catch {
      Deno.removeSync(draft);
    }
  } catch {
    // The directory is read-only.
  }
}

function encodeCache(build: string, { isSettled, scripts }: CodeCache): Uint8Array[] {
  const index: Index = [
    build,
    isSettled,
    [...scripts].map(([name, { text, code }]) => [name, text.length, code.length]),
  ];
  const head = new TextEncoder().encode(JSON.stringify(index));
  const contents = [...scripts.values()].flatMap(({ text, code }) => [text, code]);
  const parts = [bigEndian(head.length), head, ...contents];
  return [bigEndian(parts.reduce((sum, part) => crc32(part, sum), 0)), ...parts];
}

function bigEndian(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);
}
