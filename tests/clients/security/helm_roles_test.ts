/** Tests helm with a chart of roles, as a user who holds their permissions but can't escalate. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { HOLLOW, Kubectl, run, withCluster } from "../../system/cluster.ts";
import { requireTool, systemTest } from "../../system/tools.ts";

const RBAC = "rbac.authorization.k8s.io";
const INSTALLER = `apiVersion: ${RBAC}/v1
kind: ClusterRole
metadata: {name: installer}
rules:
- apiGroups: [${RBAC}]
  resources: [roles, rolebindings, clusterroles, clusterrolebindings]
  verbs: [get, list, watch, create, update, patch, delete]
- {apiGroups: [""], resources: [secrets], verbs: ["*"]}
- {apiGroups: [example.com], resources: [widgets, gadgets], verbs: [list]}
`;

const METADATA = `metadata:
  name: shop
  labels: {version: "v{{ .Release.Revision }}", ${RBAC}/aggregate-to-view: "true"}`;

const TEMPLATE = ["Role", "ClusterRole"].map((kind) => `apiVersion: ${RBAC}/v1
kind: ${kind}
${METADATA}
rules: [{apiGroups: [example.com], resources: [{{ .Values.resource }}], verbs: [list]}]
---
apiVersion: ${RBAC}/v1
kind: ${kind}Binding
${METADATA}
roleRef: {apiGroup: ${RBAC}, kind: ${kind}, name: shop}
subjects: [{kind: ServiceAccount, namespace: default, name: shop}]
`).join("---\n");

systemTest(
  "helm installs and upgrades roles as a user without escalate and bind, and view aggregates them",
  ["kubectl-1.36", "helm"],
  () =>
    withCluster([...HOLLOW, "--hollow-nodes", "0"], async (cluster) => {
      const kubectl = new Kubectl("kubectl-1.36", cluster);
      await kubectl.ok("create -f -", INSTALLER);
      await kubectl.ok("create clusterrolebinding installer --clusterrole installer --user ann");
      const chart = join(cluster.dataDir, "shop");
      await Deno.mkdir(join(chart, "templates"), { recursive: true });
      await Deno.writeTextFile(
        join(chart, "Chart.yaml"),
        "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
      );
      await Deno.writeTextFile(join(chart, "templates", "roles.yaml"), TEMPLATE);
      const env = { HOME: join(cluster.dataDir, "home"), KUBECONFIG: cluster.kubeconfig };
      const helm = (verb: string, resource: string) =>
        run(requireTool("helm"), [
          verb,
          "shop",
          chart,
          `--set=resource=${resource}`,
          "--kube-as-user=ann",
        ], { env });
      const steps = [["install", "widgets"], ["upgrade", "widgets"], ["upgrade", "gadgets"]];
      for (const [index, [verb, resource]] of steps.entries()) {
        const { code, stderr } = await helm(verb, resource);
        assert.equal(code, 0, stderr);
        const versions = await kubectl.ok(
          "get role,rolebinding,clusterrole,clusterrolebinding shop -o jsonpath={..labels.version}",
        );
        assert.deepEqual(versions.split(" "), Array(4).fill(`v${index + 1}`));
        await kubectl.until(
          "get clusterrole view -o jsonpath={.rules[*].resources[*]}",
          (text) => text.match(/\b(wid|gad)gets\b/g)?.join() === resource,
        );
      }
      const { code, stderr } = await helm("upgrade", "others");
      assert.notEqual(code, 0);
      assert.match(stderr, /attempting to grant RBAC permissions not currently held/);
    }),
);
