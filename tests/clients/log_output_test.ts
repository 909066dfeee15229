/**
 * Tests of servers whose standard output and error can't be written: a full disk, a closed pipe.
 */
import assert from "node:assert/strict";
import { request } from "node:https";
import { startCommand } from "../../agents/machine/start_command.ts";
import { freePort } from "../free_port.ts";
import { projectRoot } from "../source_tree.ts";
import { makeDataDir } from "../system/cluster.ts";
import { writeCertificates } from "../system/store/certificates.ts";
import { systemTest } from "../system/tools.ts";
import { until } from "../until.ts";

/** Runs a task of deno.json as users do. */
function startTask(task: "balsa" | "store", args: readonly string[], output: "full" | "closed") {
  const { command, environment: env } = startCommand(args, task);
  const script = output === "full" ? 'exec "$@" >/dev/full 2>&1' : 'exec "$@"';
  const child = new Deno.Command("sh", {
    args: ["-c", script, "sh", ...command],
    env,
    cwd: projectRoot(),
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  // As `| head -1` or a `tee` that has ended.
  void child.stdout.cancel();
  void child.stderr.cancel();
  return child;
}

async function untilServed(child: Deno.ChildProcess, get: () => Promise<number>) {
  let exited: Deno.CommandStatus | null = null;
  void child.status.then((status) => exited = status);
  await until(async () => {
    assert.equal(exited, null, "the server exited");
    return await get().catch(() => 0) === 200;
  }, 100);
}

/** @returns the response's status */
function getHttps(
  port: number,
  path: string,
  client: { readonly cert?: string; readonly key?: string } = {},
): Promise<number> {
  return new Promise((resolve, reject) => {
    const options = { host: "127.0.0.1", port, path, rejectUnauthorized: false, agent: false };
    request({ ...options, ...client }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    }).on("error", reject).end();
  });
}

for (const output of ["full", "closed"] as const) {
  const where = output === "full" ? "on a full disk" : "in a closed pipe";

  systemTest(`balsa up continues with its log ${where}`, [], async () => {
    const dataDir = await makeDataDir();
    const port = freePort();
    const flags = ["--data-dir", dataDir, "--port", String(port), "--cri", "none"];
    const child = startTask("balsa", ["up", ...flags], output);
    try {
      await untilServed(child, () => getHttps(port, "/readyz"));
      // A certificate of an unknown CA is a line of the log.
      const files = await writeCertificates(dataDir);
      const [cert, key] = await Promise.all(
        [files.cert, files.key].map((path) => Deno.readTextFile(path)),
      );
      for (let i = 0; i < 3; i++) assert.equal(await getHttps(port, "/api", { cert, key }), 401);
      assert.equal(await getHttps(port, "/readyz"), 200);
      child.kill("SIGTERM");
      assert.equal((await child.status).code, 0);
    } finally {
      await end(child);
      await Deno.remove(dataDir, { recursive: true });
    }
  });

  systemTest(`the store continues with its log ${where}`, [], async () => {
    const dataDir = await makeDataDir();
    const url = `http://127.0.0.1:${freePort()}`;
    const flags = ["--data-dir", dataDir, "--log-level", "debug"];
    const urls = ["--listen-client-urls", url, "--advertise-client-urls", url];
    const peers = ["--listen-peer-urls", `http://127.0.0.1:${freePort()}`];
    const child = startTask("store", [...flags, ...urls, ...peers], output);
    try {
      const getStatus = async (path: string) => {
        const response = await fetch(url + path);
        const text = await response.text();
        if (path === "/metrics") assert.match(text, /^balsa_log_lines_dropped_total [1-9]/m);
        return response.status;
      };
      await untilServed(child, () => getStatus("/health"));
      assert.equal(await getStatus("/metrics"), 200);
      child.kill("SIGTERM");
      assert.equal((await child.status).code, 0);
    } finally {
      await end(child);
      await Deno.remove(dataDir, { recursive: true });
    }
  });
}

async function end(child: Deno.ChildProcess): Promise<void> {
  try {
    child.kill("SIGKILL");
  } catch {
    // It has exited already.
  }
  await child.status;
}
