/** Tests of the manifests directory, and of `balsa status`. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { balsa, Kubectl, run, withCluster } from "../system/cluster.ts";
import { systemTest } from "../system/tools.ts";

const configMap = (
  name: string,
  value = "1",
) => ["apiVersion: v1", "kind: ConfigMap", "metadata:", `  name: ${name}`, `data: {a: "${value}"}`];

systemTest(
  "manifests with any line ends are applied and pruned, and invalid ones are reported",
  ["kubectl-1.36"],
  () =>
    withCluster(["--cri", "none", "--hollow-nodes", "2"], async (cluster) => {
      const directory = join(cluster.dataDir, "manifests");
      const kubectl = new Kubectl("kubectl-1.36", cluster);
      const write = (name: string, lines: string[]) =>
        Deno.writeTextFile(join(directory, name), lines.join("\n"));
      const names = () => kubectl.ok("get configmaps -o name");
      await write("broken.yaml", [...configMap("whole"), "---", "kind: {", "a: b: c"]);
      await write("two.yaml", [...configMap("one"), "---", ...configMap("two")]);
      await Deno.writeTextFile(
        join(directory, "windows.yml"),
        `\ufeff${configMap("from-windows").join("\r\n")}`,
      );
      await write("widgets.yaml", [
        "apiVersion: example.com/v1",
        "kind: Widget",
        "metadata: {name: w}",
        "---",
        "apiVersion: apiextensions.k8s.io/v1",
        "kind: CustomResourceDefinition",
        "metadata: {name: widgets.example.com}",
        "spec:",
        "  group: example.com",
        "  scope: Namespaced",
        "  names: {kind: Widget, plural: widgets, singular: widget}",
        "  versions:",
        "    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}",
      ]);
      const all = ["one", "two", "from-windows"].map((name) => `configmap/${name}\n`);
      await kubectl.until(
        "get configmaps -o name",
        (text) => all.every((one) => text.includes(one)),
      );
      await kubectl.until("get widgets -o name", (text) => text.includes("/w"));
      await cluster.shows(/manifest broken\.yaml: .*line 8/);
      const listed = await balsa("manifests", "list", "--data-dir", cluster.dataDir);
      assert.match(listed.stdout, /^manifests\/broken\.yaml +same +.*line 8/m);
      const copy = join(cluster.dataDir, "copy");
      await balsa("manifests", "extract", copy, "--data-dir", cluster.dataDir);
      assert.match(await Deno.readTextFile(join(copy, "manifests/two.yaml")), /name: one/);
      assert(!(await names()).includes("/whole\n"), "a file with an error changes nothing");

      // Names without a Latin letter, and a shell that empties the file long before it is written.
      const namespace = (name: string) =>
        `{apiVersion: v1, kind: Namespace, metadata: {name: ${name}}}`;
      await write("магазин.yaml", [namespace("shop")]);
      await kubectl.until("get namespace shop -o name", (text) => text !== "");
      await kubectl.ok("create configmap -n shop orders --from-literal=n=1000");
      await write("блог.yaml", [namespace("blog")]);

      await write("two.yaml", configMap("two", "2"));
      await kubectl.until("get configmaps -o name", (text) => !text.includes("/one\n"));
      const file = join(directory, "магазин.yaml");
      const slowly = run("sh", ["-c", '(sleep 20; echo "$1") > "$0"', file, namespace("shop")]);
      assert.equal(await kubectl.ok("get configmap two -o jsonpath={.data.a}"), "2");
      await Deno.remove(join(directory, "two.yaml"));
      assert((await names()).includes("/two\n"), "a deleted file leaves what it made");

      await slowly;
      await kubectl.until("get namespace blog -o name", (text) => text !== "");
      assert.equal(await kubectl.ok("get configmap -n shop orders -o jsonpath={.data.n}"), "1000");

      const own = Deno.hostname().toLowerCase();
      const node = { apiVersion: "v1", kind: "Node", metadata: { name: own } };
      await kubectl.ok("create -f -", JSON.stringify(node));
      await kubectl.until(`get node ${own} --no-headers`, (text) => / control-plane /.test(text));
      await kubectl.ok(`delete node ${own}`);

      const status = await balsa("status", "-o", "json", "--data-dir", cluster.dataDir);
      const { dataDir, nodes, problems, servers } = JSON.parse(status.stdout);
      assert.equal(dataDir, cluster.dataDir);
      assert.deepEqual(
        { nodes, servers },
        { nodes: { total: 2, ready: 2 }, servers: { total: 1, answering: 1 } },
      );
      assert(problems.some(({ advice }: { advice: string }) => advice === "balsa snapshot save"));
      assert.match(JSON.stringify(problems), /manifest broken\.yaml: .*line 8/);
      assert.equal(status.code, 1);
      const text = await balsa("status", "--data-dir", cluster.dataDir);
      assert.match(text.stdout, /^servers +1 of 1 respond\nnodes +2 of 2 ready\n/);
    }),
);
