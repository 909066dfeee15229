/**
 * Rows of pods as they come and change, made from scratch only where something new is to be read.
 * Never trusts that two objects are equal without looking; objects are frozen, so one and the same
 * part has the same content.
 */
import { NO_SURROUNDINGS } from "../../scheduler/mod.ts";
import type { PodRow, PodTemplate, TemplateTable, VolumeNeeds } from "../../scheduler/mod.ts";
import { type ClaimLookup, resolveClaims } from "./devices/pod_claims.ts";
import { encodePod, encodeSpec } from "./encode.ts";
import { requestSameGpus } from "./gpu_shares.ts";
import { equalJson } from "../api/json_values.ts";
import type { Pod, PodSpec } from "../api/types.ts";
import { useTheSame } from "./requests.ts";
import { defaultSelector, type Selectors } from "./spread_selector.ts";

type Labels = Readonly<Record<string, string>>;
const NO_LABELS: Labels = {};
/** The pods of one workload differ by the label of their zone, and by whether they run. */
const RECENT = 8;

/** A pod with the encoding of its own spec. */
interface Encoded {
  readonly pod: Pod;
  readonly template: PodTemplate;
}

export class PodEncoder {
  readonly #templates: TemplateTable;
  readonly #selectors: Selectors;
  readonly #claims: ClaimLookup;
  /** Keyed by spec, which equal pods can share. */
  readonly #encoded = new WeakMap<PodSpec, Encoded>();
  /** The last encoded pods, newest first: pods of one workload arrive together. */
  #recent: readonly Encoded[] = [];

  /** @param look functions that find Services and device claims */
  constructor(
    templates: TemplateTable,
    look: { readonly selectors: Selectors; readonly claims: ClaimLookup },
  ) {
    this.#templates = templates;
    this.#selectors = look.selectors;
    this.#claims = look.claims;
  }

  /** @returns the row of a pending pod. */
  waiting(pod: Pod, volumes: VolumeNeeds): PodRow {
    const surroundings = {
      defaultSpreadSelector: defaultSelector(pod, this.#selectors),
      volumes,
      devices: resolveClaims(pod, this.#claims),
    };
    return encodePod(pod, this.#templates.vary(this.#templateOf(pod), surroundings));
  }

  /**
   * @param before the previous version of the pod and its row, if there are any
   * @returns the row of a pod with a node
   */
  assigned(
    pod: Pod,
    volumes: VolumeNeeds,
    { old, known }: { readonly old?: Pod; readonly known?: PodRow } = {},
  ): PodRow {
    const isAsBefore = old !== undefined && known !== undefined && demandTheSame(old, pod) &&
      equalJson(known.template.spec.volumes, volumes);
    if (isAsBefore) return encodePod(pod, known.template);
    const surroundings = { ...NO_SURROUNDINGS, volumes };
    return encodePod(pod, this.#templates.vary(this.#templateOf(pod), surroundings));
  }

  /** @returns the template that follows from the pod's own fields. */
  #templateOf(pod: Pod): PodTemplate {
    const sharing = this.#encoded.get(pod.spec);
    if (sharing !== undefined && demandTheSame(sharing.pod, pod)) return sharing.template;
    for (const one of this.#recent) if (demandTheSame(one.pod, pod)) return one.template;
    const encoded = { pod, template: this.#templates.intern(encodeSpec(pod)) };
    this.#recent = [encoded, ...this.#recent.slice(0, RECENT - 1)];
    this.#encoded.set(pod.spec, encoded);
    return encoded.template;
  }
}

/** True if two pods, or two versions of one, have the same scheduling requirements. */
function demandTheSame(a: Pod, b: Pod): boolean {
  const { namespace = "", labels = NO_LABELS } = a.metadata;
  if (namespace !== (b.metadata.namespace ?? "")) return false;
  if (!equalJson(labels, b.metadata.labels ?? NO_LABELS)) return false;
  if (!useTheSame(a, b) || !requestSameGpus(a, b)) return false;
  return a.spec === b.spec || sameDemands(a.spec, b.spec);
}

/** As above. The node and the names of claims are not requirements. */
function sameDemands(a: PodSpec, b: PodSpec): boolean {
  let fields = 0;
  for (const name in a) if (!OTHERS.has(name)) fields++;
  for (const name in b) {
    if (OTHERS.has(name)) continue;
    if (!equalJson(a[name as keyof PodSpec], b[name as keyof PodSpec])) return false;
    fields--;
  }
  return fields === 0 && (a.volumes === b.volumes || !hasImages(a) && !hasImages(b));
}

const OTHERS: ReadonlySet<string> = new Set(["nodeName", "volumes"]);

function hasImages({ volumes = [] }: PodSpec): boolean {
  for (const { image } of volumes) if (image !== undefined) return true;
  return false;
}
