/**
 * Tests of the npm package: packed, installed outside a checkout, and used as a command and as a
 * library.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { startTestApi } from "./envtest.ts";
import { checkUp } from "./node_checks.ts";
import { RUNTIME_NEEDS } from "./runtime/start.ts";
import { requireTool, systemTest } from "./tools.ts";
import { withMachines } from "./two_machines.ts";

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

const NEEDS = ["npm", "root", "kubectl-1.36", "nft", "conntrack", ...RUNTIME_NEEDS] as const;

systemTest(
  "the npm package contains the balsa command and its libraries",
  NEEDS,
  (t) =>
    withDirectory(async (directory) => {
      const npm = requireTool("npm");
      const pack = [npm, "pack", "--silent", "--pack-destination", directory];
      const tarball = join(directory, (await run(pack, projectRoot())).trim());
      const prefix = join(directory, "installed");
      await run([npm, "install", "--global", "--prefix", prefix, tarball], directory);
      const version = await run([join(prefix, "bin/balsa"), "version"], directory);
      assert.match(version, /^balsa \d+\.\d+\.\d+ \(Kubernetes v1\.37/);

      const library = join(prefix, "lib/node_modules/@balsa/balsa/dist");
      const program = join(directory, "program.js");
      await Deno.writeTextFile(
        program,
        `import { Scheduler } from ${JSON.stringify(join(library, "scheduler.js"))};
       import { openStore } from ${JSON.stringify(join(library, "store.js"))};
       import { resources } from ${JSON.stringify(join(library, "client.js"))};
       console.log(new Scheduler().plan(0, 1).length, typeof openStore, resources.length > 50);`,
      );
      assert.equal(
        await run([Deno.execPath(), "run", "-A", program], directory),
        "0 function true\n",
      );
      await Deno.stat(join(library, "types/scheduler/mod.d.ts"));

      const assets = await run([join(prefix, "bin/balsa"), "envtest", "assets"], directory);
      await (await startTestApi(assets.trim()))[Symbol.asyncDispose]();

      const way = { command: [join(prefix, "bin/balsa")] };
      const up = { command: [...way.command, "up"] };
      await withMachines((machines) => checkUp(t, machines, { up, way }));
    }),
);

systemTest(
  "npm creates the same package from a git URL, and an installation that would link the clone is rejected",
  ["npm"],
  () =>
    withDirectory(async (directory) => {
      const npm = requireTool("npm");
      const url = `git+file://${projectRoot()}`;
      const tarball = (await run([npm, "pack", "--silent", url], directory)).trim();
      const files = (await run(["tar", "-tf", tarball], directory)).split("\n");
      for (const name of ["agents/package/balsa", "dist/store.js", "dist/types/store/mod.d.ts"]) {
        assert(files.includes(`package/${name}`), `${tarball} lacks ${name}`);
      }
      const install = [npm, "install", "--global", "--prefix", join(directory, "installed"), url];
      const { stderr, success } = await attempt(install, directory);
      assert.equal(success, false);
      assert.match(stderr, /npm install --global "\$\(npm pack --silent URL\)"/);
    }),
);

systemTest("the README's first command works without a network", ["root", "npm"], async () => {
  // `deno task test` was started by it, so that npm's cache has it.
  const words = ["timeout", "40", "unshare", "--net", "npx", "-y", "deno@2.9.6", "--version"];
  assert.match(await run(words, projectRoot()), /^deno 2\.9\.6 /);
});
