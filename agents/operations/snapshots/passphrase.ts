/**
 * The passphrase of snapshots: from a file, a variable, the keyboard, or one made for the cluster;
 * not from the command line, where other users could read it. It is never printed.
 */
import { join } from "node:path";
import { writeSecret } from "../../apiserver/auth/ca.ts";
import { nullIfMissing, readTextFile } from "../../machine/text_file.ts";
import { StartupError } from "../../machine/startup_error.ts";

const VARIABLE = "BALSA_SNAPSHOT_PASSPHRASE";
const OWN_FILE = "snapshot-passphrase";
const MADE_BYTES = 24;

export interface FoundPassphrase {
  readonly text: string;
  /**
   * The cluster's own file, which users need to copy; null if they set the passphrase themselves.
   */
  readonly ownFile: string | null;
}

/** File with the passphrase that was generated for the cluster. */
export function passphraseFile(dataDir: string): string {
  return join(dataDir, OWN_FILE);
}

/**
 * The passphrase for encryption; if none is set, the cluster's own one, which is generated if
 * missing.
 * Errors: rejects with StartupError or TextFileError.
 */
export async function passphraseFor(
  dataDir: string,
  file: string | null,
): Promise<FoundPassphrase> {
  const given = await givenPassphrase(file);
  if (given !== null) return { text: given, ownFile: null };
  const ownFile = passphraseFile(dataDir);
  // It must not be replaced: without the old passphrase no earlier snapshot can be restored.
  if (await Deno.stat(ownFile).catch(nullIfMissing) === null) {
    const bytes = crypto.getRandomValues(new Uint8Array(MADE_BYTES));
    await writeSecret(ownFile, `${bytes.toBase64({ alphabet: "base64url" })}\n`);
  }
  return { text: await readPassphrase(ownFile), ownFile };
}

/**
 * The passphrase for decryption, from the file, the environment or a prompt.
 * Errors: rejects with StartupError or TextFileError.
 */
export async function askPassphrase(file: string | null): Promise<string> {
  const given = await givenPassphrase(file);
  if (given !== null) return given;
  if (!Deno.stdin.isTerminal()) {
    throw new StartupError(
      "the snapshot's passphrase is needed",
      `set --snapshot-passphrase-file to the file that contains it, or set ${VARIABLE}`,
    );
  }
  await Deno.stderr.write(new TextEncoder().encode("Passphrase of the snapshot: "));
  return await readUnseen();
}

async function givenPassphrase(file: string | null): Promise<string | null> {
  if (file !== null) return await readPassphrase(file);
  return Deno.env.get(VARIABLE) || null;
}

async function readPassphrase(file: string): Promise<string> {
  const text = (await readTextFile(file)).replace(/\n+$/, "");
  if (text === "") throw new StartupError(`${file} is empty`, "write the passphrase to it");
  return text;
}

/** Reads a line from the terminal without echo. */
async function readUnseen(): Promise<string> {
  const bytes: number[] = [];
  const [chunk, enter, erase, interrupt] = [new Uint8Array(256), 13, 127, 3];
  Deno.stdin.setRaw(true);
  try {
    for (;;) {
      const count = await Deno.stdin.read(chunk);
      for (const byte of chunk.subarray(0, count ?? 0)) {
        if (byte === interrupt) throw new StartupError("nothing was restored");
        if (byte === enter || byte === 10) return new TextDecoder().decode(Uint8Array.from(bytes));
        if (byte === erase) bytes.pop();
        else bytes.push(byte);
      }
      if (count === null) return new TextDecoder().decode(Uint8Array.from(bytes));
    }
  } finally {
    Deno.stdin.setRaw(false);
    console.error("");
  }
}
