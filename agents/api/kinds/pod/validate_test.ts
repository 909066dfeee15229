/**
 * Tests of the validation of pods, with one invalid field per row. The basic cases are in
 * `pod_test.ts`.
 */
import assert from "node:assert/strict";
import type { Container, Pod, PodSpec, Volume } from "../../schema/generated/core_v1.ts";
import { worded } from "../../../../tests/support/kinds.ts";
import { assertSameWarm } from "../../../../tests/support/warm_parts.ts";
import { pods } from "../../resources.ts";
import { podRules } from "./pod.ts";

function podOf(spec: Partial<PodSpec>, annotations: Record<string, string> = {}): Pod {
  const pod: Pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "p", namespace: "default", annotations },
    spec: { containers: [{ name: "c", image: "x" }], ...structuredClone(spec) },
  };
  podRules.setDefaults?.(pod);
  return pod;
}

const withContainer = (parts: Partial<Container>, spec: Partial<PodSpec> = {}) => ({
  ...spec,
  containers: [{ name: "c", image: "x", ...parts }],
});
const withVolume = (source: Omit<Volume, "name">) => ({ volumes: [{ name: "v", ...source }] });
const dns = (dnsConfig: PodSpec["dnsConfig"]) => ({ dnsConfig });
const C = "spec.containers[0]";

const REFUSED: readonly (readonly [spec: Partial<PodSpec>, error: string])[] = [
  // Names, hosts and DNS.
  [{ nodeName: "N" }, 'spec.nodeName: Invalid value: "N"'],
  [{ hostname: "a.b" }, 'spec.hostname: Invalid value: "a.b"'],
  [dns({ searches: ["a_b.c", "-"] }), 'spec.dnsConfig.searches[1]: Invalid value: "-"'],
  [dns({ nameservers: ["x"] }), 'spec.dnsConfig.nameservers[0]: Invalid value: "x"'],
  [dns({ options: [{}] }), "spec.dnsConfig.options[0]: Required value: must not be empty"],
  [{ hostAliases: [{ ip: "x" }] }, 'spec.hostAliases[0].ip: Invalid value: "x"'],
  [
    { hostUsers: false, hostNetwork: true },
    "spec.hostNetwork: Forbidden: when `hostUsers` is false",
  ],
  [
    { hostnameOverride: "a", hostNetwork: true },
    "spec.hostnameOverride: Forbidden: may not be specified when hostNetwork is true",
  ],
  [
    withContainer({ ports: [{ containerPort: 1, hostPort: 2 }] }, { hostNetwork: true }),
    `${C}.ports[0].hostPort: Invalid value: 2: must match \`containerPort\``,
  ],
  // Operating systems.
  [{ os: { name: "plan9" as "linux" } }, 'spec.os: Unsupported value: "plan9"'],
  [{ os: { name: "windows" }, hostPID: true }, "spec.hostPID: Forbidden: cannot be set for a"],
  [
    { os: { name: "linux" }, securityContext: { windowsOptions: { runAsUserName: "a" } } },
    "spec.securityContext.windowsOptions: Forbidden: windows options cannot be set for a linux pod",
  ],
  [
    { securityContext: { windowsOptions: { runAsUserName: "a\\b\\c" } } },
    "spec.securityContext.windowsOptions.runAsUserName: Invalid value: ",
  ],
  [
    { securityContext: { windowsOptions: { hostProcess: true } } },
    "spec.hostNetwork: Invalid value: false: hostNetwork must be true if pod contains any",
  ],
  // Resources.
  [withContainer({ resources: { limits: { "a.b/c": "1.5" } } }), `${C}.resources.limits[a.b/c]: `],
  [
    withContainer({ resources: { limits: { "hugepages-2Mi": "3Mi", cpu: "1" } } }),
    `${C}.resources.limits[hugepages-2Mi]: Invalid value: "3Mi": 3Mi is not positive integer`,
  ],
  [
    withContainer({ resources: { limits: { "hugepages-2Mi": "2Mi" } } }),
    `${C}.resources: Forbidden: HugePages require cpu or memory`,
  ],
  [
    withContainer(
      { resources: { requests: { cpu: "2" } } },
      { resources: { requests: { cpu: "1" } } },
    ),
    'spec.resources.requests[cpu]: Invalid value: "1": must be greater than or equal to aggregate',
  ],
  // Volumes, mounts and environments.
  [
    withVolume({ configMap: { name: "m", items: [{ key: "k", path: "..a" }] } }),
    "spec.volumes[0].configMap.items[0].path: Invalid value: \"..a\": must not start with '..'",
  ],
  [
    withVolume({ projected: { sources: [{ serviceAccountToken: { path: "t" } }] } }),
    "spec.volumes[0].projected.sources[0].serviceAccountToken: Forbidden: must not be specified",
  ],
  [
    { ...withContainer({ volumeDevices: [{ name: "v", devicePath: "/d" }] }), ...withVolume({}) },
    `${C}.volumeDevices[0].name: Invalid value: "v": can only use volume source type of`,
  ],
  [
    {
      ...withContainer({ volumeMounts: [{ name: "v", mountPath: "/v", subPath: "/a" }] }),
      ...withVolume({}),
    },
    `${C}.volumeMounts.subPath: Invalid value: "/a": must be a relative path`,
  ],
  [
    withContainer({ env: [{ name: "a=b", value: "" }] }),
    `${C}.env[0].name: Invalid value: "a=b"`,
  ],
  [withContainer({ envFrom: [{}] }), `${C}.envFrom: Invalid value: "": must specify one of`],
  // Probes and restarts.
  [
    withContainer({ livenessProbe: { tcpSocket: { port: 0 } } }),
    `${C}.livenessProbe.tcpSocket.port: Invalid value: 0: must be between 1 and 65535`,
  ],
  [
    withContainer({ restartPolicyRules: [{ action: "Restart" }] }),
    `${C}.restartPolicy: Required value: must specify restartPolicy when restart rules are used`,
  ],
  // Placement.
  [
    {
      topologySpreadConstraints: [{
        maxSkew: 1,
        topologyKey: "zone",
        whenUnsatisfiable: "DoNotSchedule",
        matchLabelKeys: ["app"],
      }],
    },
    "spec.topologySpreadConstraints[0].matchLabelKeys: Forbidden: must not be specified when",
  ],
  [
    withContainer({ image: " x" }),
    `${C}.image: Invalid value: " x": must not have leading or trailing whitespace`,
  ],
];

