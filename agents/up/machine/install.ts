/**
 * Installs and uninstalls the systemd service of a server or an agent. It overwrites no file, and
 * removes only unchanged files that it created.
 */
import { createHash } from "node:crypto";
import { dirname, join } from "node:path";
import { OOM_SCORE_ADJ } from "../../flags/oom_flags.ts";
import { mustRun } from "../../machine/program.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { type StartCommand, startCommand } from "./start_command.ts";

export type Role = "server" | "agent";

interface InstalledFile {
  /** Path on the installed machine. */
  readonly path: string;
  /** SHA-256, hexadecimal. */
  readonly digest: string;
}

const UNITS = "/etc/systemd/system";

const ABOUT = {
  server: { text: "Balsa server: Kubernetes control plane and store", after: [], lines: [] },
  agent: {
    text: "Balsa agent: Kubernetes node",
    // At a shutdown, they are stopped after the agent. systemd ignores units that don't exist.
    after: ["containerd.service", "crio.service", "balsa-server.service"],
    // Containers keep running while the agent restarts.
    lines: ["KillMode=process", "Delegate=yes"],
  },
} as const;

export function configPath(role: Role): string {
  return `/etc/balsa/${role}.yaml`;
}

function recordPath(role: Role): string {
  return `/etc/balsa/.${role}-installed.json`;
}

/**
 * @returns paths of the created files.
 * Errors: rejects with StartupError, without leaving files.
 */
export async function install(role: Role, root: string): Promise<readonly string[]> {
  const files = new Map([
    [
      configPath(role),
      `# Flags of balsa ${role} by their names; balsa ${role} --help lists them.\n`,
    ],
    [
      `${UNITS}/balsa-${role}.service`,
      formatUnit(role, await serviceCommand(role)),
    ],
  ]);
  const record: InstalledFile[] = [];
  try {
    for (const [path, text] of files) {
      // An existing configuration file is kept and used.
      if (path === configPath(role) && await isThere(join(root, path))) continue;
      await writeNew(root, path, text);
      record.push({ path, digest: digestOf(text) });
    }
    await writeNew(root, recordPath(role), `${JSON.stringify(record)}\n`);
  } catch (error) {
    for (const { path } of record) await Deno.remove(join(root, path));
    throw error;
  }
  return record.map(({ path }) => path);
}

/** @returns paths of the removed files, and of changed ones, which are kept */
export async function uninstall(
  role: Role,
  root: string,
): Promise<{ readonly removed: readonly string[]; readonly kept: readonly string[] }> {
  const recorded = join(root, recordPath(role));
  const text = await Deno.readTextFile(recorded).catch(() => null);
  if (text === null) {
    throw new StartupError(
      `balsa install ${role} has created nothing here`,
      "name another root with --root if it was installed there",
    );
  }
  const link = join(root, UNITS, `multi-user.target.wants/balsa-${role}.service`);
  if (await Deno.lstat(link).then(() => true, () => false)) {
    throw new StartupError(
      `the service balsa-${role} is still enabled`,
      `run systemctl disable --now balsa-${role} first`,
    );
  }
  const [removed, kept]: string[][] = [[], []];
  for (const { path, digest } of JSON.parse(text) as readonly InstalledFile[]) {
    const now = await Deno.readTextFile(join(root, path)).catch(() => null);
    if (now === null) continue;
    if (digestOf(now) === digest) {
      await Deno.remove(join(root, path));
      removed.push(path);
    } else kept.push(path);
  }
  await Deno.remove(recorded);
  // Only if it contains no other files.
  await Deno.remove(dirname(recorded)).catch(() => {});
  return { removed, kept };
}

/** Uses the installed packages of this process: the service might not be able to download them. */
async function serviceCommand(role: Role): Promise<StartCommand> {
  const { command, environment } = startCommand([role, "--config", configPath(role)]);
  const { denoDir } = JSON.parse(await mustRun([Deno.execPath(), "info", "--json"]));
  return { command, environment: { DENO_DIR: denoDir, ...environment } };
}

/** @param start program and arguments, with any characters */
export function formatUnit(role: Role, { command, environment }: StartCommand): string {
  const { after, lines, text } = ABOUT[role];
  const variables = Object.entries(environment);
  return [
    "[Unit]",
    `Description=${text}`,
    "Wants=network-online.target",
    `After=${["network-online.target", ...after].join(" ")}`,
    "",
    "[Service]",
    ...variables.map(([name, value]) => `Environment=${quote(`${name}=${value}`)}`),
    `ExecStart=${command.map((word) => quote(word).replaceAll("$", "$$$$")).join(" ")}`,
    "Restart=always",
    "RestartSec=2",
    "LimitNOFILE=1048576",
    "TasksMax=infinity",
    `OOMScoreAdjust=${OOM_SCORE_ADJ}`,
    ...lines,
    "",
    "[Install]",
    "WantedBy=multi-user.target",
    "",
  ].join("\n");
}

/** Source: systemd.syntax(7) and systemd.unit(5), specifiers. */
function quote(word: string): string {
  const escaped = word.replaceAll("%", "%%");
  return /^[\w./:=%@+-]+$/.test(escaped) ? escaped : `"${escaped.replace(/["\\]/g, "\\$&")}"`;
}

async function writeNew(root: string, path: string, text: string): Promise<void> {
  const place = join(root, path);
  try {
    await Deno.mkdir(dirname(place), { recursive: true });
    await Deno.writeTextFile(place, text, {
      createNew: true,
      mode: path.startsWith(UNITS) ? 0o644 : 0o600,
    });
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) {
      throw new StartupError(`${place} already exists`, "run balsa uninstall, or move it away");
    }
    const isDenied = error instanceof Deno.errors.PermissionDenied ||
      error instanceof Deno.errors.NotCapable;
    const reason = isDenied ? "permission denied" : (error as Error).message;
    throw new StartupError(`can't write ${place}: ${reason}`, "run this as root, or give --root");
  }
}

function isThere(path: string): Promise<boolean> {
  return Deno.stat(path).then(() => true, () => false);
}

function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
