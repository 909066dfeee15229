/**
 * `status.declaredFeatures` of real and simulated nodes, sorted. The scheduler and the API server
 * check it before a pod uses one of them.
 * Source: k8s.io/component-helpers 0.37, nodedeclaredfeatures. ExtendWebSocketsToKubelet is absent:
 * this kubelet serves exec, attach and port-forward over SPDY only.
 */
export const DECLARED_FEATURES: readonly string[] = [
  "InPlacePodLevelResourcesVerticalScaling",
  "InPlacePodVerticalScalingInitContainers",
  "RestartAllContainersOnContainerExits",
];
