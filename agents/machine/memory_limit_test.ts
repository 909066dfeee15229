/** Tests of the memory limit and usage, with the files of cgroup v1, v2 and containers. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { readHeapLimit, readMemoryLimit, readMemoryUsage } from "./memory_limit.ts";

const MIB = 2 ** 20;
const MACHINE = {
  "/proc/meminfo": "MemTotal:        8388608 kB\nMemFree: 1 kB\n",
  "/proc/self/status": "VmRSS:\t  900 kB\nRssAnon:\t  500 kB\n",
};
const V2 = {
  ...MACHINE,
  "/proc/self/cgroup": "0::/a.slice/b.service\n",
  "/proc/self/mountinfo": "30 24 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw,nsdelegate\n",
  "/cg/a.slice/b.service/memory.max": "max\n",
};

function measure(files: Readonly<Record<string, string>>) {
  const read = (path: string) => files[path] ?? null;
  const limit = readMemoryLimit(read);
  return [limit.bytes / MIB, limit.cgroup?.directory, readMemoryUsage(limit, read)];
}

Deno.test("without a limit of a cgroup, the process's own memory counts against the machine's", () => {
  assert.deepEqual(measure(V2), [8192, undefined, 512_000]);
  assert.deepEqual(measure(MACHINE), [8192, undefined, 512_000]);
});

Deno.test("cgroup v2: the smallest limit of the ancestors applies, without the page cache", () => {
  const files = {
    ...V2,
    "/cg/a.slice/memory.max": `${700 * MIB}\n`,
    "/cg/a.slice/memory.stat": "anon 100\nfile 9000\nsock 3\nshmem 20\nanon_thp 50\n",
  };
  assert.deepEqual(measure(files), [700, "/cg/a.slice", 123]);
  const high = { ...files, "/cg/a.slice/b.service/memory.high": `${600 * MIB}\n` };
  assert.deepEqual(measure(high).slice(0, 2), [600, "/cg/a.slice/b.service"]);
  const namespaced = { ...V2, "/proc/self/cgroup": "0::/\n", "/cg/memory.max": `${MIB}\n` };
  assert.deepEqual(measure(namespaced).slice(0, 2), [1, "/cg"]);
});

Deno.test("cgroup v1: the memory controller is found, also if a container mounts its own cgroup", () => {
  const files = {
    ...MACHINE,
    "/proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/c/inner\n0::/\n",
    "/proc/self/mountinfo": "1 2 0:3 / /cg/unified rw - cgroup2 cgroup2 rw\n" +
      "1 2 0:4 /docker/c /cg/memory rw - cgroup cgroup rw,memory\n",
    "/cg/memory/inner/memory.limit_in_bytes": "9223372036854771712\n",
    "/cg/memory/memory.limit_in_bytes": `${512 * MIB}\n`,
    "/cg/memory/memory.stat": "rss 1\ntotal_cache 9000\ntotal_rss 70\ntotal_rss_huge 9\n",
  };
  assert.deepEqual(measure(files), [512, "/cg/memory", 70]);
});

Deno.test("any text in the files of /proc gives a limit", () => {
  const words = ["0::", "4:memory:", "/", "/a", "..", " ", " - ", "cgroup2", "1 2 3 ", "\n"];
  const text = fc.array(fc.constantFrom(...words), { maxLength: 20 }).map((all) => all.join(""));
  fc.assert(
    fc.property(text, text, (cgroup, mounts) => {
      const files = { ...MACHINE, "/proc/self/cgroup": cgroup, "/proc/self/mountinfo": mounts };
      assert.equal(measure(files)[0], 8192);
    }),
    { numRuns: 500 },
  );
});

Deno.test("this process uses less than its limits", () => {
  const limit = readMemoryLimit();
  const used = readMemoryUsage(limit);
  assert.ok(used > MIB && used < limit.bytes, `${used} of ${limit.bytes}`);
  assert.ok(readHeapLimit() > Deno.memoryUsage().heapUsed);
});
