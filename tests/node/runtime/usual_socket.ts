/** Shows a command a machine whose runtime listens at its usual socket. */

const SOCKETS = { "containerd": "/run/containerd/containerd.sock", "cri-o": "/run/crio/crio.sock" };
const SCRIPT =
  'mount -t tmpfs none /run && mkdir "${1%/*}" && ln -s "$0" "$1" && shift && exec "$@"';

/** @returns a prefix for the command; it sees no other files of `/run` */
export function atUsualSocket(
  { name, socketPath }: { readonly name: keyof typeof SOCKETS; readonly socketPath: string },
): readonly string[] {
  return ["unshare", "--mount", "sh", "-c", SCRIPT, socketPath, SOCKETS[name]];
}
