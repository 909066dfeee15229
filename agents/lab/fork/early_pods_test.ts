/** Tests that pods which are converted in advance give the same copy. */
import assert from "node:assert/strict";
import { node, objectOf, podSpec } from "../../../tests/fork_objects.ts";
import { nodes, pods } from "../../api/resources.ts";
import { readStored } from "../../apiserver/cache/stored_reading.ts";
import { ManualClock } from "../../machine/manual_clock.ts";
import { POD_SAMPLE, pruneWorkloads } from "./copy/unknown_fields.ts";
import { EarlyPods } from "./early_pods.ts";
import { keysOf } from "./image.ts";
import { toOrigin } from "./import_objects.ts";

const page = (from: number) =>
  Array.from({ length: 250 }, (_, at) =>
    objectOf("v1", "Pod", `pod-${1000 + from + at}`, {
      metadata: { namespace: "default", uid: `${1000 + from + at}` },
      spec: podSpec(1, { futurePolicy: "Default" }),
    }));

Deno.test("pods that were converted between pages give the same copy, and are decoded", async () => {
  const clock = new ManualClock();
  const pages = [page(0), page(250)];
  const early = new EarlyPods(clock);
  early.add(pages[0]);
  await clock.advance(1);
  early.add(pages[1]);
  early[Symbol.dispose]();
  assert.equal(clock.pending, 0);
  assert.equal(early.values.size, 250 - POD_SAMPLE);

  const objects = new Map([[nodes, [node("a", 4)]], [pods, pages.flat()]]);
  pruneWorkloads(objects);
  const read = { source: "test", nowMillis: 0, objects };
  const [{ image }, expected] = [toOrigin({ ...read, encoded: early.values }), toOrigin(read)];
  assert.deepEqual(image, expected.image);
  const decoded = keysOf(image.entries, pods).filter((key) => {
    const { value, modRevision } = image.entries.get(key)!;
    // Only a pod that is decoded already can be read after its bytes were erased.
    const found = readStored(key, value.fill(0), modRevision);
    if (found === null) return false;
    assert.deepEqual(found, readStored(key, expected.image.entries.get(key)!.value, modRevision));
    return true;
  });
  assert.equal(decoded.length, early.values.size);
});