Deno.test("pod: rejects invalid values with upstream's field and cause", () => {
  for (const [spec, expected] of REFUSED) {
    assertSameWarm(pods, podOf(spec));
    const found = worded(podRules.validate?.(podOf(spec)));
    assert.ok(found.some((error) => error.startsWith(expected)), `${expected}\n${found}`);
  }
});

Deno.test("pod: accepts valid values in all of these fields", () => {
  const spec: Partial<PodSpec> = {
    serviceAccountName: "s",
    dnsConfig: { nameservers: ["1.1.1.1"], searches: ["a_b.c", "."], options: [{ name: "x" }] },
    hostAliases: [{ ip: "::1", hostnames: ["a.b"] }],
    resources: { requests: { cpu: "1" }, limits: { cpu: "2" } },
    volumes: [{
      name: "v",
      projected: { sources: [{ serviceAccountToken: { path: "t" } }] },
    }],
    containers: [{
      name: "c",
      image: "x",
      env: [{ name: "a b", value: "" }],
      resources: { limits: { "a.b/c": "1", "hugepages-2Mi": "4Mi", cpu: "1" } },
      volumeMounts: [{ name: "v", mountPath: "/v", subPath: "t" }],
      restartPolicy: "Never",
      restartPolicyRules: [{ action: "Restart", exitCodes: { operator: "In", values: [1] } }],
    }],
  };
  assertSameWarm(pods, podOf(spec));
  assert.deepEqual(worded(podRules.validate?.(podOf(spec))), []);
});

Deno.test("pod: validates the annotations that upstream reads", () => {
  const cases = [
    ["kubernetes.io/config.mirror", "m", "must set spec.nodeName if mirror pod"],
    ["controller.kubernetes.io/pod-deletion-cost", "01", "must be a 32bit integer"],
    ["controller.kubernetes.io/pod-deletion-cost", "-5", ""],
    ["container.apparmor.security.beta.kubernetes.io/d", "unconfined", "container not found"],
    ["container.apparmor.security.beta.kubernetes.io/c", "unconfined", ""],
    ["seccomp.security.alpha.kubernetes.io/pod", "localhost/../a", "must not contain '..'"],
    ["seccomp.security.alpha.kubernetes.io/pod", "runtime/default", ""],
    ["example.com/any", "thing", ""],
  ];
  for (const [key, value, expected] of cases) {
    const found = worded(podRules.validateMeta?.(podOf({}, { [key]: value }))).join("\n");
    if (expected === "") assert.equal(found, "", key);
    else assert.ok(found.includes(expected), `${key}: ${found}`);
  }
});

Deno.test("pod: drops fields of disabled features", () => {
  const lifecycle = { stopSignal: "SIGINT" } as Container["lifecycle"];
  assert.equal(podOf(withContainer({ lifecycle })).spec.containers[0].lifecycle, undefined);
});
