/**
 * Runs a file of system tests with its own `/var/lib` and `/var/log`, so that several nodes can run
 * on this machine at the same time. The tests see the machine's files, except those of its kubelet
 * and CNI plugins; their changes exist only until they end. `/run/netns` starts empty: a network
 * namespace ends with the tests' mounts, but the file that names it would stay on the machine.
 */

/**
 * `$0` is any directory; it is covered only for a moment. A device 0:0 hides a name of the lower
 * directory.
 * Source: Documentation/filesystems/overlayfs.rst of Linux.
 */
const SCRIPT = `set -e
mount --make-rshared /
mount -t tmpfs none "$0"
mkdir "$0/lib" "$0/log"
for path in lib/kubelet lib/cni log/pods log/containers; do mknod "$0/$path" c 0 0; done
for name in lib log; do
  mkdir "$0/$name-work"
  mount -t overlay -o "lowerdir=/var/$name,upperdir=$0/$name,workdir=$0/$name-work" none "/var/$name"
done
umount "$0"
mkdir -p /run/netns
mount -t tmpfs -o mode=755 none /run/netns
exec "$@"`;

const COMMAND = ["unshare", "--mount", "sh", "-c", SCRIPT, "/mnt"];

/**
 * @returns a command prefix that gives a command its own directories; empty if this user can't have
 *   them
 */
export function ownDirectories(): Promise<readonly string[]> {
  return ifPermitted(COMMAND);
}

/** @returns the prefix if this user can run a command with it, otherwise an empty one */
export async function ifPermitted(words: readonly string[]): Promise<readonly string[]> {
  const [program, ...args] = [...words, "true"];
  const command = new Deno.Command(program, { args, stderr: "null" });
  // A program that is not installed throws immediately.
  const { success } = await Promise.try(() => command.output()).catch(() => ({ success: false }));
  return success ? words : [];
}
