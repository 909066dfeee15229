/** Tests of security fields: the runtime's configuration, and rejected pods. */
import assert from "node:assert/strict";
import { pod } from "../../../tests/fakes/pod_fixtures.ts";
import { PodMachine } from "../../../tests/fakes/pod_machine.ts";
import { type MachineFeatures, refusalOf, withoutEffect } from "../admission/admit_pod.ts";
import { patternProblem } from "../admission/sysctls.ts";
import type { ImageFacts } from "../runtime_port.ts";
import { containerSecurity, sandboxSecurity } from "./security_config.ts";
import { findThermalPaths } from "./thermal_paths.ts";

const PLAIN: MachineFeatures = {
  mountsImages: false,
  takesDevicesByName: false,
  allowedSysctls: ["net.core.somaxconn", "kernel.msg*"],
  hasAppArmor: false,
  hasSELinux: false,
  runtime: {
    supplementalGroupsPolicy: false,
    handlers: [],
  },
};
const ROOT: ImageFacts = { id: "i", uid: 0, username: "" };
const NUMBERED: ImageFacts = { id: "i", uid: 1000, username: "" };
const NAMED: ImageFacts = { id: "i", uid: 0, username: "app" };

function security(outer: object, inner: object, image = ROOT): Record<string, unknown> {
  const container = { name: "c", securityContext: inner };
  const subject = pod({ securityContext: outer, containers: [container] });
  const input = { ids: null, image, seccompRoot: "/kubelet/seccomp" };
  return containerSecurity(subject, container, input) as Record<string, unknown>;
}

const TOLD: [string, object, object, ImageFacts, object][] = [
  ["the image's user", {}, {}, NUMBERED, { runAsUser: { value: 1000 } }],
  ["the image's user by name", {}, {}, NAMED, { runAsUsername: "app", runAsUser: undefined }],
  ["the pod's user overrides the image's", { runAsUser: 5 }, {}, NAMED, {
    runAsUser: { value: 5 },
  }],
  ["the container's user overrides both", { runAsUser: 5 }, { runAsUser: 0 }, NAMED, {
    runAsUser: { value: 0 },
  }],
  ["a group without a user", { runAsGroup: 7 }, {}, ROOT, {
    runAsUser: { value: 0 },
    runAsGroup: { value: 7 },
  }],
  ["no seccomp profile", {}, {}, ROOT, { seccomp: { profileType: 1 } }],
  ["seccomp of the runtime", { seccompProfile: { type: "RuntimeDefault" } }, {}, ROOT, {
    seccomp: { profileType: 0 },
  }],
  [
    "seccomp from a file",
    {},
    {
      seccompProfile: { type: "Localhost", localhostProfile: "profiles/a.json" },
    },
    ROOT,
    { seccomp: { profileType: 2, localhostRef: "/kubelet/seccomp/profiles/a.json" } },
  ],
  ["AppArmor", { appArmorProfile: { type: "Localhost", localhostProfile: "web" } }, {}, ROOT, {
    apparmor: { profileType: 2, localhostRef: "web" },
    apparmorProfile: "localhost/web",
  }],
  ["SELinux", { seLinuxOptions: { level: "s0" } }, { seLinuxOptions: { type: "t" } }, ROOT, {
    selinuxOptions: { type: "t" },
  }],
  ["an unmasked /proc", {}, { procMount: "Unmasked" }, ROOT, {
    maskedPaths: [],
    readonlyPaths: [],
  }],
  [
    "groups",
    { supplementalGroups: [3], fsGroup: 4, supplementalGroupsPolicy: "Strict" },
    {},
    ROOT,
    {
      supplementalGroups: [4, 3],
      supplementalGroupsPolicy: 1,
    },
  ],
];

for (const [name, outer, inner, image, expected] of TOLD) {
  Deno.test(`security: ${name}`, () => {
    const told = security(outer, inner, image);
    for (const [field, value] of Object.entries(expected)) assert.deepEqual(told[field], value);
  });
}

Deno.test("runAsNonRoot: a container that runs as root, or might do so, is not started", () => {
  const strict = { runAsNonRoot: true };
  assert.throws(() => security(strict, {}, ROOT), /image will run as root/);
  assert.throws(() => security(strict, {}, NAMED), /non-numeric user \(app\)/);
  assert.throws(() => security(strict, { runAsUser: 0 }, NUMBERED), /breaks non-root policy/);
  assert.doesNotThrow(() => security(strict, {}, NUMBERED));
  assert.doesNotThrow(() => security(strict, { runAsUser: 5 }, ROOT));
  assert.doesNotThrow(() => security(strict, { runAsNonRoot: false }, ROOT));
});

Deno.test("runAsNonRoot: a violation is reported in an event, and no container is created", async () => {
  await using machine = await PodMachine.start();
  await machine.settle(pod({ securityContext: { runAsNonRoot: true } }));
  assert.match(machine.events.at(-1)!, /^Failed: Error: container has runAsNonRoot/);
  assert.deepEqual(machine.calls, ["runSandbox"]);
});

