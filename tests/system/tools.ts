/**
 * Finds the real programs that system tests use. As root on Debian, missing ones are installed, or
 * unpacked to `.tools/` if two versions are needed; on other machines only `.tools/` is changed.
 */
import { join } from "node:path";
import { projectRoot } from "../source_tree.ts";

const TOOLS_DIRECTORY = join(projectRoot(), ".tools");

const HELM = onPath("helm") ?? join(TOOLS_DIRECTORY, "helm/bin/helm");
const NEW_RUNC = join(TOOLS_DIRECTORY, "runc/bin/runc");
const KUBERNETES_SERVER = join(TOOLS_DIRECTORY, "kubernetes-server/bin");

/**
 * Tools that Debian lacks, or has only in an old version; conda-forge has them, for machines with
 * micromamba.
 */
const FROM_CONDA = [
  {
    directory: "helm",
    packageName: "kubernetes-helm",
    file: HELM,
    without: "HelmCharts are not tested",
  },
  {
    directory: "runc",
    packageName: "runc",
    file: NEW_RUNC,
    without: "of pods with users of their own only the refusal is tested",
  },
  {
    directory: "kubernetes-server",
    packageName: "kubernetes-server=1.34.3",
    file: join(KUBERNETES_SERVER, "kube-apiserver"),
    without: "Balsa is not compared with the real Kubernetes",
  },
];
/** The path in Debian, unless this machine's Node.js has its own. */
const NPM = onPath("npm") ?? "/usr/bin/npm";
const PYTHON_CLIENT = "/usr/lib/python3/dist-packages/kubernetes/__init__.py";

const DBUS_MOCK = "/usr/lib/python3/dist-packages/dbusmock/__init__.py";

/** A package of one suite, unpacked into `.tools/<directory>` without being installed. */
interface Unpacked {
  readonly directory: string;
  readonly packages: readonly string[];
  readonly suite: "bookworm" | "trixie" | "sid";
  /** True if its package only names another, whose own name has a version in it. */
  readonly isMeta?: boolean;
}

const UNPACKED: readonly Unpacked[] = [
  { directory: "kubectl-1.36", packages: ["kubectl"], suite: "sid" },
  { directory: "kubectl-1.32", packages: ["kubectl"], suite: "trixie" },
  { directory: "etcd-3.5", packages: ["etcd-server", "etcd-client"], suite: "trixie" },
  { directory: "etcd-3.4", packages: ["etcd-server", "etcd-client"], suite: "bookworm" },
  {
    directory: "go-src",
    packages: ["golang-k8s-api-dev", "golang-k8s-apimachinery-dev"],
    suite: "sid",
  },
  { directory: "containerd-1.7", packages: ["containerd"], suite: "trixie" },
  // The first one that gives pods users of their own.
  { directory: "containerd-2.1", packages: ["containerd"], suite: "sid" },
  { directory: "nginx", packages: ["nginx"], suite: "bookworm" },
  { directory: "prometheus", packages: ["prometheus"], suite: "trixie" },
  { directory: "go-client", packages: goClientPackages(), suite: "trixie" },
  // A kernel that runs as a program, with modules that this machine's own may lack.
  { directory: "uml", packages: ["user-mode-linux"], suite: "bookworm" },
  // The same for a machine that a program makes: slower, and with all of nftables.
  { directory: "kernel", packages: ["linux-image-cloud-amd64"], suite: "bookworm", isMeta: true },
];

