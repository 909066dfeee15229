/** The built-in profiles: plain data, which `balsa benchmark --print-profile` prints as YAML. */
import type { ProfileDraft } from "./profile.ts";

const BALSA_SCHEDULER = {
  name: "balsa",
  args: ["scheduler", "--kubeconfig=${kubeconfig}", "--leader-elect=false", "--secure-port=0"],
};

export const BALSA: ProfileDraft = {
  name: "balsa",
  description: "Balsa's scheduler as a separate process, over HTTPS; it has no rate limit",
  tested: "by Balsa's tests",
  programs: [BALSA_SCHEDULER],
  gang: {
    objects: [{
      apiVersion: "scheduling.k8s.io/v1beta1",
      kind: "PodGroup",
      metadata: { name: "${gang}" },
      spec: { schedulingPolicy: { gang: { minCount: "${size:number}" } } },
    }],
    pod: { spec: { schedulingGroup: { podGroupName: "${gang}" } } },
  },
};

const KUBE_SCHEDULER: ProfileDraft = {
  name: "kube-scheduler",
  description: "kube-scheduler with its default plugins, or a program that takes its flags",
  tested: "with 1.34.3, by Balsa's tests",
  programs: [{
    name: "kube-scheduler",
    args: [
      ...["--kubeconfig=${kubeconfig}", "--leader-elect=false", "--secure-port=0"],
      ...["--kube-api-qps=${qps}", "--kube-api-burst=${burst}"],
    ],
  }],
};

const PROGRAM: ProfileDraft = {
  name: "program",
  description: "any program that reads KUBECONFIG and binds the pods of default-scheduler",
  tested: "by Balsa's tests",
  programs: [{ name: "program" }],
};

const VOLCANO_FLAGS = [
  ...["--kubeconfig=${kubeconfig}", "--leader-elect=false"],
  ...["--kube-api-qps=${qps}", "--kube-api-burst=${burst}"],
];

const VOLCANO: ProfileDraft = {
  name: "volcano",
  description: "Volcano's scheduler with its default configuration, and its controllers",
  tested: "never run",
  install: "Volcano's CustomResourceDefinitions, such as the directory config/crd/volcano/bases",
  programs: [
    { name: "vc-scheduler", args: VOLCANO_FLAGS },
    { name: "vc-controller-manager", args: VOLCANO_FLAGS },
  ],
  pod: { spec: { schedulerName: "volcano" } },
  gang: {
    objects: [{
      apiVersion: "scheduling.volcano.sh/v1beta1",
      kind: "PodGroup",
      metadata: { name: "${gang}" },
      spec: { minMember: "${size:number}", queue: "default" },
    }],
    pod: { metadata: { annotations: { "scheduling.k8s.io/group-name": "${gang}" } } },
  },
};

const YUNIKORN: ProfileDraft = {
  name: "yunikorn",
  description: "YuniKorn's scheduler with its default queues, without its admission controller",
  tested: "never run",
  setup: [{
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "yunikorn-configs", namespace: "default" },
    data: { "kubernetes.qps": "${qps}", "kubernetes.burst": "${burst}", "log.level": "WARN" },
  }],
  programs: [{ name: "yunikorn-scheduler", env: { NAMESPACE: "default" } }],
  pod: {
    metadata: { labels: { applicationId: "${namespace}" } },
    spec: { schedulerName: "yunikorn" },
  },
  gang: {
    pod: {
      metadata: {
        labels: { applicationId: "${namespace}-${gang}" },
        annotations: {
          "yunikorn.apache.org/task-group-name": "all",
          "yunikorn.apache.org/task-groups":
            '[{"name": "all", "minMember": ${size}, "minResource": ${requests}}]',
        },
      },
    },
    placeholderAnnotation: "yunikorn.apache.org/placeholder",
  },
};

export const BUILT_IN_PROFILES: readonly ProfileDraft[] = [
  ...[BALSA, KUBE_SCHEDULER, VOLCANO, YUNIKORN, PROGRAM],
];
