/** Tests of the swap and OOM settings that the runtime receives for a container. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { pod } from "../../../tests/fakes/pod_fixtures.ts";
import type { Container } from "../../api/types.ts";
import { MessageCodec } from "../../runtime/grpc/codec.ts";
import { MESSAGES } from "../cri/messages.ts";
import { linuxResources } from "../container_config/runtime_config.ts";
import { parseHierarchy } from "./hierarchy.ts";
import { hasSwapController, type MemoryControl } from "./memory_control.ts";

const USUAL: MemoryControl = { version: 2, hasSwapController: true, singleProcessOomKill: false };
const GROUP = { "memory.oom.group": "1" };
const NO_SWAP = { "memory.swap.max": "0" };

const CASES: [string, Partial<MemoryControl>, string | undefined, object][] = [
  ["v2 kills the whole container and allows no swap", {}, "1Mi", {
    unified: { ...GROUP, ...NO_SWAP },
  }],
  ["v2 allows no swap without a memory limit", {}, undefined, {
    unified: { ...GROUP, ...NO_SWAP },
  }],
  ["v2 with singleProcessOOMKill", { singleProcessOomKill: true }, "1Mi", { unified: NO_SWAP }],
  ["v2 without the swap controller", { hasSwapController: false }, "1Mi", { unified: GROUP }],
  ["v1 limits memory and swap together", { version: 1 }, "1Mi", {
    memorySwapLimitInBytes: 2 ** 20,
  }],
  ["v1 without the swap controller", { version: 1, hasSwapController: false }, "1Mi", {}],
];

for (const [name, control, memory, expected] of CASES) {
  Deno.test(`memory settings of a container: ${name}`, () => {
    const spec: Container = { name: "c", resources: { limits: memory ? { memory } : {} } };
    const machine = { machineBytes: 2 ** 30, memoryControl: { ...USUAL, ...control } };
    const type = "LinuxContainerResources";
    const codec = new MessageCodec(MESSAGES);
    const sent = codec.encode(type, linuxResources(pod({ containers: [spec] }), spec, machine));
    const fields = Object.entries(codec.decode<object>(type, sent))
      .filter(([field, value]) =>
        /^unified|Swap/.test(field) && !/^(0|{})$/.test(JSON.stringify(value))
      );
    assert.deepEqual(Object.fromEntries(fields), expected);
  });
}

Deno.test("the swap controller of cgroup v2 is found in a group below the root", async () => {
  const root = await Deno.makeTempDir();
  try {
    const hierarchy = parseHierarchy(`cgroup2 ${root} cgroup2 rw 0 0`)!;
    await Deno.mkdir(join(root, "kubepods"));
    assert.equal(await hasSwapController(hierarchy), false);
    await Deno.writeTextFile(join(root, "kubepods/memory.swap.max"), "max");
    assert.equal(await hasSwapController(hierarchy), true);
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});
