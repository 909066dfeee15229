/** Tests of the files of volumes that need root: groups, and mounts. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { diskUse } from "../../agents/kubelet/pressure/disk_use.ts";
import { giveToGroup } from "../../agents/kubelet/volumes/ownership.ts";
import { MountedError, removeTree } from "../../agents/kubelet/volumes/remove_tree.ts";
import { systemTest } from "../system/tools.ts";

const GROUP = 12_345;

async function shell(script: string, cwd: string): Promise<string> {
  const { stderr, stdout, success } = await new Deno.Command("sh", { args: ["-ec", script], cwd })
    .output();
  assert(success, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout);
}

systemTest(
  "files with names in Latin-1 are measured, given to the fsGroup and deleted",
  ["root"],
  async () => {
    const directory = await Deno.makeTempDir();
    const volume = join(directory, "volume");
    const script = `mkdir -p volume/good "volume/$(printf 'caf\\351')/deep"; cd volume
    ln -s /etc/hostname link
    umask 077; dd if=/dev/zero of="$(printf 'caf\\351')/deep/file" bs=1024 count=300`;
    await shell(script, directory);
    assert(await diskUse(volume) >= 300 * 1024);
    const hostname = await Deno.stat("/etc/hostname");
    await giveToGroup(volume, GROUP, { isReadOnly: false });
    assert.equal((await Deno.stat("/etc/hostname")).gid, hostname.gid);
    const files = await shell("find volume -type f -exec stat -c '%g %a' {} +", directory);
    assert.equal(files, `${GROUP} 660\n`);
    const directories = await shell(
      "find volume -type d -exec stat -c '%g %a' {} + | sort -u",
      directory,
    );
    assert.equal(directories, `${GROUP} 2775\n`);
    await removeTree(volume);
    assert.deepEqual(await Array.fromAsync(Deno.readDir(directory)), []);
    await Deno.remove(directory);
  },
);

systemTest("mounts in a pod's directory are neither entered nor removed", ["root"], async () => {
  const directory = await Deno.makeTempDir();
  const script = `
      mkdir -p pod/volumes/disk/sub pod/volumes/files data && echo precious > data/file
      touch pod/volumes/one && mount --bind data pod/volumes/disk/sub && mount --bind data/file pod/volumes/one
      deno run -A --no-check --no-config "$1" pod; echo "$?"
      ls data pod/volumes/disk/sub; cat pod/volumes/one
      umount pod/volumes/disk/sub pod/volumes/one
    `;
  const program = join(directory, "remove.ts");
  const module = new URL("../../agents/kubelet/volumes/remove_tree.ts", import.meta.url);
  await Deno.writeTextFile(
    program,
    `import { removeTree } from "${module}";
       await removeTree(Deno.args[0]).catch((error) => console.log(error.name));`,
  );
  // Mounts of a namespace of its own, which end with it.
  const { stdout, stderr } = await new Deno.Command("unshare", {
    args: ["--mount", "sh", "-ec", script, "sh", program],
    cwd: directory,
    env: { PATH: `${Deno.execPath().replace(/\/[^/]*$/, "")}:${Deno.env.get("PATH")}` },
  }).output();
  const text = new TextDecoder().decode(stdout);
  assert.match(text, /^MountedError\n0\ndata:\nfile\n/, new TextDecoder().decode(stderr));
  assert.match(text, /sub:\nfile\nprecious\n$/);
  await removeTree(join(directory, "pod"));
  assert.equal(await Deno.readTextFile(join(directory, "data/file")), "precious\n");
  assert.match(new MountedError("/a").message, /\/a is a mount point/);
  await Deno.remove(directory, { recursive: true });
});
