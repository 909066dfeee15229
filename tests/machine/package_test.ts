/**
 * Tests of the npm package and the release archive: packed, installed outside a checkout, and used as
 * a command and as a library.
 */
import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { PINNED_DENO } from "../../store/base/deno/version.ts";
import { BALSA_VERSION } from "../../agents/machine/version.ts";
import { filesIn } from "../../agents/package/files.ts";
import { hashFile, type Manifest } from "../../agents/operations/upgrade/release.ts";
import { projectRoot } from "../source_tree.ts";
import { checkLibraries } from "./library_checks.ts";
import { checkUp } from "./node_checks.ts";
import { checkPacked, isolated } from "./packed_checks.ts";
import { releaseArchive, releasePackage } from "./release_archive.ts";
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
  "git",
  "node-18",
  "node-newest",
  "root",
  "curl",
  "kubectl-1.36",
  "nft",
  "conntrack",
  ...RUNTIME_NEEDS,
] as const;

/** @returns the URL of a new repository with this checkout's files, also uncommitted ones */
async function commitCheckout(repository: string): Promise<string> {
  await run(["git", "init", "--quiet", repository], projectRoot());
  const git = ["git", `--git-dir=${repository}/.git`, "--work-tree=.", "-c", "gc.auto=0"];
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  await run([...git, "add", "--all"], projectRoot());
  await run([...git, ...author, "commit", "--quiet", "--no-gpg-sign", "-m", "test"], projectRoot());
  return `git+file://${repository}`;
}

systemTest(
  "the npm tarball, packed from a git URL, contains the balsa command and its libraries",
  NEEDS,
  (t) =>
    withDirectory(async (directory) => {
      const npm = requireTool("npm");
      const url = await commitCheckout(join(directory, "repository"));
      await t.step("an installation that would link npm's clone is rejected", async () => {
        const install = [npm, ...INSTALL, join(directory, "linked"), url];
        const { stderr, success } = await attempt(install, directory);
        assert.equal(success, false);
        assert.match(stderr, /npm install --global "\$\(npm pack --silent URL\)"/);
      });
      const tarball = releasePackage() ??
        join(directory, (await run([npm, "pack", "--silent", url], directory)).trim());
      assert.equal(basename(tarball), `balsa-balsa-${BALSA_VERSION}.tgz`);
      const prefix = join(directory, "installed");
      await run([npm, ...INSTALL, prefix, tarball], directory);
      const version = await run([join(prefix, "bin/balsa"), "version"], directory);
      assert(version.startsWith(`balsa ${BALSA_VERSION} (Kubernetes `), version);
      assert(version.endsWith(`\nDeno ${PINNED_DENO}\n`), version);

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
  "the release archive matches its manifest, and runs without a registry or a home directory",
  ["npm", "curl", "kubectl-1.36"],
  (t) =>
    withDirectory(async (directory) => {
      const archive = await releaseArchive();
      assert(basename(archive).startsWith(`balsa-${BALSA_VERSION}-`), archive);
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
      const ofLinux = ["arm64", "x64"].map((cpu) =>
        optionalDependencies[`@deno/linux-${cpu}-glibc`]
      );
      assert.deepEqual([deno, ...ofLinux], Array(3).fill(PINNED_DENO));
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

      await checkPacked(t, isolated(join(root, "bin/balsa"), directory), directory);
    }),
);

systemTest("the README's first command works without a network", ["root", "npm"], async () => {
  const words = ["npx", "-y", `deno@${PINNED_DENO}`, "task", "--quiet", "balsa", "version"];
  // The first start fills the caches of npx and Deno.
  await run(words, projectRoot());
  const offline = await run(["timeout", "60", "unshare", "--net", ...words], projectRoot());
  assert(offline.endsWith(`\nDeno ${PINNED_DENO}\n`), offline);
});

systemTest(
  "an older Deno stops, and names the command that starts the pinned one",
  ["npm"],
  async () => {
    for (const task of ["up", "balsa", "store", "test"]) {
      const words = ["npx", "-y", "deno@2.9.6", "task", task, "--help"];
      const { stderr, success } = await attempt(words, projectRoot());
      assert.equal(success, false, task);
      assert(stderr.includes(`or run npx -y deno@${PINNED_DENO} task ${task}\n`), stderr);
    }
  },
);
