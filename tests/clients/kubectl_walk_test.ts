/** Tests of typical first steps with both versions of kubectl, on hollow nodes. */
import { HOLLOW, Kubectl, withCluster } from "../system/cluster.ts";
import { walk } from "./kubectl_walk.ts";
import { systemTest } from "../system/tools.ts";

for (const version of ["kubectl-1.32", "kubectl-1.36"] as const) {
  systemTest(
    `${version}: apply, scale, roll out and delete on hollow nodes`,
    [version],
    (test) => withCluster(HOLLOW, (cluster) => walk(test, new Kubectl(version, cluster), cluster)),
  );
}
