/** Imports the archives of `--image-dir` into containerd; the CRI has no call for that. */
import { join } from "node:path";
import { type Log, messageOf } from "../../machine/log.ts";
import { mustRun, runProgram } from "../../machine/program.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { fileProblem } from "../../machine/text_file.ts";
import type { FoundRuntime } from "../container_runtime.ts";

/** In the kubelet's directory. */
const RECORD = "imported-images.json";

interface Imported {
  /** Size and modification time of the archive. */
  readonly stamp: string;
  readonly names: readonly string[];
}

/**
 * Skips an unchanged archive whose images are present. A failed import is logged.
 * @param root the kubelet's directory
 * @returns the names of the directory's images
 * Errors: rejects with StartupError.
 */
export async function importImages(
  directory: string,
  found: FoundRuntime,
  { log, root }: { readonly log: Log; readonly root: string },
): Promise<readonly string[]> {
  const files = await filesOf(directory);
  if (files.length > 0 && found.identity.name !== "containerd") {
    throw new StartupError(
      `--image-dir needs containerd, not ${found.identity.name}`,
      `import the files of ${directory} with the runtime's own tools, and remove them`,
    );
  }
  const before = await readRecord(root);
  const now: Record<string, Imported> = {};
  for (const path of files) {
    try {
      now[path] = await importArchive(path, before[path], found);
    } catch (error) {
      log("warn", "failed to import images", { file: path, error: messageOf(error) });
    }
  }
  await Deno.mkdir(root, { recursive: true });
  await Deno.writeTextFile(join(root, RECORD), JSON.stringify(now));
  return Object.values(now).flatMap(({ names }) => names);
}

/** @returns the files of the directory that the node's last start did not import */
export async function skippedFiles(directory: string, root: string): Promise<readonly string[]> {
  const imported = await readRecord(root);
  return (await filesOf(directory)).filter((path) => imported[path] === undefined);
}

async function filesOf(directory: string): Promise<readonly string[]> {
  const entries = await Array.fromAsync(Deno.readDir(directory)).catch((error) => {
    throw new StartupError(`--image-dir ${directory}: ${fileProblem(error)}`);
  });
  return entries.filter(({ name }) => !name.startsWith("."))
    .map(({ name }) => join(directory, name)).sort();
}

function readRecord(root: string): Promise<Readonly<Record<string, Imported | undefined>>> {
  return Deno.readTextFile(join(root, RECORD)).then(JSON.parse).catch(() => ({}));
}

async function importArchive(
  path: string,
  before: Imported | undefined,
  { path: socket, runtime }: FoundRuntime,
): Promise<Imported> {
  if (!/\.tar$/i.test(path)) throw new Error("only uncompressed .tar files are imported");
  const { mtime, size } = await Deno.stat(path);
  const stamp = `${size}/${mtime?.getTime()}`;
  if (before?.stamp === stamp) {
    const images = await Promise.all(before.names.map((name) => runtime.findImage(name)));
    if (!images.includes(null)) return before;
  }
  const names = await readNames(path);
  if (names.length === 0) {
    const { stderr, success } = await runProgram(["tar", "-tf", path]);
    if (!success) throw new Error(`it is not a complete tar file: ${stderr.split("\n")[0]}`);
    throw new Error("it has no image with a name: write it with docker save or ctr images export");
  }
  await mustRun(["ctr", "--address", socket, "--namespace", "k8s.io", "images", "import", path]);
  return { stamp, names };
}

/** Source: the OCI image layout, and the format of `docker save`. */
async function readNames(path: string): Promise<readonly string[]> {
  const read = async (name: string) => {
    for (const member of [name, `./${name}`]) {
      const { stdout, success } = await runProgram(["tar", "-xOf", path, member]);
      if (success) return JSON.parse(stdout);
    }
    return null;
  };
  type Entry = { annotations?: Record<string, string>; RepoTags?: string[] | null };
  const entries: Entry[] = (await read("index.json"))?.manifests ?? await read("manifest.json") ??
    [];
  return entries.flatMap(({ annotations, RepoTags }) =>
    RepoTags ?? annotations?.["io.containerd.image.name"] ?? []
  );
}
