/**
 * Certificate files that are rotated while the process runs. A key that doesn't match the
 * certificate, as between the two writes of a rotation, is not used: the last valid pair stays in
 * use.
 * Source: etcd reads its files at each handshake; polling once per second has the same effect.
 */
import { readFileSync } from "node:fs";
import type { TlsFiles } from "./member/config.ts";
import { decodeText } from "./base/files/decode_text.ts";
import { followFiles } from "./base/files/followed_file.ts";
import { isKeyOf, parseCertificate, selectPem } from "./base/tls/pem.ts";
import { reasonOf } from "./platform_error.ts";
import type { Log, Timer } from "./interfaces.ts";

const POLL_MILLIS = 1_000;

/** PEM texts; absent if no file is named. */
export interface TlsContents {
  readonly cert?: string;
  readonly key?: string;
  readonly ca?: string;
}

/**
 * @param read returns the text of a file
 * Errors: throws an error that names the file and its problem.
 */
export function readTlsFiles(files: TlsFiles, read = readPem): TlsContents {
  const { certFile, keyFile, trustedCaFile } = files;
  const contents = {
    ...(certFile === "" ? {} : { cert: selectPem(read(certFile), "certificate") }),
    ...(keyFile === "" ? {} : { key: selectPem(read(keyFile), "private key") }),
    ...(trustedCaFile === "" ? {} : { ca: selectPem(read(trustedCaFile), "certificate") }),
  };
  const { cert, key, ca } = contents;
  if (cert !== undefined) parse(certFile, "certificate", () => parseCertificate(cert));
  if (cert !== undefined && key !== undefined) {
    const isPair = parse(keyFile, "private key", () => isKeyOf(cert, key));
    if (!isPair) throw new Error(`${keyFile} is not the key of ${certFile}`);
  }
  if (ca !== undefined) parse(trustedCaFile, "certificate", () => parseCertificate(ca));
  return contents;
}

function readPem(path: string): string {
  try {
    const decoded = decodeText(readFileSync(path));
    if (decoded.kind === "malformed") throw new Error(decoded.message);
    return decoded.text;
  } catch (error) {
    throw new Error(`can't read ${path}: ${reasonOf(error)}`, { cause: error });
  }
}

function parse<T>(path: string, what: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new Error(`${path} holds no ${what} in PEM form`, { cause: error });
  }
}

/**
 * Calls `use` whenever the files have changed, and are complete and valid.
 * @returns a function that stops it
 */
export function watchTlsFiles(
  files: TlsFiles,
  deps: { readonly timer: Timer; readonly log: Log },
  use: (contents: TlsContents) => void,
): () => void {
  const paths = [files.certFile, files.keyFile, files.trustedCaFile].filter((path) => path !== "");
  return followFiles(paths, paths.map(readPem), {
    every: (check) => deps.timer.every(POLL_MILLIS, check),
    use(texts) {
      use(readTlsFiles(files, (path) => texts[paths.indexOf(path)]));
      deps.log("info", "reloaded certificate files", { file: files.certFile });
    },
    fail(detail, isRepeated) {
      if (isRepeated) return;
      deps.log("warn", "can't reload certificate files; the previous ones stay in use", { detail });
    },
  });
}
