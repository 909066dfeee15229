/**
 * Builds the images of Kubernetes' end-to-end suite, from Debian's packages,
 * busybox for missing tools, and the programs next to the suite.
 */
import { basename, dirname, join } from "node:path";
import { run } from "../../system/runtime/directory.ts";
import type { TestImage } from "../../system/runtime/image.ts";
import { requireTool } from "../../system/tools.ts";
import { REGISTRY } from "./registry.ts";

const DEBIAN_PACKAGES = ("bash bind9-dnsutils conntrack curl iproute2 libc-bin " +
  "netcat-openbsd nginx perl stress util-linux wget").split(" ");

/** Debian's busybox lacks this applet, and coreutils would replace those that the specs expect. */
const PRINTENV = `#!/bin/sh
[ $# = 0 ] && exec env
env | sed -n "s/^$1=//p" | grep ""
`;

/** The contents of an image. */
interface Recipe {
  /** The lowest layer: busybox alone, or Debian's packages too. */
  readonly base: "busybox" | "debian";
  /** Must be next to the suite; it is copied to `/` or the given path. */
  readonly program?: string;
  readonly programPath?: string;
  readonly isSetuid?: boolean;
  /** The path in the image of a second program, which is copied if it is next to the suite. */
  readonly extra?: string;
  /** Becomes `/bin/sh` if it is next to the suite. */
  readonly shell?: string;
  readonly files?: Readonly<Record<string, string>>;
  readonly config: TestImage["config"];
}

const agnhost: Recipe = {
  base: "debian",
  program: "agnhost",
  extra: "coredns",
  config: { Entrypoint: ["/agnhost"], Cmd: ["pause"] },
};
const picture = (name: string): Recipe => ({
  ...agnhost,
  files: {
    "data.json": JSON.stringify({ image: `${name}.jpg` }),
    [`${name}.jpg`]: name,
    // The spec of image volumes recognises the image by the distribution of the original.
    "etc/os-release": 'NAME="Alpine Linux"\n',
  },
  config: { Entrypoint: ["/agnhost"], Cmd: ["test-webserver"] },
});

/** By the last part of an image's name. */
const RECIPES: Readonly<Record<string, Recipe>> = {
  agnhost,
  busybox: { base: "debian", shell: "busybox", config: { Cmd: ["sh"] } },
  "distroless-iptables": { base: "debian", config: { Cmd: ["sh"] } },
  etcd: { base: "debian", program: "etcd", programPath: "usr/local/bin", config: {} },
  "glibc-dns-testing": { base: "debian", config: { Cmd: ["bash"] } },
  hostpathplugin: { base: "debian", program: "hostpathplugin", config: {} },
  "ipc-utils": { base: "debian", config: { Cmd: ["bash"] } },
  kitten: picture("kitten"),
  nautilus: picture("nautilus"),
  nginx: { base: "debian", config: { Cmd: ["nginx", "-g", "daemon off;"] } },
  nonewprivs: {
    base: "busybox",
    program: "nnp",
    programPath: "usr/local/bin",
    isSetuid: true,
    config: { Cmd: ["nnp"] },
  },
  nonroot: { base: "busybox", config: { User: "1234", Cmd: ["sh"] } },
  pause: { base: "busybox", program: "agnhost", config: { Entrypoint: ["/agnhost", "pause"] } },
  perl: { base: "debian", config: { Cmd: ["perl"] } },
  "regression-issue-74839": {
    base: "busybox",
    program: "regression-issue-74839",
    config: { Entrypoint: ["/regression-issue-74839"] },
  },
  "resource-consumer": {
    base: "debian",
    program: "consumer",
    extra: "consume-cpu/consume-cpu",
    config: { Entrypoint: ["/consumer"] },
  },
  "sample-apiserver": {
    base: "busybox",
    program: "sample-apiserver",
    config: { Entrypoint: ["/sample-apiserver"] },
  },
  "sample-device-plugin": {
    base: "busybox",
    program: "sample-device-plugin",
    config: { Entrypoint: ["/sample-device-plugin"] },
  },
};

