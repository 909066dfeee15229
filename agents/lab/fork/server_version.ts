/**
 * PURE. True for a Kubernetes up to a minor version; false if the version is unknown.
 * @param gitVersion of an API server, such as v1.34.3-eks-1
 */
export function isAtMost(gitVersion: string, minor: number): boolean {
  return Number(/^v1\.(\d+)\./.exec(gitVersion)?.[1]) <= minor;
}