Deno.test("the sandbox uses the runtime's default seccomp profile, regardless of the pod's", () => {
  const securityContext = { seccompProfile: { type: "Unconfined" } };
  const { seccomp } = sandboxSecurity(pod({ securityContext }).spec, null) as Record<
    string,
    unknown
  >;
  assert.deepEqual(seccomp, { profileType: 0 });
});

const sysctl = (name: string, more: object = {}) => ({
  securityContext: { sysctls: [{ name, value: "1" }] },
  ...more,
});
const profile = (type: string) => ({ securityContext: { appArmorProfile: { type } } });

const REFUSED: [string, object, RegExp | null][] = [
  ["no special fields", {}, null],
  ["a safe sysctl", sysctl("net.ipv4.tcp_syncookies"), null],
  ["tcp_slow_start_after_idle", sysctl("net.ipv4.tcp_slow_start_after_idle"), null],
  ["tcp_notsent_lowat", sysctl("net.ipv4.tcp_notsent_lowat"), null],
  ["a safe sysctl with slashes", sysctl("net/ipv4/tcp_syncookies"), null],
  ["an unsafe sysctl", sysctl("kernel.sem"), /SysctlForbidden.*"kernel.sem" not allowlisted/],
  ["an unsafe sysctl that is allowed", sysctl("net/core/somaxconn"), null],
  ["a sysctl that matches an allowed pattern", sysctl("kernel.msgmax"), null],
  ["an allowed sysctl with host IPC", sysctl("kernel.msgmax", { hostIPC: true }), /with host ipc/],
  [
    "a sysctl of the host",
    sysctl("net.ipv4.tcp_syncookies", { hostNetwork: true }),
    /not allowed with host net/,
  ],
  ["AppArmor", profile("RuntimeDefault"), /AppArmor.*not enabled on the host/],
  ["no AppArmor", profile("Unconfined"), null],
  ["a user namespace", { hostUsers: false }, /UserNamespacesNotSupported.*hostUsers.*runtime/],
  [
    "a user namespace and host PID",
    { hostUsers: false, hostPID: true },
    /hostUsers.*can't go with hostPID/,
  ],
  ["the host's users", { hostUsers: true }, null],
  [
    "groups",
    { securityContext: { supplementalGroupsPolicy: "Strict" } },
    /supplementalGroupsPolicy/,
  ],
  ["another operating system", { os: { name: "windows" } }, /PodOSNotSupported/],
  ["an image volume", { volumes: [{ name: "v", image: {} }] }, /ImageVolumesNotSupported/],
  ["claims", { resourceClaims: [{ name: "gpu" }] }, /resourceClaims/],
];

for (const [name, spec, expected] of REFUSED) {
  Deno.test(`a machine without optional features, and a pod with ${name}`, () => {
    const refusal = refusalOf(pod(spec), PLAIN);
    if (expected === null) assert.equal(refusal, null);
    else assert.match(`${refusal?.reason} ${refusal?.message}`, expected);
  });
}

Deno.test("a pod with hostUsers: false is admitted if the runtime supports user namespaces", () => {
  const features = { recursiveReadOnlyMounts: false, userNamespaces: true };
  const runtime = { ...PLAIN.runtime, handlers: [{ name: "runc", features }] };
  assert.equal(refusalOf(pod({ hostUsers: false }), { ...PLAIN, runtime }), null);
});

Deno.test("--allowed-unsafe-sysctls accepts only namespaced sysctls", () => {
  const good = ["net.*", "net/core/somaxconn", "kernel.shm*", "kernel.sem", "fs.mqueue.msg_max"];
  assert.deepEqual(good.map(patternProblem), good.map(() => null));
  for (const all of ["kernel.*", "vm.swappiness", "*", "NET.x", ""]) assert.ok(patternProblem(all));
});

Deno.test("SELinux options are reported as ineffective on a machine without SELinux", () => {
  const subject = pod({ securityContext: { seLinuxOptions: { level: "s0" } } });
  assert.match(withoutEffect(subject, PLAIN) ?? "", /seLinuxOptions/);
  assert.equal(withoutEffect(subject, { ...PLAIN, hasSELinux: true }), null);
  assert.equal(withoutEffect(pod(), PLAIN), null);
});

Deno.test("the CPUs' counters of thermal throttling are masked, unless /proc is unmasked", async () => {
  await using machine = await PodMachine.start();
  const { root } = machine.context;
  for (const path of ["cpu0/thermal_throttle", "cpu1", "cpufreq/thermal_throttle"]) {
    await Deno.mkdir(`${root}/${path}`, { recursive: true });
  }
  const maskedPaths = await findThermalPaths(root);
  assert.deepEqual(maskedPaths, [`${root}/cpu0/thermal_throttle`]);
  const masked = (securityContext: object): readonly string[] => {
    const input = { ids: null, image: ROOT, maskedPaths, seccompRoot: "" };
    return Object(containerSecurity(pod(), { name: "c", securityContext }, input)).maskedPaths;
  };
  assert(masked({}).includes(maskedPaths[0]));
  assert.deepEqual(masked({ procMount: "Unmasked" }), []);
});
