/**
 * A unit test fails if it leaves a timer, a pending operation or an open resource. Deno checks that
 * only on request; a test opts out with `sanitizeOps` and `sanitizeResources`.
 */

/** Files and directories that are not checked. */
export const UNCHECKED: readonly string[] = [
  // Simulations have their own timers, sockets and disks.
  "tests/control_plane/sim/",
  "tests/sim/",
  // Commands add signal listeners for the life of their process.
  "agents/commands/mistakes_test.ts",
  // Tests end before their connections to device plugins are closed.
  "agents/kubelet/devices/devices_test.ts",
  // The cipher of a fork's random numbers, the module hook of policies, and files of bad traces.
  "agents/lab/",
  // The cipher of an archive that is rejected.
  "agents/up/snapshots/archive_test.ts",
  // Timers of a workload outlast it.
  "bench/scheduler_perf/",
  // Timers of members and clients, and pending connections, outlast their tests.
  "store/member/member_test.ts",
  "store/wire/serve_test.ts",
  "tests/advisories/ingress_nginx_test.ts",
];

/** PURE. @returns the flags of `deno test` for these files */
export function sanitizerFlags(files: readonly string[]): readonly string[] {
  const isChecked = !files.some((path) => UNCHECKED.some((prefix) => path.startsWith(prefix)));
  return isChecked ? ["--sanitize-ops", "--sanitize-resources"] : [];
}
