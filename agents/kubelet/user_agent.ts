/** The User-Agent of the kubelet's probes and hooks. */
import { KUBERNETES_VERSION } from "../machine/version.ts";

/** @returns the program with major and minor version, such as `kube-probe/1.37` */
export function userAgent(program: string): string {
  return `${program}/${KUBERNETES_VERSION.slice(1).split(".", 2).join(".")}`;
}
