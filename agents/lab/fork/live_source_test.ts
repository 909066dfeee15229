/** Tests of a fork that opens before the pods of its original have been read. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { deployment, node, podsIn, podSpec, send, withFork } from "../../../tests/fork_objects.ts";
import type { Resource } from "../../api/resource.ts";
import { pods } from "../../api/resources.ts";
import { expired, notFound, serviceUnavailable } from "../../api/status.ts";
import { settle } from "../../machine/manual_clock.ts";
import { diffImages } from "./diff.ts";
import { Fork } from "./fork.ts";
import { objectsOf } from "./image.ts";
import { toOrigin } from "./import_objects.ts";
import { type Reader, readFirst, readRest } from "./live_source.ts";

const PODS = 30;

interface Opened {
  readonly fork: Fork;
  /** Decides about the requests for further pages. */
  readonly pages: PromiseWithResolvers<void>;
}

function withOpened(run: (opened: Opened) => Promise<void>): Promise<void> {
  const objects = [node("a", 40), deployment("web", PODS, podSpec(1))];
  return withFork(objects, async (original, keep) => {
    await original.advance(5000);
    const image = await original.image();
    const [current, pages] = [objectsOf(image, pods), Promise.withResolvers<void>()];
    const client = {
      get: () => Promise.reject(notFound({ group: "", resource: "leases" }, "kube-scheduler")),
      async list(resource: Resource, options: { limit: number; continue?: string }) {
        if (options.continue) await pages.promise;
        const all = resource === pods ? current : objectsOf(image, resource);
        const from = Number(options.continue ?? 0);
        const to = from + options.limit;
        const more = { continue: `${to}`, remainingItemCount: all.length - to };
        return { items: all.slice(from, to), metadata: to < all.length ? more : {} };
      },
    } as unknown as Reader;
    const first = await readFirst(client, "original");
    const origin = toOrigin(first);
    const directory = await Deno.makeTempDir();
    const fork = keep(new Fork(origin, origin.image, directory));
    try {
      await fork.open();
      assert.deepEqual([...first.unfinished.keys()], [pods]);
      fork.complete({
        plurals: ["pods"],
        read: async () => toOrigin(await readRest(client, first)),
      });
      await run({ fork, pages });
    } finally {
      pages.resolve();
      await Deno.remove(directory, { recursive: true });
    }
  });
}

async function countOf(fork: Fork, path: string): Promise<number> {
  const { body } = await send(fork, "GET", path);
  assert(body.kind === "chunks");
  return JSON.parse(Buffer.concat([...body.chunks]).toString()).items.length;
}

Deno.test("nodes are served immediately; pods, writes and copies wait for all pods", () =>
  withOpened(async ({ fork, pages }) => {
    const waiting = [
      countOf(fork, "/api/v1/pods"),
      countOf(fork, "/api/v1/namespaces/default/p%6Fds"),
      fork.fork().then(({ start }) => objectsOf(start, pods).length),
      send(fork, "PATCH", "/api/v1/nodes/a", { metadata: { labels: { a: "b" } } }),
    ];
    let hasResponse = false;
    void Promise.race(waiting).then(() => hasResponse = true);
    assert.equal(await countOf(fork, "/api/v1/nodes"), 1);
    await settle();
    assert.equal(hasResponse, false);
    pages.resolve();
    assert.deepEqual((await Promise.all(waiting)).slice(0, 3), [PODS, PODS, PODS]);
    assert.equal(objectsOf(fork.origin.image, pods).length, PODS);
    assert.deepEqual(diffImages(fork.start, await fork.image()).pods, []);
  }));

Deno.test("if the original no longer has the revision, its newer pods are not mixed in", () =>
  withOpened(async ({ fork, pages }) => {
    pages.reject(expired("too old"));
    await assert.rejects(podsIn(fork), /the fork is incomplete.*too old.*fork again/);
  }));

Deno.test("pods can't be read at a revision at which some were missing; nodes can", () =>
  withOpened(async ({ fork, pages }) => {
    const read = (path: string, query: string) => send(fork, "GET", `${path}?${query}`);
    const early = `resourceVersion=${fork.start.revision}`;
    pages.resolve();
    for (const query of ["resourceVersionMatch=Exact", "limit=500", "watch=true"]) {
      await assert.rejects(read("/api/v1/pods", `${early}&${query}`), { code: 410 });
    }
    assert.equal((await read("/api/v1/pods", early)).status, 200);
    assert.equal((await read("/api/v1/nodes", `${early}&limit=500`)).status, 200);
    const complete = `resourceVersion=${fork.start.revision}&resourceVersionMatch=Exact`;
    assert.equal((await read("/api/v1/pods", complete)).status, 200);
  }));

Deno.test("if the rest can't be read, everything that needs it fails with the cause", () =>
  withOpened(async ({ fork, pages }) => {
    pages.reject(serviceUnavailable("no response"));
    const cause = /the fork is incomplete, because reading original failed \(no response\)/;
    await assert.rejects(send(fork, "GET", "/api/v1/pods"), cause);
    await assert.rejects(fork.advance(1000), cause);
    await assert.rejects(fork.image(), cause);
  }));
