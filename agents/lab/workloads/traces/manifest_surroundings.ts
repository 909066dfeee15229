/** PURE. The parts of a pod's spec that the scheduler takes from other objects of the manifests. */
import type { KubeObject } from "../../../api/meta.ts";
import type { PersistentVolumeClaim, Pod, Selecting } from "../../../api/types.ts";
import { defaultSelector } from "../../../kube_scheduler/spread_selector.ts";
import { resolveVolumes } from "../../../kube_scheduler/storage/encode_volumes.ts";
import type { VolumeLookup } from "../../../kube_scheduler/storage/volume_lookup.ts";
import { NO_SURROUNDINGS, NO_VOLUMES } from "../../../../scheduler/mod.ts";
import { builtInKindOf } from "../../sources/built_in_kind.ts";

export const SURROUNDING_KINDS = ["Service", "PersistentVolumeClaim", "PersistentVolume"];

export class ManifestSurroundings {
  readonly #objects = new Map<string, KubeObject>();
  readonly #services: ReadonlyMap<string, KubeObject[]>;
  /** The first problem for each kind of claims that need a cluster. */
  readonly #unsupported = new Map<string, string>();
  /** Without classes, an unbound claim is a rejection. */
  readonly #volumes: VolumeLookup = {
    claim: (namespace, name) => {
      const claim = this.#find<PersistentVolumeClaim>("PersistentVolumeClaim", name, namespace);
      return claim && { ...claim, status: { phase: "Bound" } };
    },
    volume: (name) => this.#find("PersistentVolume", name),
    volumes: () => [],
    storageClass: () => undefined,
    driver: () => undefined,
    capacities: () => [],
  };

  constructor(objects: readonly KubeObject[]) {
    for (const object of objects) {
      const { namespace = "default", name } = object.metadata ?? {};
      this.#objects.set(`${builtInKindOf(object)} ${namespace}/${name}`, object);
    }
    const services = objects.filter((it) => builtInKindOf(it) === "Service");
    this.#services = Map.groupBy(services, ({ metadata }) => metadata.namespace ?? "default");
  }

  get problems(): string[] {
    return [...this.#unsupported.values()];
  }

  of(pod: Pod): typeof NO_SURROUNDINGS {
    const { needs } = resolveVolumes(pod, this.#volumes);
    const isBound = needs.rejection === "";
    if (!isBound) {
      const remedy = ", or their bound claims and volumes in the files (kubectl get pvc,pv -A)";
      this.#report("the volumes of pods with an unbound or missing claim", pod, remedy);
    }
    if (pod.spec.resourceClaims?.length) this.#report("ResourceClaims", pod);
    const defaultSpreadSelector = defaultSelector(pod, {
      services: (namespace) => (this.#services.get(namespace) ?? []) as Selecting[],
      controller: () => undefined,
    });
    return { ...NO_SURROUNDINGS, defaultSpreadSelector, volumes: isBound ? needs : NO_VOLUMES };
  }

  #find<T extends KubeObject>(kind: string, name: string, namespace = "default"): T | undefined {
    return this.#objects.get(`${kind} ${namespace}/${name}`) as T | undefined;
  }

  #report(what: string, { metadata: { name = "" } }: Pod, remedy = ""): void {
    if (this.#unsupported.has(what)) return;
    const problem = `${what}, such as those of ${name}, need --with-controllers${remedy}`;
    this.#unsupported.set(what, problem);
  }
}