/** Only a manifest of the suite names it, so `--list-images` omits it. */
const DEVICE_PLUGIN = `${REGISTRY}/promotere2e/sample-device-plugin:1.7`;

/**
 * Builds the images whose inputs are available.
 * @param names as the suite's `--list-images` prints them
 * @param directory gets their files
 */
export async function makeSuiteImages(
  { suite, names, directory }: {
    readonly suite: string;
    readonly names: readonly string[];
    readonly directory: string;
  },
): Promise<{ readonly images: readonly TestImage[]; readonly missing: readonly string[] }> {
  const bases = { busybox: await makeBusybox(directory), debian: await makeDebian(directory) };
  const images: TestImage[] = [];
  const missing: string[] = [];
  for (const listed of [...names, DEVICE_PLUGIN]) {
    // Images of the storage drivers' manifests are listed with their public registry.
    const name = listed.replace(/^[^/]+\/sig-storage\//, `${REGISTRY}/sigstorage/`);
    const recipe = RECIPES[basename(name).split(":")[0]];
    const isLocal = name.startsWith(`${REGISTRY}/`);
    const layer = recipe && isLocal && !name.includes("/private/")
      ? await makeLayer(recipe, { directory, programs: dirname(suite) })
      : null;
    if (layer === null) missing.push(name);
    else images.push({ name, layers: [bases[recipe.base], ...layer], config: recipe.config });
  }
  return { images, missing };
}

/** @returns nothing to add, one directory, or null if the program is missing */
async function makeLayer(
  { program, programPath = "", isSetuid = false, extra, shell, files = {} }: Recipe,
  { directory, programs }: { readonly directory: string; readonly programs: string },
): Promise<readonly string[] | null> {
  if (shell !== undefined) return await makeShell(join(programs, shell), directory);
  if (program === undefined) return [];
  const source = join(programs, program);
  if (!await isThere(source)) return null;
  const layer = await makeDirectory(directory);
  await Deno.mkdir(join(layer, programPath), { recursive: true });
  const target = join(layer, programPath, program);
  await Deno.copyFile(source, target);
  await Deno.chmod(target, isSetuid ? 0o4755 : 0o755);
  if (extra !== undefined && await isThere(join(programs, basename(extra)))) {
    await Deno.mkdir(dirname(join(layer, extra)), { recursive: true });
    await Deno.copyFile(join(programs, basename(extra)), join(layer, extra));
  }
  // The suite uses the other name to distinguish its command from the image's.
  if (program === "agnhost") await Deno.symlink("agnhost", join(layer, "agnhost-2"));
  for (const [name, text] of Object.entries(files)) {
    await Deno.mkdir(dirname(join(layer, name)), { recursive: true });
    await Deno.writeTextFile(join(layer, name), text);
  }
  return [layer];
}

async function makeShell(source: string, directory: string): Promise<readonly string[]> {
  if (!await isThere(source)) return [];
  const layer = await makeDirectory(directory);
  await Deno.mkdir(join(layer, "bin"));
  await Deno.copyFile(source, join(layer, "bin/sh"));
  return [layer];
}

function isThere(path: string): Promise<boolean> {
  return Deno.lstat(path).then(() => true, () => false);
}

async function makeDirectory(directory: string): Promise<string> {
  const made = await Deno.makeTempDir({ dir: directory });
  await Deno.chmod(made, 0o755);
  return made;
}

async function makeBusybox(directory: string): Promise<string> {
  const files = await makeDirectory(directory);
  await addBusybox(files);
  await addSettings(files);
  return files;
}

async function makeDebian(directory: string): Promise<string> {
  const files = await makeDirectory(directory);
  const state = await makeDirectory(directory);
  await Deno.writeTextFile(join(state, "status"), "");
  await Deno.mkdir(join(state, "archives/partial"), { recursive: true });
  // With nothing installed, apt also downloads the dependencies of these packages.
  const options = [
    `Dir::State::status=${join(state, "status")}`,
    `Dir::Cache::archives=${join(state, "archives")}`,
    "Debug::NoLocking=1",
    "APT::Sandbox::User=root",
  ].flatMap((option) => ["-o", option]);
  const download = ["install", "--download-only", "-qq", "-y", "--no-install-recommends"];
  await run("apt-get", [...options, ...download, ...DEBIAN_PACKAGES]);
  for await (const { name } of Deno.readDir(join(state, "archives"))) {
    if (name.endsWith(".deb")) await run("dpkg", ["-x", join(state, "archives", name), files]);
  }
  for (const part of ["usr/share/doc", "usr/share/man", "usr/share/locale"]) {
    await Deno.remove(join(files, part), { recursive: true });
  }
  await Deno.symlink("nc.openbsd", join(files, "bin/nc"));
  // Debian's dash and busybox drop variables whose names have dots or dashes; the suite uses some.
  await Deno.remove(join(files, "bin/sh")).catch(() => {});
  await Deno.symlink("bash", join(files, "bin/sh"));
  // The specs of shared block volumes use `oflag=nocache`, which only GNU's dd has.
  await Deno.copyFile("/bin/dd", join(files, "bin/dd"));
  await addBusybox(files);
  await addSettings(files);
  await Deno.writeTextFile(join(files, "bin/printenv"), PRINTENV, { mode: 0o755 });
  await addNginx(files);
  await addCertificate(files);
  return files;
}

/** With a link for each applet that no other program provides. */
async function addBusybox(files: string): Promise<void> {
  const busybox = requireTool("busybox");
  await Deno.mkdir(join(files, "bin"), { recursive: true });
  await Deno.copyFile(busybox, join(files, "bin/busybox"));
  await Deno.chmod(join(files, "bin/busybox"), 0o755);
  const directories = ["bin", "sbin", "usr/bin", "usr/sbin"];
  for (const applet of (await run(busybox, ["--list"])).split("\n").filter(Boolean)) {
    const found = await Promise.all(
      directories.map((path) => isThere(join(files, path, applet))),
    );
    if (!found.includes(true)) await Deno.symlink("/bin/busybox", join(files, "bin", applet));
  }
}

async function addSettings(files: string): Promise<void> {
  for (const path of ["etc", "home", "root", "tmp", "uploads", "var/run"]) {
    await Deno.mkdir(join(files, path), { recursive: true });
  }
  await Deno.chmod(join(files, "tmp"), 0o1777);
  const texts = {
    // The suite checks which groups an image gives a user.
    passwd: "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n" +
      "www-data:x:33:33::/var/www:/bin/false\nuser-defined-in-image:x:1000:1000::/home:/bin/sh\n",
    group: "root:x:0:\nwww-data:x:33:\nuser-defined-in-image:x:1000:\n" +
      "group-defined-in-image:x:50000:user-defined-in-image\nnogroup:x:65534:\n",
    // As busybox's: the suite tries again by itself.
    wgetrc: "tries = 1\n",
    "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
  };
  for (const [name, text] of Object.entries(texts)) {
    await Deno.writeTextFile(join(files, "etc", name), text);
  }
}

async function addNginx(files: string): Promise<void> {
  const config = `error_log stderr;
pid /tmp/nginx.pid;
events {}
http {
  access_log /dev/stdout;
  server { listen 80; root /usr/share/nginx/html; }
}
`;
  await Deno.writeTextFile(join(files, "etc/nginx/nginx.conf"), config);
  const page = "<html><title>Welcome to nginx!</title></html>\n";
  await Deno.mkdir(join(files, "usr/share/nginx/html"), { recursive: true });
  await Deno.writeTextFile(join(files, "usr/share/nginx/html/index.html"), page);
  await Deno.mkdir(join(files, "var/lib/nginx"), { recursive: true });
}

/** agnhost's serving certificate and key. */
async function addCertificate(files: string): Promise<void> {
  const [key, certificate] = ["localhost.key", "localhost.crt"].map((name) => join(files, name));
  const request = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "3650"];
  const names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"];
  await run("openssl", [...request, ...names, "-keyout", key, "-out", certificate]);
  await Deno.chmod(key, 0o644);
}
