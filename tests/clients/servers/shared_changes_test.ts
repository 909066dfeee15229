/** Tests of changes on one server that all servers apply: the key of Secrets, and the CA. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { KubeObject } from "../../../agents/api/meta.ts";
import { secrets } from "../../../agents/api/resources.ts";
import { clientOf } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { ServerGroup } from "../../system/servers/group.ts";

systemTest(
  "every server applies a new key for Secrets and a new CA",
  [],
  async () => {
    const group = await ServerGroup.create();
    try {
      const one = await group.start("one");
      const two = await group.join("two", one);
      const before = await clientOf(two);
      await group.run(one, "secrets-encrypt", "enable");
      const metadata = { name: "kept", namespace: "default" };
      await before.create(secrets, { metadata, stringData: { word: "moin" } } as KubeObject);
      await group.run(two, "secrets-encrypt", "rotate");
      await group.run(one, "certificate", "rotate-ca");
      const [first, second] = await Promise.all(
        [one, two].map(({ dataDir }) => Deno.readTextFile(join(dataDir, "pki", "ca.crt"))),
      );
      assert.equal(first.split("BEGIN CERTIFICATE").length, 3);
      assert.equal(second, first);
      for (const server of [one, two, await group.join("three", two)]) {
        const client = await clientOf(server);
        const { data } = await client.get<KubeObject>(secrets, metadata);
        client.close();
        assert.equal(atob((data as Record<string, string>).word), "moin", server.name);
      }
      before.close();
    } finally {
      await group.close();
    }
  },
);
