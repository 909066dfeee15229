/** Tests of names and limits of pods' cgroups, as files and as systemd slices. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Pod } from "../../api/types.ts";
import { clearUnusedQuotas, makeDirectories } from "./cgroup_directories.ts";
import { type Hierarchy, parseHierarchy } from "./hierarchy.ts";
import { burstableLimits, cgroupFiles, cgroupPath, podCgroup, podLimits } from "./plan_cgroups.ts";
import { openPodCgroups } from "./pod_cgroups.ts";
import { limitSliceArgs, makeSliceArgs, removeSliceArgs, systemctlCommands } from "./slices.ts";

const UID = "1b4e28ba-2fa1";

function podWith(...resources: object[]): Pod {
  const containers = resources.map((one, index) => ({ name: `c${index}`, resources: one }));
  return { metadata: { name: "p", uid: UID }, spec: { containers } };
}

const FULL = { cpu: "500m", memory: "64Mi" };
const guaranteed = podWith({ requests: FULL, limits: FULL });
const burstable = podWith({ requests: { cpu: "250m" }, limits: { memory: "64Mi" } });
const bestEffort = podWith({});

Deno.test("a pod's cgroup is in that of its QoS class", () => {
  const rows: [Pod, string, string][] = [
    [guaranteed, `/kubepods/pod${UID}`, "/kubepods.slice/kubepods-pod1b4e28ba_2fa1.slice"],
    [
      burstable,
      `/kubepods/burstable/pod${UID}`,
      "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1b4e28ba_2fa1.slice",
    ],
    [
      bestEffort,
      `/kubepods/besteffort/pod${UID}`,
      "/kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-pod1b4e28ba_2fa1.slice",
    ],
  ];
  for (const [pod, directory, slice] of rows) {
    const name = podCgroup(["kubepods"], pod);
    assert.equal(cgroupPath(name, "cgroupfs"), directory);
    assert.equal(cgroupPath(name, "systemd"), slice);
  }
});

Deno.test("the limits of a pod are the sum of those of its containers", () => {
  const mebibyte = 2 ** 20;
  const rows: [Pod, object][] = [
    [guaranteed, { cpuShares: 512, cpuQuotaMicros: 50_000, memoryBytes: 64 * mebibyte }],
    [burstable, { cpuShares: 256, memoryBytes: 64 * mebibyte }],
    [bestEffort, { cpuShares: 2 }],
    // One container without a limit leaves the pod without one.
    [podWith({ requests: FULL, limits: FULL }, { requests: { cpu: "1" } }), { cpuShares: 1536 }],
  ];
  for (const [pod, expected] of rows) assert.deepEqual(podLimits(pod, 0), expected);
  assert.equal(podLimits(bestEffort, 100).processes, 100);
  assert.deepEqual(burstableLimits([guaranteed, burstable, burstable, bestEffort]), {
    cpuShares: 512,
  });
});

Deno.test("limits in the formats of cgroups and of systemd", () => {
  const limits = { cpuShares: 512, cpuQuotaMicros: 12_345, memoryBytes: 1000, processes: 9 };
  const files = (version: 1 | 2) =>
    cgroupFiles(limits, version).map(({ name, value }) => [name, value]);
  assert.deepEqual(files(1), [
    ["cpu.shares", "512"],
    ["cpu.cfs_period_us", "100000"],
    ["cpu.cfs_quota_us", "12345"],
    ["memory.limit_in_bytes", "1000"],
    ["pids.max", "9"],
  ]);
  assert.deepEqual(files(2), [
    ["cpu.weight", "20"],
    ["cpu.max", "12345 100000"],
    ["memory.max", "1000"],
    ["pids.max", "9"],
  ]);
  const manager = "org.freedesktop.systemd1 /org/freedesktop/systemd1 " +
    "org.freedesktop.systemd1.Manager";
  assert.equal(
    limitSliceArgs(["kubepods", "pod1"], limits, 2).join(" "),
    `call ${manager} SetUnitProperties sba(sv) kubepods-pod1.slice true 4 ` +
      "CPUWeight t 20 MemoryMax t 1000 CPUQuotaPerSecUSec t 130000 TasksMax t 9",
  );
  assert.match(
    makeSliceArgs(["kubepods"], { cpuShares: 2 }, 1).join(" "),
    /StartTransientUnit ssa\(sv\)a\(sa\(sv\)\) kubepods\.slice replace 6 .* CPUShares t 2 0$/,
  );
  assert.match(removeSliceArgs(["kubepods"]).join(" "), /StopUnit ss kubepods\.slice replace$/);
});

Deno.test("without D-Bus, systemctl makes, limits and removes a slice", () => {
  const linesOf = (args: string[]) => systemctlCommands(args).map((words) => words.join(" "));
  const limits = { cpuQuotaMicros: 12_345, memoryBytes: 1_000 };
  const set = "systemctl set-property --runtime kubepods.slice";
  assert.deepEqual(linesOf(makeSliceArgs(["kubepods"], limits, 2)), [
    `${set} CPUAccounting=true MemoryAccounting=true TasksAccounting=true MemoryMax=1000 CPUQuota=13%`,
    "systemctl start kubepods.slice",
  ]);
  assert.deepEqual(linesOf(limitSliceArgs(["kubepods"], { processes: 9 }, 2)), [
    `${set} TasksMax=9`,
  ]);
  assert.deepEqual(linesOf(limitSliceArgs(["kubepods"], {}, 2)), []);
  assert.deepEqual(linesOf(removeSliceArgs(["kubepods"])), [
    "systemctl stop kubepods.slice",
    "systemctl revert --no-reload kubepods.slice",
  ]);
});

Deno.test("the mounted cgroup hierarchies of versions 1 and 2 are found", () => {
  const v1 = `cgroup /sys/fs/cgroup/cpu cgroup rw,relatime,cpu,cpuacct 0 0
cgroup /sys/fs/cgroup/memory cgroup rw,relatime,memory 0 0
cgroup2 /sys/fs/cgroup/unified cgroup2 rw,relatime 0 0`;
  assert.deepEqual(parseHierarchy(v1), {
    version: 1,
    directories: { cpu: "/sys/fs/cgroup/cpu", memory: "/sys/fs/cgroup/memory", pids: "" },
    counters: {
      cpu: "/sys/fs/cgroup/cpu",
      cpuacct: "/sys/fs/cgroup/cpu",
      memory: "/sys/fs/cgroup/memory",
      blkio: "",
    },
    all: ["/sys/fs/cgroup/cpu", "/sys/fs/cgroup/memory", "/sys/fs/cgroup/unified"],
  });
  const v2 = parseHierarchy("cgroup2 /sys/fs/cgroup cgroup2 rw,nsdelegate 0 0");
  assert.equal(v2?.version, 2);
  assert.equal(parseHierarchy("proc /proc proc rw 0 0"), null);
});

/** Files like those of a kernel, in a temporary directory. */
async function fakeVersion2(directory: string): Promise<Hierarchy> {
  for (const path of ["", "kubepods", "kubepods/burstable", `kubepods/burstable/pod${UID}`]) {
    await Deno.mkdir(join(directory, path), { recursive: true });
    const files = {
      "cgroup.controllers": "cpu memory pids",
      "cgroup.subtree_control": path === "" ? "cpu" : "",
      "cpu.weight": "",
      "cpu.max": "",
      "memory.max": "",
      "memory.current": path.includes("pod") ? "5000" : "0",
      "pids.max": "",
    };
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(join(directory, path, name), text);
    }
  }
  return parseHierarchy(`cgroup2 ${directory} cgroup2 rw 0 0`)!;
}

