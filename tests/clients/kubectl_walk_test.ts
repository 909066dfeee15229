/** Tests of typical first steps with kubectl, on hollow nodes. */
import { HOLLOW, Kubectl, KUBECTLS, withCluster } from "../system/cluster.ts";
import { walk } from "./kubectl_walk.ts";
import { systemTest } from "../system/tools.ts";

for (const version of KUBECTLS) {
  systemTest(
    `${version}: apply, scale, roll out and delete on hollow nodes`,
    [version],
    (test) => withCluster(HOLLOW, (cluster) => walk(test, new Kubectl(version, cluster), cluster)),
  );
}
