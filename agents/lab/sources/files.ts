/** Reads manifests and recordings. */
import { StartupError } from "../../machine/startup_error.ts";
import { fileProblem, readTextFile } from "../../machine/text_file.ts";
import { type ReadEvents, readEvents } from "../simulation/recording/format.ts";
import type { ManifestFile } from "../simulation/traces/manifests.ts";

const MAX_MANIFEST_BYTES = 1024 * 2 ** 20;
const RECORDING_START_BYTES = 100;

/** Errors: rejects with TextFileError. */
export function readManifestFiles(names: readonly string[]): Promise<ManifestFile[]> {
  return Promise.all(names.map(async (name) => ({
    name,
    text: await readTextFile(name, { limitBytes: MAX_MANIFEST_BYTES }),
  })));
}

/** Errors: rejects with StartupError. */
export async function readRecording(file: string): Promise<ReadEvents> {
  const bytes = await Deno.readFile(file).catch((error: Error) => {
    throw new StartupError(`${file}: ${fileProblem(error)}`);
  });
  return await named(file, () => readEvents(bytes));
}

/** True if a file has the format of `balsa record` and `balsa trace`. */
export async function isRecording(path: string): Promise<boolean> {
  try {
    using file = await Deno.open(path);
    const start = new Uint8Array(RECORDING_START_BYTES);
    await file.read(start);
    return new TextDecoder().decode(start).includes("formatVersion");
  } catch {
    // The reader of the trace reports the reason.
    return false;
  }
}

/** Adds the file's name to its syntax errors. */
export async function named<T>(name: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof SyntaxError) throw new StartupError(`${name}: ${error.message}`);
    throw error;
  }
}
