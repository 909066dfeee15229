/** The kubelet API of simulated nodes, which have no containers. */
import type { KubeletPort } from "../../../apiserver/mod.ts";

const noKubelet = () => Promise.reject(new Error("this node has no kubelet"));
export const NO_KUBELETS: KubeletPort = {
  logs: noKubelet,
  exec: noKubelet,
  attach: noKubelet,
  portForward: noKubelet,
};
