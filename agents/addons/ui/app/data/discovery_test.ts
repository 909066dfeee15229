/** Tests of the discovery of older servers. */
import assert from "node:assert/strict";
import { discover } from "./discovery.ts";
import type { Session } from "./session.ts";

Deno.test("the resources of Kubernetes 1.29 are found by the beta version of discovery", async () => {
  const resources = [{ resource: "pods", scope: "Namespaced", verbs: ["list"] }];
  const json = (path: string, { accept }: { accept: string }) =>
    accept.split(",").some((type) => type.includes(";v=v2beta1;"))
      ? Promise.resolve({
        items: path === "/api" ? [{ versions: [{ version: "v1", resources }] }] : [],
      })
      : Promise.reject(new Error("only the following media types are accepted"));
  const found = await discover({ json } as unknown as Session);
  assert.deepEqual(found.map(({ plural }) => plural), ["pods"]);
});
