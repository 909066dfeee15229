/**
 * The gates: when a test runs. Its tier states what it needs, and decides the gate of a file that is
 * not listed here: `background` for the tier `soak`, otherwise `ci`.
 */
import { runsAlone, tierOf } from "./tiers.ts";

/** A release also runs the gate `ci`. */
export type Gate = "ci" | "release" | "background";

/**
 * For two cores, by the stored durations and without the installation of tools. A slow processor
 * needs up to twice as long.
 */
export const BUDGET_MINUTES = { ci: 20, release: 75 } as const;

/**
 * Prefixes of paths below `tests/`. Tests of data safety, of security advisories, and of released
 * data belong in CI.
 */
export const IN_RELEASE: readonly string[] = [
  // The manual's procedures, and other programs on the same machine.
  "node/guides_test",
  "node/kubeadm/",
  "node/local_program/local_program_test",
  "node/runtime/offline_images_test",
  "node/runtime/prometheus_test",
  "node/runtime/web_application_test",
  "machine/gitops/",
  "machine/shared/",
  "clients/long_turn_test",
  "clients/security/expired_authorities_test",
  // Every command of kubectl, and other clients. CI has the usual ones.
  "clients/kubectl/",
  "clients/operators_test",
  "clients/protobuf/",
  "clients/helm_model_test",
  "node/runtime/kubectl_streams_test",
  "node/runtime/libraries/",
  "node/runtime/stream_ends_test",
  // The web UI in Chromium, except its security.
  ...[
    "actions",
    "answers",
    "connections",
    "double_click",
    "drain",
    "editor",
    "editor_undo",
    "explain",
    "fork",
    "history",
    "intent",
    "pages",
    "present",
    "problems",
    "truth",
    "usage",
  ]
    .map((name) => `clients/web_ui/${name}_test`),
  "node/runtime/web_terminal_test",
  "node/runtime/web_ui_containers_test",
  // Commands of the laboratory, whose results unit tests cover.
  "clients/bench_test",
  ...["evaluate", "experiment", "model", "python_process"]
    .map((name) => `clients/experiments/${name}_test`),
  "clients/fork/fork_large_test",
  ...["benchmark", "benchmark_verdicts", "benchmark_warm_up", "engines", "settings", "virtual_time"]
    .map((name) => `clients/scheduling/${name}_test`),
  // Histories beside Kubernetes' kubelet. CI compares its requests.
  "node/runtime/histories_test",
  // Loads that fill the memory.
  "node/capacity/memory_test",
  "node/capacity/server_memory_test",
  "soak/memory_test",
  // Guests, installed upgrades and long drills.
  "machine/boots/",
  "machine/replaced_members/",
  "soak/extremes_alone_test",
  "soak/machine/debian_restarts_test",
  "soak/machine/ipvs_services_test",
  "soak/machine/ipvs_test",
  "soak/machine/network_drill/ipv",
  "soak/machine/traffic_test",
  "soak/runtime/database_test",
];

/** PURE. @param path of a file of tests, relative to the project's root */
export function gateOf(path: string): Gate {
  if (IN_RELEASE.some((prefix) => path.startsWith(`tests/${prefix}`))) return "release";
  if (tierOf(path) === "soak") return "background";
  return runsAlone(path) ? "release" : "ci";
}
