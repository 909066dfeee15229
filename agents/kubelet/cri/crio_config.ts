/**
 * The effective configuration of a running CRI-O. The CRI reports only a part of it; its socket also
 * serves all of it over HTTP, as TOML. Source: CRI-O's server/inspect.go, crio.conf(5).
 */
import { messageOf } from "../../machine/log.ts";
import { StartupError } from "../../machine/startup_error.ts";

const TIMEOUT_MILLIS = 30_000;

/** The settings that Balsa uses; a text is empty if it is not set. */
export interface CrioConfig {
  /** The socket, as CRI-O names it. */
  readonly listen: string;
  readonly pluginDirs: readonly string[];
  readonly root: string;
  readonly runRoot: string;
  readonly imageStore: string;
  readonly storageDriver: string;
  readonly storageOptions: readonly string[];
  readonly signaturePolicy: string;
  readonly globalAuthFile: string;
}

/** Errors: rejects with StartupError. */
export async function readCrioConfig(socketPath: string): Promise<CrioConfig> {
  try {
    using client = Deno.createHttpClient({ proxy: { transport: "unix", path: socketPath } });
    const signal = AbortSignal.timeout(TIMEOUT_MILLIS);
    // Deno resolves the host although it uses the socket, which takes long on a machine without DNS.
    const response = await fetch("http://127.0.0.1/config", { client, signal } as RequestInit);
    const text = await response.text();
    if (!response.ok) throw new Error(`status ${response.status}`);
    return parseCrioConfig(text);
  } catch (error) {
    throw new StartupError(
      `can't read the configuration of CRI-O at unix://${socketPath}: ${messageOf(error)}`,
      "check that crio status config prints it",
    );
  }
}

/** PURE. CRI-O writes each of these keys once, on one line, with a value that is also JSON. */
function parseCrioConfig(toml: string): CrioConfig {
  const value = <T>(key: string, absent: T): T => {
    const text = new RegExp(`^\\s*${key} = (.+)$`, "m").exec(toml)?.[1];
    return text === undefined ? absent : JSON.parse(text);
  };
  if (value("root", "") === "") throw new Error("it names no root directory");
  return {
    listen: value("listen", ""),
    pluginDirs: value("plugin_dirs", []),
    root: value("root", ""),
    runRoot: value("runroot", ""),
    imageStore: value("imagestore", ""),
    storageDriver: value("storage_driver", ""),
    storageOptions: value("storage_option", []),
    signaturePolicy: value("signature_policy", ""),
    globalAuthFile: value("global_auth_file", ""),
  };
}