/** A compiler, and client-go with its dependencies. */
function goClientPackages(): readonly string[] {
  const libraries = [
    ...["davecgh-go-spew", "docker-spdystream", "fxamacker-cbor", "go-logr-logr"],
    ...["gogo-protobuf", "google-go-cmp", "google-gofuzz", "gorilla-websocket"],
    ...["json-iterator-go", "modern-go-concurrent", "modern-go-reflect2", "munnerz-goautoneg"],
    ...["mxk-go-flowrate", "spf13-pflag", "x448-float16"],
  ].map((name) => `github-${name}`);
  const extensions = ["net", "oauth2", "sys", "term", "text", "time"].map((name) =>
    `golang-x-${name}`
  );
  const kubernetes = [
    ...["api", "apimachinery", "client-go", "klog", "utils"],
    ...["sigs-json", "sigs-structured-merge-diff", "sigs-yaml"],
  ].map((name) => `k8s-${name}`);
  const all = [...libraries, ...extensions, "gopkg-inf.v0", ...kubernetes];
  return ["golang-1.24-go", "golang-1.24-src", ...all.map((name) => `golang-${name}-dev`)];
}

/** Packages installed as the distribution has them; only those whose program is missing. */
const INSTALLED: readonly { readonly packageName: string; readonly file: string }[] = [
  { packageName: "containerd", file: "/usr/bin/containerd" },
  { packageName: "runc", file: "/usr/sbin/runc" },
  { packageName: "containernetworking-plugins", file: "/usr/lib/cni/bridge" },
  { packageName: "busybox-static", file: "/bin/busybox" },
  { packageName: "nghttp2-client", file: "/usr/bin/h2load" },
  { packageName: "dnsperf", file: "/usr/bin/dnsperf" },
  { packageName: "iproute2", file: "/sbin/ip" },
  { packageName: "mount", file: "/sbin/losetup" },
  { packageName: "iptables", file: "/usr/sbin/iptables" },
  { packageName: "nftables", file: "/usr/sbin/nft" },
  { packageName: "conntrack", file: "/usr/sbin/conntrack" },
  { packageName: "qemu-system-x86", file: "/usr/bin/qemu-system-x86_64" },
  { packageName: "qemu-utils", file: "/usr/bin/qemu-img" },
  { packageName: "mmdebstrap", file: "/usr/bin/mmdebstrap" },
  { packageName: "e2fsprogs", file: "/sbin/mke2fs" },
  { packageName: "openssh-client", file: "/usr/bin/ssh" },
  { packageName: "wireguard-tools", file: "/usr/bin/wg" },
  { packageName: "wireguard-go", file: "/usr/bin/wireguard-go" },
  { packageName: "curl", file: "/usr/bin/curl" },
  { packageName: "openssl", file: "/usr/bin/openssl" },
  { packageName: "dbus-daemon", file: "/usr/bin/dbus-daemon" },
  { packageName: "systemd", file: "/usr/bin/busctl" },
  { packageName: "python3-dbusmock", file: DBUS_MOCK },
  { packageName: "npm", file: NPM },
  { packageName: "python3-kubernetes", file: PYTHON_CLIENT },
  { packageName: "zsh", file: "/usr/bin/zsh" },
  { packageName: "fish", file: "/usr/bin/fish" },
  { packageName: "chromium", file: "/usr/bin/chromium" },
  { packageName: "faketime", file: "/usr/bin/faketime" },
];

