/** The log of every component. Values must not contain secrets. */
import { escapeControls, lineWriter } from "../../store/base/process_output.ts";
import { isLogged } from "../../store/base/verbosity.ts";

export { droppedLines, escapeControls, guardConsole } from "../../store/base/process_output.ts";
export {
  changeVerbosity,
  currentVerbosity,
  isVerbose,
  setVerbosity,
  VERBOSITY,
} from "../../store/base/verbosity.ts";

export type LogLevel = "debug" | "info" | "warn" | "error";

/** Writes a structured log line; values must not contain secrets. */
export type Log = (level: LogLevel, message: string, fields?: Record<string, unknown>) => void;

/**
 * Writes each message as one line to standard error: time, level, message, fields as key=value. A
 * line that can't be written is dropped; the number of dropped lines is logged when writing works
 * again.
 * @param least minimum level at verbosity 0
 */
export function stderrLog(least: LogLevel): Log {
  const format = (level: LogLevel, message: string, fields?: Record<string, unknown>) =>
    formatLogLine(new Date().toISOString(), { level, message, fields });
  const write = lineWriter((lines, reason) => {
    return format("warn", "dropped log lines that could not be written", { lines, reason });
  });
  return (level, message, fields) => {
    if (isLogged(level, least)) write(format(level, message, fields));
  };
}

/**
 * Escapes text of users in messages and fields, so that the result is always one line.
 * @param time ISO 8601
 */
export function formatLogLine(
  time: string,
  { level, message, fields = {} }: {
    readonly level: LogLevel;
    readonly message: string;
    readonly fields?: Record<string, unknown>;
  },
): string {
  const rest = Object.entries(fields).map(([key, value]) => ` ${key}=${formatValue(value)}`);
  return escapeControls(`${time} ${level.padEnd(5)} ${message}${rest.join("")}`);
}

function formatValue(value: unknown): string {
  if (value instanceof Error) return JSON.stringify(value.message);
  const text = typeof value === "bigint" ? value.toString(16) : String(
    typeof value === "object" ? JSON.stringify(value) : value,
  );
  return /^[\w./:@+-]*$/.test(text) ? text : JSON.stringify(text);
}

/** Text of a caught value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Logs why something fails, but not the same reason again and again.
 * @returns call it with the reason of each failure, and with null after a success
 */
export function logOnce(log: (reason: string) => void): (reason: string | null) => void {
  let logged: string | null = null;
  return (reason) => {
    if (reason !== null && reason !== logged) log(reason);
    logged = reason;
  };
}
