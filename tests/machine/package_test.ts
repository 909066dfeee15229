/**
 * Tests of the npm package and the release archive: packed, installed outside a checkout, and used as
 * a command and as a library.
 */
import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { filesIn } from "../../agents/package/files.ts";
import { hashFile, type Manifest } from "../../agents/operations/upgrade/release.ts";
import { projectRoot } from "../source_tree.ts";
import { checkRewriting } from "./bundle_checks.ts";
import { checkLibraries } from "./library_checks.ts";
import { checkUp } from "./node_checks.ts";
import { checkCluster, checkPacked, isolated } from "./packed_checks.ts";
import { releaseArchive } from "./release_archive.ts";
import { RUNTIME_NEEDS } from "../system/runtime/start.ts";
import { requireTool, systemTest } from "../system/tools.ts";
import { withMachines } from "../system/two_machines.ts";

interface Ended {
  readonly success: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

async function attempt(words: readonly string[], cwd: string): Promise<Ended> {
  const [program, ...args] = words;
  const { success, stdout, stderr } = await new Deno.Command(program, { args, cwd }).output();
  const [text, complaint] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  return { success, stdout: text, stderr: complaint };
}

async function run(words: readonly string[], cwd: string): Promise<string> {
  const { success, stdout, stderr } = await attempt(words, cwd);
  assert(success, `${words.join(" ")}: ${stdout}${stderr}`);
  return stdout;
}

async function withDirectory(work: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  try {
    await work(directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/** Packages in npm's cache need no registry. */
const INSTALL = ["install", "--global", "--prefer-offline", "--no-audit", "--prefix"];

const NEEDS = [
  "npm",
  "node-18",
  "root",
  "curl",
  "kubectl-1.36",
  "nft",
  "conntrack",
  ...RUNTIME_NEEDS,
] as const;

systemTest(
  "the npm package contains the balsa command and its libraries",
  NEEDS,
  (t) =>
    withDirectory(async (directory) => {
      const npm = requireTool("npm");
      const pack = [npm, "pack", "--silent", "--pack-destination", directory];
      const tarball = join(directory, (await run(pack, projectRoot())).trim());
      const prefix = join(directory, "installed");
      await run([npm, ...INSTALL, prefix, tarball], directory);
      const version = await run([join(prefix, "bin/balsa"), "version"], directory);
      assert.match(version, /^balsa \d+\.\d+\.\d+ \(Kubernetes v1\.37/);

      const modules = join(prefix, "lib/node_modules");
      await Deno.stat(join(modules, "@balsa/balsa/dist/types/scheduler/mod.d.ts"));
      const way = { command: [join(prefix, "bin/balsa")] };
      await checkLibraries(t, {
        directory: await Deno.makeTempDir({ dir: directory }),
        modules,
        way,
      });

      await checkPacked(t, isolated(join(prefix, "bin/balsa"), directory), directory);

      const up = { command: [...way.command, "up"] };
      await withMachines((machines) => checkUp(t, machines, { up, way }));
    }),
);

systemTest(
  "the package from a git URL runs a cluster, and an installation that would link the clone is rejected",
  ["npm", "curl", "kubectl-1.36"],
  () =>
    withDirectory(async (directory) => {
      const npm = requireTool("npm");
      const url = `git+file://${projectRoot()}`;
      const tarball = (await run([npm, "pack", "--silent", url], directory)).trim();
      const files = (await run(["tar", "-tf", tarball], directory)).split("\n");
      for (
        const name of [
          "agents/package/balsa",
          "dist/command/agents.main.js",
          "dist/store.js",
          "dist/types/store/mod.d.ts",
        ]
      ) {
        assert(files.includes(`package/${name}`), `${tarball} lacks ${name}`);
      }
      const prefix = join(directory, "packed");
      await run(
        [npm, ...INSTALL, prefix, join(directory, tarball)],
        directory,
      );
      await checkCluster(isolated(join(prefix, "bin/balsa"), directory), directory);
      const install = [npm, ...INSTALL, join(directory, "installed"), url];
      const { stderr, success } = await attempt(install, directory);
      assert.equal(success, false);
      assert.match(stderr, /npm install --global "\$\(npm pack --silent URL\)"/);
    }),
);

systemTest(
  "the release archive matches its manifest, and runs without a registry or a home directory",
  ["npm", "curl", "kubectl-1.36"],
  (t) =>
    withDirectory(async (directory) => {
      const archive = await releaseArchive();
      await run(["sha256sum", "--check", "SHA256SUMS"], dirname(archive));
      const releases = join(directory, "with space %20");
      await Deno.mkdir(releases);
      await run(["tar", "-xf", archive], releases);
      const root = join(releases, basename(archive, ".tar.gz"));
      const read = (path: string) => Deno.readTextFileSync(join(root, path));

      const { deno, files, formats, links }: Manifest = JSON.parse(read("manifest.json"));
      const listed = [...Object.keys({ ...files, ...links }), "manifest.json"];
      assert.deepEqual(filesIn(root), listed.sort());
      for (const path in files) assert.equal(await hashFile(join(root, path)), files[path], path);
      assert.equal(formats.storeLog, 1);
      const { optionalDependencies } = JSON.parse(read("package.json"));
      assert.deepEqual(new Set(Object.values(optionalDependencies)), new Set([deno]));
      assert.match(read("licences/deno.txt"), /the Deno authors/);
      for (const name of ["zod", "yaml", "ws", "@peculiar/x509", "tslib"]) {
        assert(read("licences/packages.txt").includes(`=== ${name} `), name);
      }

      // Each of these would make two builds differ.
      const lines = (await run(["tar", "--full-time", "-tvf", archive], directory)).trim();
      const stamps = lines.split("\n").map((line) => line.split(/ +/))
        .map(([, owner, , day, time]) => `${owner} ${day} ${time}`);
      assert.equal(new Set(stamps).size, 1);
      const bundle = filesIn(root, "dist");
      assert.deepEqual(bundle.filter((path) => /balsa-build-|\/deno\/npm\//.test(read(path))), []);
      checkRewriting(join(root, "dist/command"));

      await checkPacked(t, isolated(join(root, "bin/balsa"), directory), directory);
    }),
);

systemTest("the README's first command works without a network", ["root", "npm"], async () => {
  const words = ["npx", "-y", "deno@2.9.6", "--version"];
  // The first start fills the cache of npx.
  await run(words, projectRoot());
  const offline = ["timeout", "60", "unshare", "--net", ...words];
  assert.match(await run(offline, projectRoot()), /^deno 2\.9\.6 /);
});