const PATHS = {
  "kubectl-1.36": join(TOOLS_DIRECTORY, "kubectl-1.36/usr/bin/kubectl"),
  "kubectl-1.32": join(TOOLS_DIRECTORY, "kubectl-1.32/usr/bin/kubectl"),
  "etcd-3.5": join(TOOLS_DIRECTORY, "etcd-3.5/usr/bin/etcd"),
  "etcdctl-3.5": join(TOOLS_DIRECTORY, "etcd-3.5/usr/bin/etcdctl"),
  "etcd-3.4": join(TOOLS_DIRECTORY, "etcd-3.4/usr/bin/etcd"),
  "etcdctl-3.4": join(TOOLS_DIRECTORY, "etcd-3.4/usr/bin/etcdctl"),
  "go-src": join(TOOLS_DIRECTORY, "go-src/usr/share/gocode/src/k8s.io"),
  "go-client": join(TOOLS_DIRECTORY, "go-client/usr/lib/go-1.24/bin/go"),
  python: "/usr/bin/python3",
  "python-client": PYTHON_CLIENT,
  nginx: join(TOOLS_DIRECTORY, "nginx/usr/sbin/nginx"),
  prometheus: join(TOOLS_DIRECTORY, "prometheus/usr/bin/prometheus"),
  uml: join(TOOLS_DIRECTORY, "uml/usr/bin/linux.uml"),
  kernel: join(TOOLS_DIRECTORY, "kernel/boot"),
  qemu: "/usr/bin/qemu-system-x86_64",
  "qemu-img": "/usr/bin/qemu-img",
  mmdebstrap: "/usr/bin/mmdebstrap",
  mke2fs: "/sbin/mke2fs",
  ssh: "/usr/bin/ssh",
  "ssh-keygen": "/usr/bin/ssh-keygen",
  containerd: "/usr/bin/containerd",
  ctr: "/usr/bin/ctr",
  runc: "/usr/sbin/runc",
  "containerd-1.7": join(TOOLS_DIRECTORY, "containerd-1.7/usr/bin/containerd"),
  "ctr-1.7": join(TOOLS_DIRECTORY, "containerd-1.7/usr/bin/ctr"),
  "containerd-2.1": join(TOOLS_DIRECTORY, "containerd-2.1/usr/bin/containerd"),
  "ctr-2.1": join(TOOLS_DIRECTORY, "containerd-2.1/usr/bin/ctr"),
  "runc-1.4": NEW_RUNC,
  "cni-plugins": "/usr/lib/cni/bridge",
  // These are needed only for tests with CRI-O.
  crio: onPath("crio") ?? "/usr/bin/crio",
  skopeo: "/usr/bin/skopeo",
  busybox: "/bin/busybox",
  h2load: "/usr/bin/h2load",
  dnsperf: "/usr/bin/dnsperf",
  ip: "/sbin/ip",
  losetup: "/sbin/losetup",
  nft: "/usr/sbin/nft",
  conntrack: "/usr/sbin/conntrack",
  wg: "/usr/bin/wg",
  "wireguard-go": "/usr/bin/wireguard-go",
  curl: "/usr/bin/curl",
  openssl: "/usr/bin/openssl",
  "dbus-daemon": "/usr/bin/dbus-daemon",
  dbusmock: DBUS_MOCK,
  busctl: "/usr/bin/busctl",
  systemd: "/lib/systemd/systemd",
  npm: NPM,
  bash: "/bin/bash",
  zsh: "/usr/bin/zsh",
  fish: "/usr/bin/fish",
  faketime: "/usr/bin/faketime",
  chromium: "/usr/bin/chromium",
  helm: HELM,
  kubelet: join(TOOLS_DIRECTORY, "kubernetes-node/bin/kubelet"),
  "kube-apiserver": join(KUBERNETES_SERVER, "kube-apiserver"),
  "kube-controller-manager": join(KUBERNETES_SERVER, "kube-controller-manager"),
  "kube-scheduler": join(KUBERNETES_SERVER, "kube-scheduler"),
} as const;

export type Tool = keyof typeof PATHS;

/** The tools that a test can need; "root" means that it must run as root. */
export type Need = Tool | "root";

/** @returns the tool's path, or null if this machine doesn't have it. */
export function toolPath(tool: Tool): string | null {
  return exists(PATHS[tool]) ? PATHS[tool] : null;
}

/** @returns the tool's path. Errors: throws when it is missing; guard with `systemTest`. */
export function requireTool(tool: Tool): string {
  const path = toolPath(tool);
  if (path === null) throw new Error(`${tool} is missing: run "deno task test" once as root`);
  return path;
}

function has(need: Need): boolean {
  return need === "root" ? Deno.uid() === 0 : toolPath(need) !== null;
}

/**
 * A test that needs real programs. If one is missing it reports SKIP and the reason, or fails if
 * BALSA_FORBID_SKIPS is set, as in the project's own checks.
 * @param needs the tools it calls, and whether it must be root
 */
