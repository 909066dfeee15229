/** A cluster that can install HelmCharts, and charts for it. */
import { dirname, join } from "node:path";
import type { KubeObject } from "../../agents/api/meta.ts";
import { formatObjects } from "../fakes/manifest_objects.ts";
import { HOLLOW, startCluster, type TestCluster } from "./cluster.ts";
import { requireTool, type Tool } from "./tools.ts";

export const HELMS = [[3, "helm-3"], [4, "helm"]] as const;

export function startWithHelm(
  dataDir: string,
  port: number,
  helm: Tool = "helm",
): Promise<TestCluster> {
  const inside = ["env", `PATH=${dirname(requireTool(helm))}:/usr/bin:/bin`];
  return startCluster({ dataDir, port, inside, flags: [...HOLLOW, "--hollow-nodes", "1"] });
}

/** @returns the value for `spec.chart`, in k3s's form for the files of a server */
export async function writeChart(
  dataDir: string,
  name: string,
  templates: readonly KubeObject[] | string,
): Promise<string> {
  const root = join(dataDir, "helm/static/charts", name);
  await Deno.mkdir(join(root, "templates"), { recursive: true });
  await Deno.writeTextFile(
    join(root, "Chart.yaml"),
    `apiVersion: v2\nname: ${name}\nversion: 1.0.0`,
  );
  const text = typeof templates === "string" ? templates : formatObjects(templates);
  await Deno.writeTextFile(join(root, "templates/all.yaml"), text);
  return `https://%{KUBERNETES_API}%/static/charts/${name}`;
}