Deno.test("version 2: controllers are enabled for child groups, and a limit below the current usage is rejected", async () => {
  const directory = await Deno.makeTempDir();
  try {
    const hierarchy = await fakeVersion2(directory);
    makeDirectories(`/kubepods/burstable/pod${UID}`, hierarchy);
    const read = (path: string) => Deno.readTextFile(join(directory, path));
    assert.equal(await read("cgroup.subtree_control"), "+memory +pids");
    assert.equal(await read("kubepods/cgroup.subtree_control"), "+cpu +memory +pids");
    await Deno.mkdir(join(directory, "kubepods/besteffort"));
    await Deno.writeTextFile(join(directory, "kubepods/besteffort/cpu.weight"), "");
    const all = { cpuShares: 2048, memoryBytes: 10_000 };
    const settings = { driver: "cgroupfs", root: "/", all, maxProcesses: 0 } as const;
    const cgroups = await openPodCgroups(settings, hierarchy);
    assert.equal(await read("kubepods/memory.max"), "10000");
    const counters = {
      "cpu.stat": "usage_usec 1",
      "memory.current": "9000",
      "memory.stat": "inactive_file 500",
    };
    for (const [name, text] of Object.entries(counters)) {
      await Deno.writeTextFile(join(directory, "kubepods", name), text);
    }
    assert.deepEqual(cgroups.memory?.(), { capacity: 10_000, available: 1_500 });
    await cgroups.set(burstable);
    assert.equal(await read("kubepods/burstable/cpu.weight"), "10");
    const smaller = podWith({ requests: { cpu: "1" }, limits: { memory: "4000" } });
    await assert.rejects(
      cgroups.set(smaller),
      /uses 5000 bytes of memory, more than its new limit/,
    );
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("with cgroup v1, only containers that have exited lose their CPU quota", async () => {
  await using stack = new AsyncDisposableStack();
  const cpu = stack.adopt(await Deno.makeTempDir(), (it) => Deno.remove(it, { recursive: true }));
  const quotas = Object.entries({ exited: "", running: "7\n" }).map(([name, processes]) => {
    Deno.mkdirSync(join(cpu, "pod", name), { recursive: true });
    Deno.writeTextFileSync(join(cpu, "pod", name, "cgroup.procs"), processes);
    return join(cpu, "pod", name, "cpu.cfs_quota_us");
  });
  for (const path of quotas) Deno.writeTextFileSync(path, "5000");
  clearUnusedQuotas("/pod", { version: 1, directories: { cpu } } as Hierarchy);
  assert.deepEqual(quotas.map((path) => Deno.readTextFileSync(path)), ["-1", "5000"]);
});
