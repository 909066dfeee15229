/** PURE. Where the nodes have the files of claims, and the problems that delay or endanger those. */
import type { Problem } from "../../api/diagnose.ts";
import { directoryNodeOf, VOLUMES_DIRECTORY } from "../../api/kinds/storage/local_path.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Pod } from "../../api/types.ts";
import { isReasonToWait } from "../../kubelet/deleted_writers.ts";
import { statusesOf } from "../../kubelet/status/container_status.ts";
import { reportedDirectories } from "./kept_volumes.ts";

/** A directory for a backup. */
export interface VolumesDirectory {
  readonly path: string;
  /** The nodes that have `local-path` volumes there. */
  readonly nodes: readonly string[];
}

export function volumesDirectories(
  nodes: readonly KubeObject[],
  volumes: readonly KubeObject[],
): readonly VolumesDirectory[] {
  const used = new Set(volumes.map(directoryNodeOf));
  const owners = nodes.filter((node) => used.has(node.metadata.name) && directoryOf(node));
  return Array.from(Map.groupBy(owners, directoryOf), ([path, some]) => ({
    path,
    nodes: some.map(({ metadata }) => metadata.name!).sort(),
  }));
}

/** Volumes that a backup of their node's directory lacks. */
export function outsideProblems(nodes: readonly KubeObject[]): readonly Problem[] {
  return nodes.flatMap((node) => {
    const directory = directoryOf(node);
    return reportedDirectories(node).filter(({ isOutside }) => isOutside).map((one) => ({
      what: `a backup of ${directory} on ${one.node} lacks the files of claim ` +
        `${one.claim ?? "unknown"}: they are in ${one.path}`,
      advice: `stop its pods, and run there: mv ${quoted(one.path)} ${quoted(`${directory}/`)}`,
    }));
  });
}

/** Pods that wait for a deleted pod. */
export function writerProblems(pods: readonly KubeObject[]): readonly Problem[] {
  return pods.flatMap((pod) => {
    const { metadata: { name, namespace }, spec } = pod;
    const message = statusesOf(pod as Pod).map(({ state }) => state?.waiting?.message ?? "")
      .find(isReasonToWait);
    return message === undefined ? [] : [{
      what: `Pod ${namespace}/${name}: ${message}`,
      advice: `if its processes hang on ${spec.nodeName}, repair their mount, or reboot that node`,
    }];
  });
}

function directoryOf({ metadata }: KubeObject): string {
  return metadata.annotations?.[VOLUMES_DIRECTORY] ?? "";
}

/** For a shell: a node chooses its paths, and an administrator runs the command. */
function quoted(path: string): string {
  return /^\/[\w./-]*$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}
