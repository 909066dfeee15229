/** The texts of `balsa help` that list commands. */
import { COMMANDS } from "./list.ts";

/** Each first word of a command, once; `help_test.ts` checks that it fits on a screen. */
export const OVERVIEW = `Usage: balsa COMMAND [flags]
Run a cluster:
  up, envtest         Start a cluster on this machine, or an API for Go tests
  setup, teardown     Install a cluster on this machine or join one; remove it
  server, agent       Run a server or a node of a cluster of several machines
  check, install, uninstall, cleanup  Do single steps of setup and teardown
Operate a cluster:
  status, ui          Show the state of a cluster, as text or in a browser
  snapshot, config    Save and restore a cluster; check its configuration files
  token, member       Manage join tokens and servers
  upgrade, storage-version  Upgrade all machines, or the format of their data
  certificate, secrets-encrypt  Rotate certificates; encrypt stored Secrets
Ask about any Kubernetes cluster:
  explain, advise     Explain where a pod runs; predict the effect of a change
  fork                Copy a cluster into a simulation that kubectl can change
Study scheduling policies:
  simulate            Compare policies on a workload, in virtual time
  benchmark           Measure any scheduler's program, beside Balsa's
  trace, record       Describe, sample, generate or record a workload
  experiment          Run, score, pack and verify experiments
Run one component as its own process:
  apiserver, controller-manager, scheduler, kubelet, kube-proxy, dns, ingress

More: balsa help COMMAND, balsa help all, balsa completion, balsa version`;

/** @returns one line for each command whose name begins with the prefix */
export function formatCommands(prefix: string): string {
  const names = Object.keys(COMMANDS).filter((name) => name.startsWith(prefix));
  const width = Math.max(...names.map((name) => name.length));
  return [
    "Commands:",
    ...names.map((name) => `  ${name.padEnd(width)}  ${COMMANDS[name].summary}`),
    "",
    "balsa COMMAND --help lists the flags of a command.",
  ].join("\n");
}