export function systemTest(
  name: string,
  needs: readonly Need[],
  run: (context: Deno.TestContext) => void | Promise<void>,
): void {
  const missing = needs.filter((need) => !has(need));
  const forbidden = Deno.env.get("BALSA_FORBID_SKIPS") === "1";
  if (missing.length > 0 && !forbidden) {
    console.log(`SKIP ${name}: this machine has no ${missing.join(", ")}`);
  }
  Deno.test({
    name,
    ignore: missing.length > 0 && !forbidden,
    // Each test closes its own child processes and sockets.
    sanitizeOps: false,
    sanitizeResources: false,
    fn: async (context) => {
      if (needs.includes("root") && !has("root")) throw new Error("this test has to run as root");
      for (const need of needs) if (need !== "root") requireTool(need);
      const failures: unknown[] = cleanupFailures = [];
      try {
        await run(context);
      } catch (error) {
        failures.unshift(error);
      }
      cleanupFailures = null;
      for (const later of failures.slice(1)) console.log("Also failed:", later);
      if (failures.length > 0) throw failures[0];
    },
  });
}

/** Failures of `checkStop` in the running system test; null outside of one. */
let cleanupFailures: unknown[] | null = null;

/**
 * Stops a process, which must exit with 0. For `finally` blocks: a system test fails only when it
 * ends, so that this failure does not replace an earlier one.
 */
export async function checkStop(
  process: {
    stop(): Promise<number | null>;
    readonly printed?: () => string;
    readonly log?: string;
  },
): Promise<void> {
  try {
    const code = await process.stop();
    const output = process.printed?.() ?? process.log ?? "";
    if (code !== 0) throw new Error(`exit code ${code} after:\n${output.slice(-4_000)}`);
  } catch (error) {
    if (cleanupFailures === null) throw error;
    cleanupFailures.push(error);
  }
}

/**
 * Installs missing tools, once per machine.
 * @param say prints one line of progress
 * Errors: throws with apt's message if a package is unavailable.
 */
export async function ensureTools(say: (line: string) => void): Promise<void> {
  for (const one of FROM_CONDA) if (!exists(one.file)) await installFromConda(one, say);
  const unpack = UNPACKED.filter((one) =>
    !exists(join(TOOLS_DIRECTORY, one.directory, ".complete"))
  );
  const install = INSTALLED.filter((one) => !exists(one.file)).map((one) => one.packageName);
  if (unpack.length === 0 && install.length === 0) return;
  if (Deno.uid() !== 0 || !exists("/etc/debian_version")) {
    say("not root on Debian: tests whose programs are missing will say SKIP");
    return;
  }
  if (install.length > 0) {
    say(`installing Debian packages into this system with apt-get: ${install.join(" ")}`);
    say("(deno task test --no-install leaves the system as it is; tests that need them say SKIP)");
    await apt(["update", "-q"], []);
    await apt(["install", "-y", "-q", "--no-install-recommends", ...install], []);
  }
  if (unpack.length > 0) await unpackAll(unpack, say);
}

async function installFromConda(
  { directory, packageName, without }: typeof FROM_CONDA[number],
  say: (line: string) => void,
) {
  const micromamba = onPath("micromamba");
  if (micromamba === undefined) {
    say(`neither ${directory} of conda-forge nor micromamba is here: ${without}`);
    return;
  }
  say(`installing ${packageName} of conda-forge into .tools/${directory}`);
  const target = join(TOOLS_DIRECTORY, directory);
  await must(micromamba, ["create", "-y", "-p", target, "-c", "conda-forge", packageName]);
}

