/** Tests of `balsa setup --install-packages` on machines whose runtime does not respond. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { temporaryDirectory, write } from "../../agents/package/files.ts";
import { balsaInside } from "../system/cluster.ts";
import { endProcess } from "../system/runtime/directory.ts";
import { requireTool, systemTest } from "../system/tools.ts";
import { untilPasses } from "../until.ts";

/**
 * `setup` finds systemd, the programs in `$0/bin`, and containerd's socket in `$0/containerd`. It
 * ends at its checks, because no runtime responds.
 */
const MACHINE = `set -e
mount -t tmpfs none /run
mkdir -p /run/systemd/system
ln -s "$0/containerd" /run/containerd
APT_CONFIG="$0/apt.conf" PATH="$0/bin" exec "$@"`;

const NODE_PACKAGES =
  "containerd containernetworking-plugins nftables iproute2 iptables conntrack procps";

function entryOf(name: string, fields: string): string {
  return `Package: ${name}\nVersion: 1\nArchitecture: all\n${fields}\n\n`;
}

/** The real apt only simulates, on a machine with Docker's containerd.io. */
function prepareApt(directory: string): void {
  const at = (name: string) => join(directory, name);
  const file = "Filename: ./none.deb\nSize: 1";
  write(
    at("repository/Packages"),
    NODE_PACKAGES.split(" ").map((it) => entryOf(it, file)).join(""),
  );
  write(at("etc/apt/sources.list"), `deb [trusted=yes] file:${at("repository")} ./`);
  write(
    at("status"),
    entryOf("containerd.io", "Status: install ok installed\nConflicts: containerd"),
  );
  write(
    at("apt.conf"),
    `Dir "${directory}"; Dir::State::status "${at("status")}"; Dir::Bin::dpkg "/bin/false";
APT::Sandbox::User "root";\n`,
  );
  for (const name of ["var/lib/apt/lists", "var/cache/apt", "bin"]) {
    Deno.mkdirSync(at(name), { recursive: true });
  }
  const simulate = '[ "$2" = install ] && set -- --simulate "$@"';
  const script = `#!/bin/sh\n${simulate}\nPATH=/usr/bin:/bin exec apt-get "$@"`;
  Deno.writeTextFileSync(at("bin/apt-get"), script, { mode: 0o755 });
}

async function setUp(directory: string): Promise<string> {
  const machine = ["unshare", "--mount", "--net", "sh", "-c", MACHINE, directory];
  const { code, stderr, stdout } = await balsaInside(machine, "setup", "--install-packages");
  assert.equal(code, 1, stdout + stderr);
  return stdout + stderr;
}

systemTest("apt removes no package that conflicts with those of a node", ["root"], async () => {
  using directory = temporaryDirectory();
  prepareApt(directory.path);
  const printed = await setUp(directory.path);
  assert.match(printed, /^installing containerd /m);
  assert.match(printed, /remove is disabled[^]*apt-get install exited with code 100/);
  assert.doesNotMatch(printed, /^Remv /m);
});

systemTest("a stopped CRI-O is not replaced with containerd", ["root"], async () => {
  using directory = temporaryDirectory();
  prepareApt(directory.path);
  write(join(directory.path, "bin/crio"), "");
  const printed = await setUp(directory.path);
  assert.match(printed, /^problem +runtime .*systemctl enable --now crio/m);
  assert.doesNotMatch(printed, /installing|Debian packages/);
});

systemTest(
  "Docker's containerd is not replaced, and its setting is named",
  ["root", "containerd-1.7"],
  async () => {
    using directory = temporaryDirectory();
    await using cleanup = new AsyncDisposableStack();
    prepareApt(directory.path);
    const at = (name: string) => join(directory.path, name);
    const socket = at("containerd/containerd.sock");
    write(
      at("config.toml"),
      `disabled_plugins = ["cri"]\nroot = "${at("root")}"\nstate = "${dirname(socket)}"
[grpc]\naddress = "${socket}"\n[plugins.opt]\npath = "${at("opt")}"`,
    );
    const args = ["--config", at("config.toml")];
    const child = new Deno.Command(requireTool("containerd-1.7"), { args, stderr: "null" }).spawn();
    cleanup.defer(() => endProcess(child, "SIGTERM"));
    await untilPasses(() => Deno.stat(socket));
    const printed = await setUp(directory.path);
    assert.match(printed, /^problem +runtime .*remove "cri" from disabled_plugins/m);
    assert.doesNotMatch(printed, /installing|Debian packages/);
  },
);
