/** Tests of `balsa up`: problems at its start, and how it stops. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { freePort } from "../free_port.ts";
import { balsa, balsaInside, HOLLOW, makeDataDir, run, startCluster } from "../system/cluster.ts";
import { checkStop, requireTool, systemTest } from "../system/tools.ts";
import { assertInTime } from "../time_limit.ts";

const QUIET = ["--cri", "none", "--hollow-nodes", "0"];

systemTest("all invalid flags are reported at the same time, with exit code 1", [], async () => {
  const result = await balsa("up", "--port", "99999", "--cri", "docker", "--hollow-nodes", "x");
  assert.equal(result.code, 1);
  for (const flag of ["--port", "--cri", "--hollow-nodes"]) {
    assert.match(result.stderr, RegExp(flag));
  }
  assert.equal((await balsa("up", "--bogus")).code, 1);
});

systemTest("help and version", [], async () => {
  assert.match((await balsa("help", "up")).stdout, /--data-dir/);
  assert.equal((await balsa("help", "up")).code, 0);
  assert.match((await balsa("version")).stdout, /^balsa \d+\.\d+\.\d+ \(Kubernetes v1\.37\.\d+\)/);
});

systemTest(
  "a port in use and a locked data directory are reported, and no data is lost",
  [],
  async () => {
    const dataDir = await makeDataDir();
    const other = await makeDataDir();
    const port = freePort();
    const cluster = await startCluster({ dataDir, port, flags: QUIET });
    try {
      const busy = await balsa("up", "--data-dir", other, "--port", String(port), ...QUIET);
      assert.equal(busy.code, 1);
      assert.match(busy.stderr, new RegExp(`port ${port} .*in use[\\s\\S]*--port`));
      const locked = await balsa(
        "up",
        "--data-dir",
        dataDir,
        "--port",
        String(freePort()),
        ...QUIET,
      );
      assert.equal(locked.code, 1);
      assert.match(locked.stderr, /in use by another process/);
      const started = performance.now();
      assert.equal(await cluster.stop(), 0);
      assertInTime("stopping", performance.now() - started, 5_000);
      const again = await startCluster({ dataDir, port, flags: QUIET });
      assert.equal(await again.stop(), 0);
    } finally {
      await Deno.remove(dataDir, { recursive: true });
      await Deno.remove(other, { recursive: true });
    }
  },
);

systemTest("a restart that omits --hollow-nodes warns of the nodes that stop", [], async () => {
  await using stack = new AsyncDisposableStack();
  const dataDir = stack.adopt(await makeDataDir(), (it) => Deno.remove(it, { recursive: true }));
  const outputOf = async (...flags: string[]) => {
    const cluster = await startCluster({ dataDir, port: freePort(), flags: [...HOLLOW, ...flags] });
    assert.equal(await cluster.stop(), 0);
    return cluster.printed();
  };
  assert.doesNotMatch(await outputOf("--hollow-nodes", "5"), /NotReady/);
  assert.match(await outputOf(), /become NotReady: hollow-3 and 1 more; repeat its --hollow-nodes/);
});

systemTest(
  "the commands that balsa up prints work unchanged in any directory",
  ["kubectl-1.36", "etcdctl-3.5"],
  async () => {
    const directory = await makeDataDir();
    const flags = ["--cri", "none", "--etcd-port", "0"];
    const dataDir = join(directory, "a user's data");
    const cluster = await startCluster({ dataDir, port: freePort(), flags });
    try {
      const commands = cluster.printed().match(/(?<=^( {2}next)? +)(export|kubectl|etcdctl) .*$/gm);
      assert.equal(commands?.length, 3, cluster.printed());
      const programs = [requireTool("kubectl-1.36"), requireTool("etcdctl-3.5")].map(dirname);
      const script = ["cd /", `PATH=${programs.join(":")}:$PATH`, "set -e", ...commands].join("\n");
      const { stdout, stderr } = await run("sh", ["-c", script], { env: { HOME: directory } });
      assert.match(stdout, /hollow-2 +Ready[\s\S]*\/registry\//, stderr);
      const url = /https:\/\/\S+(?= --cacert)/.exec(commands[2])![0];
      const plain = [
        "--endpoints",
        url.replace("https", "http"),
        "--command-timeout=2s",
        "get",
        "/",
      ];
      const refused = await run(requireTool("etcdctl-3.5"), plain);
      assert.notEqual(refused.code, 0, "a client without a certificate is let in");
    } finally {
      await checkStop(cluster);
      await Deno.remove(directory, { recursive: true });
    }
  },
);

systemTest(
  "--write-kubeconfig adds the cluster to a file with others",
  ["kubectl-1.36"],
  async () => {
    const directory = await makeDataDir();
    const kubeconfig = join(directory, "config");
    const kubectl = async (...args: string[]) => {
      const flags = ["--kubeconfig", kubeconfig, ...args];
      const { code, stdout, stderr } = await run(requireTool("kubectl-1.36"), flags, {
        env: { HOME: directory },
      });
      assert.equal(code, 0, stderr);
      return stdout.trim();
    };
    await kubectl("config", "set-cluster", "prod", "--server=https://prod.example");
    await kubectl("config", "set-context", "prod", "--cluster=prod", "--namespace=web");
    const flags = [...QUIET, "--write-kubeconfig", kubeconfig];
    const options = { dataDir: join(directory, "data"), port: freePort(), flags };
    try {
      assert.equal(await (await startCluster(options)).stop(), 0);
      await kubectl("config", "use-context", "prod");
      const cluster = await startCluster(options);
      await cluster.shows(/kubectl --context kubernetes-admin@balsa get nodes/);
      assert.equal(await kubectl("config", "current-context"), "prod", "the user's choice stays");
      assert.equal(
        await kubectl("config", "get-contexts", "-o", "name"),
        "kubernetes-admin@balsa\nprod",
      );
      assert.equal(
        await kubectl("--context", "kubernetes-admin@balsa", "get", "--raw", "/readyz"),
        "ok",
      );
      assert.equal(await cluster.stop(), 0);
      await Deno.writeTextFile(kubeconfig, "my notes");
      const refused = await balsa("up", "--data-dir", options.dataDir, "--port", "0", ...flags);
      assert.deepEqual([refused.code, refused.stdout], [1, ""]);
      assert.match(
        refused.stderr,
        /^balsa up: --write-kubeconfig \S+: this is not a kubeconfig;.*\n$/,
      );
      assert.equal(await Deno.readTextFile(kubeconfig), "my notes");
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
);

systemTest("a low limit of open files is reported, with advice to raise it", [], async () => {
  const dataDir = await makeDataDir();
  const limit = ["prlimit", "--nofile=30"];
  const { code, stderr } = await balsaInside(limit, "up", "--data-dir", dataDir, ...QUIET);
  assert.equal(code, 1);
  assert.match(stderr, /Too many open files; raise the limit, as with ulimit -n 4096/);
  await Deno.remove(dataDir, { recursive: true });
});

systemTest("an unusable data directory is reported by path", [], async () => {
  const dataDir = await makeDataDir();
  const file = join(dataDir, "file");
  await Deno.writeTextFile(file, "not a directory");
  const result = await balsa("up", "--data-dir", file, "--port", "0", ...QUIET);
  assert.equal(result.code, 1);
  assert(result.stderr.includes(file), result.stderr);
  await Deno.remove(dataDir, { recursive: true });
});

systemTest(
  "a corrupt log prevents the start, is reported with file and offset, and is not changed",
  [],
  async () => {
    const dataDir = await makeDataDir();
    const cluster = await startCluster({ dataDir, port: freePort(), flags: QUIET });
    await cluster.kill();
    const wal = await firstLog(join(dataDir, "store"));
    const bytes = await Deno.readFile(wal);
    // Early in the log, so that good records follow: damage, not a torn tail.
    for (let i = 0; i < 8; i++) bytes[600 + i] ^= 0xff;
    await Deno.writeFile(wal, bytes);
    const result = await balsa("up", "--data-dir", dataDir, "--port", "0", ...QUIET);
    assert.equal(result.code, 1);
    assert(result.stderr.includes(wal), result.stderr);
    assert.match(result.stderr, /offset \d+|byte \d+/);
    assert.deepEqual(await Deno.readFile(wal), bytes);
    await Deno.remove(dataDir, { recursive: true });
  },
);

async function firstLog(directory: string): Promise<string> {
  const found: string[] = [];
  const visit = (path: string) => {
    for (const entry of Deno.readDirSync(path)) {
      if (entry.isDirectory) visit(join(path, entry.name));
      else if (entry.name.endsWith(".wal")) found.push(join(path, entry.name));
    }
  };
  await Promise.resolve(visit(directory));
  assert(found.length > 0, `no .wal file below ${directory}`);
  return found.sort()[0];
}
