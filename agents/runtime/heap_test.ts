/** Tests of the heap against a sorted array. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { Heap } from "./heap.ts";

Deno.test("a heap returns its smallest item after any pushes and pops", () => {
  const ascending = (left: number, right: number) => left - right;
  fc.assert(fc.property(fc.array(fc.option(fc.nat(50)), { size: "medium" }), (steps) => {
    const heap = new Heap(ascending);
    const sorted: number[] = [];
    for (const step of steps) {
      if (step === null) assert.equal(heap.pop(), sorted.shift());
      else {
        heap.push(step);
        sorted.push(step);
        sorted.sort(ascending);
      }
      assert.equal(heap.first, sorted[0]);
      assert.equal(heap.size, sorted.length);
    }
  }));
});