async function unpackAll(wanted: readonly Unpacked[], say: (line: string) => void) {
  const options = prepareSuites();
  await apt(["update", "-q"], options);
  for (const { directory, packages: named, suite, isMeta = false } of wanted) {
    const packages = isMeta
      ? await Promise.all(named.map((one) => meantBy(one, suite, options)))
      : named;
    say(`unpacking ${packages.join(" ")} of ${suite} into .tools/${directory}`);
    const target = join(TOOLS_DIRECTORY, directory);
    const download = join(TOOLS_DIRECTORY, "apt", directory);
    Deno.mkdirSync(target, { recursive: true });
    Deno.mkdirSync(download, { recursive: true });
    await apt(["download", ...packages.map((name) => `${name}/${suite}`)], options, download);
    for (const file of Deno.readDirSync(download)) {
      if (file.name.endsWith(".deb")) await must("dpkg", ["-x", join(download, file.name), target]);
    }
    Deno.removeSync(download, { recursive: true });
    Deno.writeTextFileSync(join(target, ".complete"), "");
  }
}

/** @returns the first package on which a package without files depends */
async function meantBy(name: string, suite: string, options: readonly string[]): Promise<string> {
  const args = [
    ...options,
    "-o",
    `APT::Default-Release=${suite}`,
    "show",
    "--no-all-versions",
    name,
  ];
  const { stdout } = await new Deno.Command("apt-cache", { args }).output();
  const found = /^Depends: (\S+)/m.exec(new TextDecoder().decode(stdout))?.[1];
  if (found === undefined) {
    throw new Error(`apt-cache lists no dependencies of ${name} in ${suite}`);
  }
  return found;
}

/** A list of three suites of this machine's own mirror, kept apart from the machine's own lists. */
function prepareSuites(): string[] {
  const directory = join(TOOLS_DIRECTORY, "apt");
  for (const name of ["lists/partial", "cache/archives/partial", "etc"]) {
    Deno.mkdirSync(join(directory, name), { recursive: true });
  }
  const sources = join(directory, "etc", "suites.sources");
  Deno.writeTextFileSync(
    sources,
    `Types: deb\nURIs: ${debianMirror()}\nSuites: bookworm trixie sid\nComponents: main\n` +
      `Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg\n`,
  );
  return [
    ["Dir::Etc::sourcelist", sources],
    ["Dir::Etc::sourceparts", "-"],
    ["Dir::Etc::preferences", "-"],
    ["Dir::Etc::preferencesparts", "-"],
    ["Dir::State::lists", join(directory, "lists")],
    ["Dir::Cache", join(directory, "cache")],
    ["APT::Sandbox::User", "root"],
  ].flatMap(([key, value]) => ["-o", `${key}=${value}`]);
}

/** The mirror that this machine's own apt is configured with. Errors: throws when none is found. */
export function debianMirror(): string {
  const files = ["/etc/apt/sources.list"];
  if (exists("/etc/apt/sources.list.d")) {
    for (const entry of Deno.readDirSync("/etc/apt/sources.list.d")) {
      if (/\.(list|sources)$/.test(entry.name)) files.push(`/etc/apt/sources.list.d/${entry.name}`);
    }
  }
  for (const file of files.filter(exists)) {
    const match = /(?:^URIs:\s*|^deb\s+(?:\[[^\]]*\]\s+)?)(\S+\/debian)\/?(?:\s|$)/m.exec(
      Deno.readTextFileSync(file),
    );
    if (match) return match[1];
  }
  throw new Error("no Debian mirror in /etc/apt: add one, or unpack the tools by hand");
}

async function apt(args: readonly string[], options: readonly string[], cwd?: string) {
  await must("apt-get", [...options, ...args], cwd);
}

async function must(command: string, args: readonly string[], cwd?: string) {
  const output = await new Deno.Command(command, {
    args: [...args],
    cwd,
    env: { DEBIAN_FRONTEND: "noninteractive" },
    stdout: "piped",
    stderr: "piped",
  }).output();
  if (output.success) return;
  const said = new TextDecoder().decode(output.stderr).trim();
  throw new Error(`${command} ${args.join(" ")} failed (${output.code}):\n${said}`);
}

function onPath(program: string): string | undefined {
  const directories = (Deno.env.get("PATH") ?? "").split(":").filter((directory) =>
    directory !== ""
  );
  return directories.map((directory) => join(directory, program)).find(exists);
}

function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    return false;
  }
}
