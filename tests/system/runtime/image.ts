/** Images for tests, made of busybox; none is pulled. */
import { join } from "node:path";
import { requireTool } from "../tools.ts";
import { run } from "./directory.ts";

export const TEST_IMAGE = "localhost/balsa-test/busybox:1";
export const PAUSE_IMAGE = "localhost/balsa-test/pause:1";

const APPLETS = "sh grep ls cat echo sleep env tar id head tail wc kill httpd nc true false stty"
  .split(
    " ",
  );

/** An image for a runtime of tests. */
export interface TestImage {
  readonly name: string;
  /** Directories with its files, the lowest layer first. */
  readonly layers: readonly string[];
  readonly config: {
    readonly Cmd?: readonly string[];
    readonly Entrypoint?: readonly string[];
    readonly Env?: readonly string[];
    readonly User?: string;
  };
}

/**
 * The images that every runtime of tests has: busybox with its applets.
 * @param directory gets a new subdirectory for their files
 */
export async function makeTestImages(directory: string): Promise<readonly TestImage[]> {
  const files = await Deno.makeTempDir({ dir: directory });
  await Deno.chmod(files, 0o755);
  await Deno.mkdir(join(files, "bin"));
  await Deno.mkdir(join(files, "tmp"));
  await Deno.copyFile(requireTool("busybox"), join(files, "bin/busybox"));
  await Deno.chmod(join(files, "bin/busybox"), 0o755);
  for (const applet of APPLETS) await Deno.symlink("busybox", join(files, "bin", applet));
  // CRI-O starts this path, regardless of the image's command.
  // Process 1 ignores a SIGTERM that it does not handle, and CRI-O then waits for minutes.
  const pause = "#!/bin/sh\ntrap 'exit 0' TERM\nsleep 2147483647 &\nwait\n";
  await Deno.writeTextFile(join(files, "pause"), pause, { mode: 0o755 });
  return [
    { name: TEST_IMAGE, layers: [files], config: { Cmd: ["sh"] } },
    { name: PAUSE_IMAGE, layers: [files], config: { Cmd: ["/pause"] } },
  ];
}

/**
 * Writes images as an OCI layout, in which each has its name.
 * @param directory gets a new subdirectory for it
 * @returns the layout's directory
 */
export async function writeImages(
  directory: string,
  images: readonly TestImage[],
): Promise<string> {
  const work = await Deno.makeTempDir({ dir: directory });
  const layout = join(work, "layout");
  await Deno.mkdir(join(layout, "blobs/sha256"), { recursive: true });
  const layers = new Map<string, StoredBlob>();
  for (const files of new Set(images.flatMap((image) => image.layers))) {
    const archive = join(work, "layer");
    await run("tar", ["-C", files, "--owner=0", "--group=0", "-cf", archive, "."]);
    layers.set(files, await addBlob(layout, await Deno.readFile(archive)));
    await Deno.remove(archive);
  }
  const manifests: object[] = [];
  for (const image of images) {
    manifests.push(await addManifest(layout, image, image.layers.map((path) => layers.get(path)!)));
  }
  const index = { schemaVersion: 2, manifests };
  await Deno.writeTextFile(join(layout, "index.json"), JSON.stringify(index));
  await Deno.writeTextFile(join(layout, "oci-layout"), '{"imageLayoutVersion":"1.0.0"}');
  return layout;
}

interface StoredBlob {
  readonly digest: string;
  readonly size: number;
}

async function addManifest(
  layout: string,
  { name, config }: TestImage,
  layers: readonly StoredBlob[],
): Promise<object> {
  const type = "application/vnd.oci.image";
  const settings = await addBlob(layout, {
    architecture: Deno.build.arch === "aarch64" ? "arm64" : "amd64",
    os: "linux",
    config: {
      Env: ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"],
      ...config,
    },
    rootfs: { type: "layers", diff_ids: layers.map(({ digest }) => digest) },
  });
  const manifest = await addBlob(layout, {
    schemaVersion: 2,
    mediaType: `${type}.manifest.v1+json`,
    config: { mediaType: `${type}.config.v1+json`, ...settings },
    layers: layers.map((layer) => ({ mediaType: `${type}.layer.v1.tar`, ...layer })),
  });
  // containerd reads the first of them, skopeo the second.
  const names = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];
  const annotations = Object.fromEntries(names.map((key) => [key, name]));
  return { mediaType: `${type}.manifest.v1+json`, ...manifest, annotations };
}

export async function addBlob(
  layout: string,
  content: Uint8Array<ArrayBuffer> | object,
): Promise<StoredBlob> {
  const bytes = content instanceof Uint8Array
    ? content
    : new TextEncoder().encode(JSON.stringify(content));
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
  await Deno.writeFile(join(layout, "blobs/sha256", hash), bytes);
  return { digest: `sha256:${hash}`, size: bytes.length };
}
