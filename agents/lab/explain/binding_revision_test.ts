/** Tests of the search for the revision of a pod's binding. */
import assert from "node:assert/strict";
import { ApiError } from "../../api/status.ts";
import { findBinding } from "./binding_revision.ts";
import type { ListingClient } from "./cluster.ts";

const NEWEST = 1_000;

/** An earlier pod of the same name had a node until the creation. */
async function find(oldest: number, created: number, bound: number): Promise<string | null> {
  const list = (_: unknown, { resourceVersion = `${NEWEST}` }) => {
    const revision = Number(resourceVersion);
    if (revision < oldest) {
      return Promise.reject(new ApiError({ code: 410, reason: "Expired", message: "" } as never));
    }
    const uid = revision < created ? "earlier" : "current";
    const spec = revision < created || revision >= bound ? { nodeName: "a" } : {};
    return Promise.resolve({ items: [{ metadata: { uid }, spec }], metadata: { resourceVersion } });
  };
  const found = await findBinding({ list } as unknown as ListingClient, {
    namespace: "n",
    name: "p",
  });
  return found && found.revision;
}

Deno.test("a binding is found only if the history shows the same pod without a node", async () => {
  assert.equal(await find(1, 300, 301), "301");
  assert.equal(await find(699, 300, 700), "700");
  assert.equal(await find(1, 300, NEWEST), `${NEWEST}`);
  assert.equal(await find(700, 300, 700), null, "compacted");
  assert.equal(await find(1, 300, 300), null, "created with a node");
  assert.equal(await find(1, 300, Infinity), null, "pending");
});

Deno.test("the versions of a pod are followed back to its binding, unless there are many", async () => {
  const search = async (versions: readonly number[]) => {
    let reads = 0;
    const list = (_: unknown, { resourceVersion = `${NEWEST}` }) => {
      reads++;
      const at = versions.findLastIndex((one) => one <= Number(resourceVersion));
      const metadata = { uid: "current", resourceVersion: `${versions[at]}` };
      const items = at < 0 ? [] : [{ metadata, spec: at > 0 ? { nodeName: "a" } : {} }];
      return Promise.resolve({ items, metadata: { resourceVersion } });
    };
    const client = { list } as unknown as ListingClient;
    const found = await findBinding(client, { namespace: "n", name: "p" });
    return { revision: found?.revision, reads };
  };
  assert.deepEqual(await search([10, 20, 30]), { revision: "20", reads: 3 });
  const many = await search(Array.from({ length: 90 }, (_, at) => 10 * (at + 1)));
  assert.equal(many.revision, "20");
  assert(many.reads < 20);
});
