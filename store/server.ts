/** One member as a command, under etcd's flag names. */
import { denoDeps } from "./deno_runtime.ts";
import { withoutSync } from "./disk/unsynced_disk.ts";
import type { Log } from "./interfaces.ts";
import { ETCD_VERSION, EtcdApi } from "./member/etcd/etcd_api.ts";
import type { TlsFiles } from "./member/config.ts";
import { openMember } from "./member/open.ts";
import { closest } from "./base/flags/flag_table.ts";
import { endpointOf } from "./peer/socket.ts";
import { reasonOf } from "./platform_error.ts";
import { guardConsole } from "./base/process_output.ts";
import { runRestore } from "./restore_command.ts";
import {
  findStrayVariables,
  formatHelp,
  parseServerFlags,
  type ServerSettings,
} from "./server_flags.ts";
import { readThreadLimits } from "./base/threads/cores.ts";
import { readTlsFiles, watchTlsFiles } from "./tls_files.ts";
import type { TlsServerConfig } from "./base/http2/server.ts";
import { parseListenUrl } from "./wire/listen_url.ts";
import { processMetrics } from "./wire/process_metrics.ts";
import { serveEtcd } from "./wire/serve.ts";

/** Shutdown is aborted after this time, because a failing disk can hang forever. */
const STOP_MILLIS = 5_000;

/** A serving member. */
export interface RunningServer {
  /** Ports bound for clients, in the order of the URLs. */
  readonly ports: readonly number[];
  /** Resolves when the member can't continue; only a new process can. */
  readonly failed: Promise<Error>;
  close(): Promise<void>;
}

/** The store's files are private, but a user who can write to their directory can replace them. */
function warnOfSharedDirectory(directory: string, log: Log): void {
  if (((Deno.statSync(directory).mode ?? 0) & 0o022) === 0) return;
  log("warn", "other users can write to the data directory", {
    directory,
    advice: "restrict it with chmod 700",
  });
}

/**
 * Opens the member and serves clients.
 * Errors: rejects with a message that names the flag, file or address at fault.
 */
export async function startServer(settings: ServerSettings): Promise<RunningServer> {
  const { socketThreads } = readThreadLimits();
  const deps = { ...denoDeps({ logLevel: settings.logLevel }), socketThreads };
  if (settings.unsafeNoFsync) {
    deps.disk = withoutSync(deps.disk);
    deps.log("warn", "--unsafe-no-fsync: a crash of the machine can lose or damage the data");
  }
  const { clientTls } = settings;
  const tls = clientTls === null ? null : clientTlsOf(clientTls);
  tryAddresses(settings);
  const opened = await openMember(settings.store, deps);
  try {
    warnOfSharedDirectory(settings.store.dataDirectory, deps.log);
    const serving = await serveEtcd(
      {
        listenClientUrls: settings.listenClientUrls,
        listenMetricsUrls: settings.listenMetricsUrls,
        ...settings.http,
        ...(tls === null ? {} : { tls }),
        processMetrics,
        ...(settings.store.maxRequestBytes === undefined
          ? {}
          : { maxRequestBytes: settings.store.maxRequestBytes }),
      },
      new EtcdApi(opened, deps.timer),
      deps,
    );
    deps.log("info", "serving clients", { urls: settings.listenClientUrls });
    const stopWatching = clientTls === null ? () => {} : watchTlsFiles(
      clientTls,
      deps,
      (contents) => serving.setTls(clientTlsOf(clientTls, contents)),
    );
    return {
      ports: serving.ports,
      failed: opened.member.failed,
      async close() {
        stopWatching();
        await serving.close();
        await opened.close();
      },
    };
  } catch (error) {
    await opened.close();
    throw error;
  }
}

/**
 * Binds each address for a moment, to report mistakes before the member starts.
 * Errors: throws, naming flag and URL.
 */
function tryAddresses({ store, listenClientUrls, listenMetricsUrls }: ServerSettings): void {
  const attempt = (flag: string, url: string, at: { hostname: string; port: number }) => {
    try {
      Deno.listen(at).close();
    } catch (error) {
      throw new Error(`${flag} ${url}: ${reasonOf(error)}`);
    }
  };
  for (const url of store.listenPeerUrls ?? []) {
    const { host: hostname, port } = endpointOf(url);
    attempt("--listen-peer-urls", url, { hostname, port });
  }
  const clientUrls = [
    ...listenClientUrls.map((url) => ["--listen-client-urls", url] as const),
    ...listenMetricsUrls.map((url) => ["--listen-metrics-urls", url] as const),
  ];
  for (const [flag, url] of clientUrls) {
    const address = parseListenUrl(url);
    if (address !== null && address.kind !== "unix") attempt(flag, url, address);
  }
}

function clientTlsOf(files: TlsFiles, contents = readTlsFiles(files)): TlsServerConfig {
  const { cert = "", key = "", ca } = contents;
  return { cert, key, ca, requireCert: files.clientCertAuth };
}

async function main(args: readonly string[]): Promise<number> {
  const environment = Deno.env.toObject();
  if (args[0] === "restore") return await runRestore(args.slice(1), environment);
  if (/^\w/.test(args[0] ?? "") && closest(args[0], ["restore"]) !== null) {
    return refuse([`unknown command ${args[0]} (did you mean restore?)`]);
  }
  const parsed = parseServerFlags(args, environment);
  switch (parsed.kind) {
    case "help":
      console.log(formatHelp());
      return 0;
    case "version":
      console.log(`etcd API ${ETCD_VERSION}`);
      return 0;
    case "problems":
      return refuse(parsed.problems);
    case "settings":
      break;
  }
  guardConsole();
  for (const line of findStrayVariables(environment)) console.error(line);
  try {
    const signal = untilSignal();
    const server = await Promise.race([startServer(parsed.settings), signal]);
    if (server === undefined) return 0;
    const failure = await Promise.race([signal, server.failed]);
    await Promise.race([server.close(), pause(STOP_MILLIS)]);
    return failure === undefined ? 0 : refuse([failure.message]);
  } catch (error) {
    return refuse([error instanceof Error ? error.message : String(error)]);
  }
}

function pause(millis: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, millis));
}

/** @returns the exit code */
function refuse(problems: readonly string[]): number {
  for (const problem of problems) console.error(`store: ${problem}`);
  return 1;
}

function untilSignal(): Promise<void> {
  return new Promise((resolve) => {
    Deno.addSignalListener("SIGTERM", resolve);
    Deno.addSignalListener("SIGINT", resolve);
  });
}

if (import.meta.main) Deno.exit(await main(Deno.args));
