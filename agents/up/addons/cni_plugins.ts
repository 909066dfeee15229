/** Checks that the container runtime finds the CNI plugins of the pod network. */
import { join } from "node:path";
import { foreignConfig } from "../../addons/network/host.ts";
import type { ContainerRuntime } from "../../kubelet/runtime_port.ts";
import type { CheckResult } from "../machine/plan_check.ts";

const PLUGINS = ["bridge", "host-local", "portmap"];

/** @returns null if all are installed, or if the runtime does not report its directories */
export async function cniPluginProblem(runtime: ContainerRuntime): Promise<string | null> {
  const directories = await runtime.cniPluginDirectories?.() ?? [];
  if (directories.length === 0) return null;
  const missing: string[] = [];
  for (const plugin of PLUGINS) {
    const found = await Promise.all(directories.map((one) => isFile(join(one, plugin))));
    if (!found.includes(true)) missing.push(plugin);
  }
  if (missing.length === 0) return null;
  return `the CNI plugins ${missing.join(", ")} are not in ${
    directories.join(" or ")
  }, so no pod ` +
    "can start: install the package containernetworking-plugins, or set bin_dir in containerd's " +
    "configuration to their directory";
}

/** The line of `balsa check`. */
export async function checkPlugins(
  runtime: ContainerRuntime,
  cniConfDir: string,
): Promise<CheckResult> {
  const subject = "CNI plugins";
  const foreign = await foreignConfig(cniConfDir);
  if (foreign !== null) {
    return { state: "ok", subject, detail: `not checked: pods use the network of ${foreign}` };
  }
  const problem = await cniPluginProblem(runtime);
  if (problem !== null) {
    return {
      state: "problem",
      subject,
      detail: problem,
      packages: ["containernetworking-plugins"],
    };
  }
  const directories = await runtime.cniPluginDirectories?.() ?? [];
  const detail = directories.length === 0
    ? "not checked: the runtime does not report their directory"
    : `in ${directories.join(", ")}`;
  return { state: "ok", subject, detail };
}

function isFile(path: string): Promise<boolean> {
  return Deno.stat(path).then(({ isFile }) => isFile, () => false);
}
