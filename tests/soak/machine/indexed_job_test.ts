/**
 * Builds the image of a pack by the steps of its Containerfile, runs its Indexed Job without a
 * network, and compares the results with those of one machine.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { PINNED_DENO } from "../../../store/base/deno/version.ts";
import { installDebian } from "../../machine/guest/base_image.ts";
import { ownNetwork } from "../../runner/own_network.ts";
import { run } from "../../system/cluster.ts";
import { RUNTIME_NEEDS } from "../../system/runtime/start.ts";
import { systemTest } from "../../system/tools.ts";
import {
  balsaOk,
  readFiles,
  withExperiment,
  writeFiles,
} from "../../system/experiments/small_experiment.ts";

const IMAGE = "localhost/balsa-test/experiment:1";
const BASE_ENV = ["PATH=/usr/sbin:/usr/bin", "DENO_DIR=/deno-dir/"];
const CAS = "/etc/ssl/certs/ca-certificates.crt";

async function ok(...[program, ...args]: string[]): Promise<void> {
  const { code, stdout, stderr } = await run(program, args);
  assert.equal(code, 0, `${program} ${args.join(" ")}\n${stdout}${stderr}`);
}

/** Like Deno's image: a minimal Debian, without Python, and an empty cache of the user 1993. */
async function makeBase(root: string): Promise<void> {
  await installDebian(root);
  await Deno.copyFile(Deno.execPath(), join(root, "usr/bin/deno"));
  await ok("install", "--directory", "--owner=1993", join(root, "deno-dir"));
  // The build reaches the package registries as this machine does.
  await ok("cp", "--parents", "--dereference", "/etc/hosts", CAS, root);
}

/** Performs the instructions in a directory, so that no builder has to pull the base image. */
async function build(pack: string, root: string): Promise<void> {
  const text = await Deno.readTextFile(join(pack, "Containerfile"));
  for (const [, verb, rest] of text.replaceAll("\\\n", "").matchAll(/^(\w+) (.*)$/gm)) {
    if (verb === "FROM") {
      assert.equal(rest, `docker.io/denoland/deno:${PINNED_DENO}`);
      await makeBase(root);
    } else if (verb === "COPY") {
      const [from, to] = rest.split(" ");
      await ok("cp", "--archive", join(pack, from), join(root, to));
    } else {
      assert.equal(verb, "RUN");
      const inside = ["unshare", "--pid", "--fork", "--mount-proc", `--root=${root}`];
      await ok(
        ...inside,
        "env",
        "-i",
        ...BASE_ENV,
        "HOME=/root",
        `DENO_CERT=${CAS}`,
        "sh",
        "-c",
        rest,
      );
    }
  }
}

systemTest(
  "an Indexed Job with a TypeScript and a Python policy gives the same files as one machine",
  ["kubectl-1.36", "mmdebstrap", ...RUNTIME_NEEDS],
  () =>
    withExperiment(async (directory) => {
      const at = (path: string) => join(directory, path);
      const file = at("experiment.yaml");
      await writeFiles(directory, {
        "experiment.yaml": (await Deno.readTextFile(file)).replace("random", "policies/short.py"),
        "policies/short.py": "def order(job):\n    return job.requests.gpu_milli\n",
      });
      await balsaOk("experiment", "run", file, "--out", at("whole"));
      await balsaOk("experiment", "pack", file, "--inputs-only", "--out", at("pack"));
      await build(at("pack"), at("root"));
      const job = await balsaOk(
        "experiment",
        "job",
        `--image=${IMAGE}`,
        "--parts=2",
        "--memory=256",
      );
      const image = { name: IMAGE, layers: [at("root")], config: { Env: BASE_ENV } };
      const offline = await ownNetwork();
      assert(offline.length > 0, "the Job needs a network namespace");
      const program = [
        Deno.execPath(),
        "run",
        "-A",
        join(import.meta.dirname!, "indexed_job_program.ts"),
      ];
      await ok(...offline, ...program, JSON.stringify(image), job, at("parts.log"));
      await balsaOk("experiment", "merge", at("parts.log"), "--out", at("merged"));
      assert.deepEqual(await readFiles(at("merged")), await readFiles(at("whole")));
    }),
);
