/** Tests of a machine with a container runtime, but without the CNI plugins. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { untilPasses } from "../../until.ts";
import { balsaInside, makeDataDir, startCluster } from "../../system/cluster.ts";
import { RUNTIME_NEEDS } from "../../system/runtime/start.ts";
import { systemTest } from "../../system/tools.ts";
import { inside, kubectlOn, upFlags, withMachines } from "../../system/two_machines.ts";

const NEEDS = ["root", "kubectl-1.36", "nft", "conntrack", ...RUNTIME_NEEDS] as const;

systemTest("a node is NotReady and balsa check fails until the plugins exist", NEEDS, async () => {
  const pluginDirectory = await makeDataDir();
  await withMachines(async ({ dataDir, runtime, running }) => {
    const check = () =>
      balsaInside(inside("node"), "check", "--data-dir", dataDir, "--cri", runtime.socket);
    const missing = `CNI plugins bridge, host-local, portmap are not in ${pluginDirectory}`;
    const before = await check();
    assert.equal(before.code, 1);
    assert.match(before.stdout, new RegExp(`^problem +CNI plugins +the ${missing}`, "m"));
    assert.match(before.stdout, new RegExp(`^ok +runtime +${runtime.name} `, "m"));
    assert.match(before.stdout, /they are in \/usr\/lib\/cni\. Run balsa setup/);
    assert.match(before.stdout, /^ok +nft +1\./m);

    const flags = upFlags(runtime);
    const cluster = await startCluster({ dataDir, port: 6443, inside: inside("node"), flags });
    running.push(cluster);
    await cluster.shows(new RegExp(missing));
    const nodes = () => kubectlOn("node", cluster.kubeconfig)("get nodes");
    assert.match(await nodes(), / NotReady /);

    for (const name of ["bridge", "host-local", "portmap", "loopback"]) {
      await Deno.symlink(join("/usr/lib/cni", name), join(pluginDirectory, name));
    }
    assert.match((await check()).stdout, /^ok +CNI plugins +in /m);
    await untilPasses(async () => assert.match(await nodes(), / Ready /), 1_000);
  }, { pluginDirectory }).finally(() => Deno.remove(pluginDirectory, { recursive: true }));
});
