/** Tests of lists in pages: their revision, expiry, and pages that are too large. */
import assert from "node:assert/strict";
import type { ListOptions } from "../api/call.ts";
import { continueExpired } from "../api/status.ts";
import { listPages, OversizedResponse } from "./list_pages.ts";
import { BodyText } from "./transport/response.ts";

const ITEMS = Array.from({ length: 1_100 }, (_, at) => ({ metadata: { name: `${at}` } }));

async function list(options: ListOptions, failureOf?: (page: ListOptions) => Error | false) {
  const requests: ListOptions[] = [];
  const result = await listPages(options, (page) => {
    requests.push(page);
    const failure = failureOf?.(page);
    if (failure) return Promise.reject(failure);
    const start = Number(page.continue ?? 0);
    const end = start + page.limit!;
    const metadata = { resourceVersion: "9", ...end < ITEMS.length && { continue: `${end}` } };
    return Promise.resolve({ metadata, items: ITEMS.slice(start, end) });
  });
  return { ...result, requests };
}

Deno.test("pages: all have the selector, and only the first has the revision", async () => {
  const common = { labelSelector: "a", limit: 500 };
  for (const match of [undefined, "Exact"] as const) {
    assert.deepEqual(
      await list({ labelSelector: "a", resourceVersion: "9", resourceVersionMatch: match }),
      {
        items: ITEMS,
        metadata: { resourceVersion: "9" },
        requests: [
          { ...common, resourceVersion: "9", resourceVersionMatch: match ?? "NotOlderThan" },
          { ...common, continue: "500" },
          { ...common, continue: "1000" },
        ],
      },
    );
  }
});

Deno.test("pages: a caller that sets a limit gets one page", async () => {
  const { items, metadata } = await list({ limit: 2 });
  assert.deepEqual([items.length, metadata.continue], [2, "2"]);
});

Deno.test("pages: an expired list starts again, but not forever", async () => {
  const { items, requests } = await list({}, (page) => !!page.continue && continueExpired());
  assert.deepEqual([items, requests.map(({ limit }) => limit)], [ITEMS, [500, 500, 4_000]]);
  const endless = listPages(
    {},
    (page) =>
      page.continue
        ? Promise.reject(continueExpired())
        : Promise.resolve({ items: [], metadata: { continue: "a" } }),
  );
  await assert.rejects(endless, { code: 410 });
});

Deno.test("pages: one that exceeds the longest string is read in smaller ones", async () => {
  const body = new BodyText();
  body.push(new Uint8Array(2 ** 29));
  const error = body.parse(200);
  assert(error instanceof OversizedResponse);
  assert.deepEqual((await list({}, ({ limit }) => limit! > 100 && error)).items, ITEMS);
  await assert.rejects(list({}, () => error), /more than 512 MiB of JSON/);
});

Deno.test("pages: a list with null for its items and without metadata is empty", async () => {
  for (const options of [{}, { limit: 5 }]) {
    const empty = await listPages(options, () => Promise.resolve(JSON.parse('{"items":null}')));
    assert.deepEqual(empty, { metadata: {}, items: [] });
  }
});
