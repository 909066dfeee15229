/**
 * Reads the kernel's counters for running containers when the metrics are requested. The files are
 * in memory: a read takes less time than one thread takes to call another.
 */
import { basename, join } from "node:path";
import { findHierarchy, type Hierarchy } from "../cgroups/hierarchy.ts";
import { readSmallFile } from "../small_file.ts";
import { GROUP_FILES, type GroupCounts, planGroupCounts } from "./plan_group_counts.ts";
import { parseTraffic, type Traffic } from "./plan_traffic.ts";

/** The control group of one running container. */
export interface ContainerGroup {
  /** Below the mount points. */
  readonly path: string;
  readonly counts: GroupCounts;
}

/** Parents that runtimes choose if the pod has no control group of its own. */
const USUAL_PARENTS = ["/k8s.io", "/system.slice", "/"];
/** Some runtimes put the processes into a group below the container's own. */
const PROCESS_FILES = ["cgroup.procs", "container/cgroup.procs"];

export class ContainerGroups {
  readonly #hierarchy: () => Promise<Hierarchy | null>;
  #found: Promise<Hierarchy | null> | null = null;
  #countsDisks = true;
  /** Paths by container id. */
  #paths = new Map<string, string>();
  /** Names such as `/dev/sda`, by `major:minor`. */
  readonly #devices = new Map<string, string>();

  /** @param hierarchy finds the mount points of this machine */
  constructor(hierarchy: () => Promise<Hierarchy | null> = findHierarchy) {
    this.#hierarchy = hierarchy;
  }

  /** Has to be called before each round of reads. */
  async open(): Promise<void> {
    this.#found ??= this.#hierarchy().catch(() => null);
    const blkio = (await this.#found)?.counters.blkio ?? "";
    // Recent kernels with version 1 count no disks, which the root group shows for all.
    this.#countsDisks = readSmallFile(`${blkio}/blkio.throttle.io_service_bytes`) !== "Total 0\n";
  }

  /**
   * @param parent of the container's group; "" = the runtime chose one
   * @returns null if the group can't be found or read
   */
  async read(containerId: string, parent: string): Promise<ContainerGroup | null> {
    const hierarchy = await this.#found;
    if (!hierarchy) return null;
    const path = this.#paths.get(containerId) ?? findGroup(hierarchy, containerId, parent);
    if (path === null) return null;
    this.#paths.set(containerId, path);
    const files = GROUP_FILES[hierarchy.version].map(({ controller, name }) => {
      const isCounted = controller !== "blkio" || this.#countsDisks;
      const directory = isCounted ? hierarchy.counters[controller] : "";
      return [name, directory === "" ? "" : readSmallFile(`${directory}${path}/${name}`)];
    });
    const counts = planGroupCounts(Object.fromEntries(files), hierarchy.version);
    if (counts === null) return null;
    const devices = counts.devices.map((one) => ({ ...one, device: this.#nameOf(one.device) }));
    return { path, counts: { ...counts, devices } };
  }

  /** @returns the network counters of the group's processes */
  async traffic({ path }: ContainerGroup): Promise<readonly Traffic[]> {
    const hierarchy = await this.#found;
    if (!hierarchy) return [];
    for (const file of PROCESS_FILES) {
      const [pid] = readSmallFile(`${hierarchy.counters.memory}${path}/${file}`).split("\n");
      if (pid !== "") return parseTraffic(readSmallFile(`/proc/${pid}/net/dev`));
    }
    return [];
  }

  /** Forgets the other containers. */
  keepOnly(containerIds: ReadonlySet<string>): void {
    if (this.#paths.size === containerIds.size) return;
    this.#paths = new Map([...this.#paths].filter(([id]) => containerIds.has(id)));
  }

  #nameOf(device: string): string {
    const known = this.#devices.get(device);
    if (known !== undefined) return known;
    let name = device;
    try {
      name = `/dev/${basename(Deno.readLinkSync(`/sys/dev/block/${device}`))}`;
    } catch {
      // It was removed: its number is all that is left.
    }
    this.#devices.set(device, name);
    return name;
  }
}

/** Runtimes name the group after the container: `ID`, `cri-containerd-ID.scope`, `crio-ID.scope`. */
function findGroup(
  { counters }: Hierarchy,
  containerId: string,
  parent: string,
): string | null {
  for (const directory of parent === "" ? USUAL_PARENTS : [parent]) {
    try {
      for (const { isDirectory, name } of Deno.readDirSync(join(counters.memory, directory))) {
        // CRI-O's monitor of the container has a group with the same ID.
        if (name.startsWith("crio-conmon-")) continue;
        if (isDirectory && name.split(/[-.:]/).includes(containerId)) return join(directory, name);
      }
    } catch {
      // The pod has ended, or this parent does not exist.
    }
  }
  return null;
}
