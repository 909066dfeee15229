/** Tests of a process's memory after its buffers are freed. */
import assert from "node:assert/strict";
import { run } from "../../../tests/system/cluster.ts";

const SEGMENT_BYTES = 4 * 1024 * 1024;
const TOTAL_BYTES = 200 * 1024 * 1024;

/** Allocates large and small buffers alternately, and frees the large ones. Prints the growth. */
function programOf(largeBytes: number, trimMillis: number | null): string {
  return `
    import { returnFreedMemory } from "${new URL("./returned_memory.ts", import.meta.url)}";
    const stop = ${trimMillis === null ? "() => {}" : `returnFreedMemory(${trimMillis})`};
    const small = [];
    const useLarge = () => {
      const large = [];
      for (let i = 0; i < ${TOTAL_BYTES / largeBytes}; i++) {
        large.push(new Uint8Array(${largeBytes}).fill(1));
        small.push(new Uint8Array(2000).fill(1));
      }
    };
    const before = Deno.memoryUsage().rss;
    for (let round = 0; round < 4; round++) {
      useLarge();
      for (let i = 0; i < 3; i++) {
        await new Promise((resolve) => setTimeout(resolve, 50));
        gc();
      }
    }
    await new Promise((resolve) => setTimeout(resolve, 1500));
    await stop();
    console.log(Deno.memoryUsage().rss - before);
  `;
}

async function growthOf(largeBytes: number, trimMillis: number | null): Promise<number> {
  const program = programOf(largeBytes, trimMillis);
  const args = ["eval", "--no-config", "--v8-flags=--expose-gc", program];
  const { code, stdout, stderr } = await run(Deno.execPath(), args);
  assert.equal(code, 0, stderr);
  return Number(stdout);
}

Deno.test("freed segments of the store leave the process immediately", async () => {
  const growth = await growthOf(SEGMENT_BYTES, 3_600_000);
  assert(growth < TOTAL_BYTES / 2, `${growth} bytes more than before`);
});

Deno.test("freed buffers between used ones leave the process once it is quiet", async () => {
  const growth = await growthOf(64 * 1024, 500);
  assert(growth < TOTAL_BYTES / 2, `${growth} bytes more than before`);
});

Deno.test("Deno: freed buffers between used ones stay in the process", async () => {
  const growth = await growthOf(64 * 1024, null);
  assert(growth > TOTAL_BYTES / 2, `${growth} bytes more than before`);
});
