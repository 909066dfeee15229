/**
 * Runs the files of system tests. They mostly wait, so several run at a time; the longest start
 * first, so that none is left over at the end.
 */
import { join } from "node:path";
import { WORKERS_VARIABLE } from "../../store/base/threads/cores.ts";
import { projectRoot, type SourceFile } from "../source_tree.ts";
import { FILTERS, hasPart, type Part } from "./alone.ts";
import { ownDirectories } from "./own_directories.ts";
import { ownNetwork } from "./own_network.ts";
import { inLanes, type OnRun, runTests, type TimedRun } from "./test_run.ts";

/** Its emulated machine keeps a processor busy for ten minutes, so it starts before all others. */
export const EMULATED = "tests/machine/debian_machine_test.ts";

/** Other files that take longest, in this order; the table after the tests has the durations. */
export const LONGEST: readonly string[] = [
  "kubectl/goldens_test.ts",
  "bench_test.ts",
  "capacity/memory_test.ts",
  "slow_clients_test.ts",
  "capacity/quota_test.ts",
  "listeners/listeners_test.ts",
  "package_test.ts",
  "ipvs_services_test.ts",
  "servers/lost_store_test.ts",
  "kubernetes_comparison_test.ts",
  "clients/clients_test.ts",
  "store/etcdctl_test.ts",
  "store/snapshot_test.ts",
  "store/kill_test.ts",
  "web_ui_test.ts",
].map((path) => `tests/system/${path}`);

/**
 * Their API servers run with workers, as busy ones do on four or more cores. The other files cover
 * writes on the main thread.
 */
export const WITH_WORKERS: readonly string[] = [
  ...["admission", "api_operations", "apply", "audit", "bad_input", "batch", "clients/clients"],
  ...["convergence", "crashes", "custom", "earlier_objects", "fairness", "helm_chart", "identity"],
  ...["kubectl/commands", "kubectl_walk", "kubernetes_comparison", "large_integers", "manifests"],
  ...["protobuf/protobuf", "rbac", "scheduling/device_access", "secrets_encryption", "security"],
  ...["servers/components", "servers/foreign_etcd", "servers/servers", "servers/shared_changes"],
  ...["snapshot", "volumes", "workloads"],
].map((name) => `tests/system/${name}_test.ts`);

export const TEST_WORKERS = 2;

/** Between that of the emulated machine and that of unit tests. */
const NORMAL_PRIORITY = ["nice", "-n", "4"];

/** PURE. True for a test file that starts real programs or has time limits. */
export function isSystemTest(file: Pick<SourceFile, "path" | "code" | "text">): boolean {
  const { path, code } = file;
  return /^tests\/(clients|node|machine|soak)\//.test(path) || hasPart(file, "alone") ||
    path.startsWith("tests/") && /\bsystemTest\(/.test(code);
}

/** PURE. Puts the longest files first. */
export function orderFiles(files: readonly string[]): readonly string[] {
  const first = LONGEST.filter((path) => files.includes(path));
  return [...first, ...files.filter((path) => !first.includes(path))];
}

interface SystemOptions {
  /** Default: all tests of the files. */
  readonly part?: Part;
  /** As for `inLanes`; default: one. */
  readonly lanes?: readonly unknown[];
  readonly onRun?: OnRun;
}

/** Runs each file in a process of its own. */
export async function runSystemTests(
  files: readonly string[],
  { part, lanes = [null], onRun }: SystemOptions = {},
): Promise<readonly TimedRun[]> {
  const [directories, network] = [await ownDirectories(), await ownNetwork()];
  const chosen = orderFiles(files)
    .map((path) => ({ path, text: Deno.readTextFileSync(join(projectRoot(), path)) }))
    .filter((file) => part === undefined || hasPart(file, part));
  return await inLanes(chosen, lanes, ({ path, text }) => {
    const priority = path === EMULATED || part === "alone" ? [] : NORMAL_PRIORITY;
    const inside = [...priority, ...network, ...directories];
    if (WITH_WORKERS.includes(path)) inside.push("env", `${WORKERS_VARIABLE}=${TEST_WORKERS}`);
    const isMixed = hasPart({ text }, "alone") && hasPart({ text }, "shared");
    const filter = part !== undefined && isMixed ? ["--filter", FILTERS[part]] : [];
    return runTests(path, [...filter, path], inside);
  }, onRun);
}

type Duration = Pick<TimedRun, "path" | "seconds" | "cpuSeconds">;

/** PURE. @returns a line for each of the files with the most processor time, and one for all */
export function formatDurations(runs: readonly Duration[], shown = 30): readonly string[] {
  const format = (seconds: number) => `${seconds.toFixed(0).padStart(6)} s`;
  const sum = (key: "seconds" | "cpuSeconds") => runs.reduce((all, run) => all + run[key], 0);
  const all = {
    path: `all ${runs.length} runs`,
    seconds: sum("seconds"),
    cpuSeconds: sum("cpuSeconds"),
  };
  const rows = [...runs.toSorted((a, b) => b.cpuSeconds - a.cpuSeconds).slice(0, shown), all];
  return [
    "     CPU elapsed",
    ...rows.map(({ path, seconds, cpuSeconds }) =>
      `${format(cpuSeconds)}${format(seconds)}  ${path}`
    ),
  ];
}
