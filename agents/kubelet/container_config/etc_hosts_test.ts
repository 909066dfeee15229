import assert from "node:assert/strict";
import { hostsMount } from "./etc_hosts.ts";

Deno.test("a pod's /etc/hosts contains its address, name and hostAliases", async () => {
  const root = await Deno.makeTempDir();
  try {
    const spec = {
      hostAliases: [{ ip: "192.0.2.9", hostnames: ["a", "b"] }, { ip: "192.0.2.8" }],
      containers: [],
    };
    const pod = { metadata: { name: "p", namespace: "default", uid: "u" }, spec };
    const dns = { clusterDomain: "cluster.local" } as never;
    const [mount] = await hostsMount(pod, { name: "c" }, { dns, podIPs: ["10.0.0.7"], root });
    const lines = (await Deno.readTextFile(mount.hostPath)).split("\n");
    assert.equal(lines[0], "# Kubernetes-managed hosts file.");
    assert(lines.includes("10.0.0.7\tp"), lines.join("\n"));
    assert(lines.includes("192.0.2.9\ta\tb"), lines.join("\n"));
    assert(lines.includes("192.0.2.8\t"), "an alias needs no names");
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});
