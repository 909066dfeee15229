/** The store's dependencies on Deno: clock, randomness, log and disk. */
import { createPollingTurns } from "./base/deno/polling_turns.ts";
import { createDenoDisk } from "./disk/deno_disk.ts";
import { hexJson } from "./hex_json.ts";
import type { Disk, Log, LogLevel, PeerNetwork, Timer } from "./interfaces.ts";
import { lineWriter } from "./base/process_output.ts";
import type { Random } from "./raft/types.ts";
import { readThreadLimits } from "./base/threads/cores.ts";
import { isLogged } from "./base/verbosity.ts";

/** The host services that a member needs. */
export interface StoreDeps {
  readonly disk: Disk;
  readonly timer: Timer;
  readonly random: Random;
  readonly log: Log;
  /** Default TCP. */
  readonly network?: PeerNetwork;
}

/**
 * @param options.logLevel least level written to standard error, default "warn"
 * @returns the real ports
 * Errors: throws if BALSA_CORES is invalid.
 */
export function denoDeps(options: { readonly logLevel?: LogLevel } = {}): StoreDeps {
  return {
    disk: createDenoDisk(readThreadLimits()),
    timer: createDenoTimer(),
    random: createDenoRandom(),
    log: createDenoLog(options.logLevel ?? "warn"),
  };
}

function createDenoTimer(): Timer {
  return {
    now: () => performance.now(),
    wallNow: () => Date.now(),
    every(intervalMillis, callback) {
      const timer = setInterval(callback, intervalMillis);
      return () => clearInterval(timer);
    },
    after(delayMillis, callback) {
      const timer = setTimeout(callback, delayMillis);
      return () => clearTimeout(timer);
    },
    soon: createPollingTurns(),
  };
}

function createDenoRandom(): Random {
  const words = new Uint32Array(64);
  let used = words.length;
  return {
    nextInt(below) {
      if (used === words.length) {
        crypto.getRandomValues(words);
        used = 0;
      }
      return Math.floor(words[used++] / 2 ** 32 * below);
    },
  };
}

/** One JSON object per line. */
export function createDenoLog(least: LogLevel): Log {
  const write = lineWriter((lines, reason) => {
    return formatJsonLine("warn", "dropped log lines that could not be written", { lines, reason });
  });
  return (level, message, fields = {}) => {
    if (isLogged(level, least)) write(formatJsonLine(level, message, fields));
  };
}

function formatJsonLine(level: LogLevel, message: string, fields: object): string {
  return hexJson({ time: new Date().toISOString(), level, message, ...fields });
}
