/**
 * The free volumes and the capacities that can serve a claim. There can be one for each node, so
 * each object is encoded once, and equal claims get the same lists until an object changes.
 */
import { storageClassOf } from "../../api/kinds/storage/persistent_volume.ts";
import { couldServe } from "../../api/kinds/storage/volume_matching.ts";
import { compareQuantities, milliOf } from "../../api/quantity.ts";
import type { ClaimSupply, NodeTerm } from "../../../scheduler/mod.ts";
import { encodeNodeTerm, encodeSelector } from "../encode.ts";
import type { Claim, PersistentVolume, StorageCapacity, VolumeLookup } from "../encode_volumes.ts";

/** Kinds of claims, and sizes of each, whose lists are kept. */
const MAX_KEPT = 64;

/** Volumes that could be bound to a claim, with the terms and the size of each. */
export interface FreeVolumes {
  readonly volumes: readonly PersistentVolume[];
  readonly terms: readonly (readonly NodeTerm[])[];
  readonly bytes: readonly number[];
  /** True if their sizes differ. */
  readonly isUneven: boolean;
}

/** Pools with enough capacity for a new volume. */
export interface RoomyPools {
  readonly pools: ClaimSupply["pools"];
  /** Nodes that reach one of them; null = all nodes. */
  readonly terms: readonly NodeTerm[] | null;
  /** True if their sizes differ. */
  readonly isUneven: boolean;
}

/** Storage for claims up to a size. */
interface Offer {
  readonly limit: string;
  readonly limitBytes: number;
}

interface VolumeOffer extends Offer {
  readonly volume: PersistentVolume;
  readonly terms: readonly NodeTerm[];
}

interface PoolOffer extends Offer {
  readonly pool: ClaimSupply["pools"][number];
  readonly term: NodeTerm;
}

export function bytesOf(quantity = "0"): number {
  return Math.ceil(milliOf(quantity) / 1000);
}

export function sizeOf({ spec }: Claim): string {
  return spec?.resources?.requests?.storage ?? "0";
}

/** @returns nodes that can access the volume: any of the terms; none = all nodes. */
export function termsOf(volume: PersistentVolume): NodeTerm[] {
  const terms = volume.spec?.nodeAffinity?.required?.nodeSelectorTerms;
  return terms === undefined ? [] : terms.map(encodeNodeTerm);
}

function kept<T>(cache: Map<string, T>, key: string, create: () => T): T {
  if (!cache.has(key)) {
    if (cache.size >= MAX_KEPT) cache.delete(cache.keys().next().value!);
    cache.set(key, create());
  }
  return cache.get(key)!;
}

/** The offers of a list of immutable objects to one kind of claim. */
class Offers<T extends object, O extends Offer, Result> {
  readonly #offerOf: (object: T) => O | null;
  readonly #combine: (offers: readonly O[]) => Result;
  readonly #byObject = new WeakMap<T, O | null>();
  readonly #bySize = new Map<string, Result>();
  /** The last list, in which most objects keep their position, and the offer of each. */
  readonly #objects: T[] = [];
  readonly #offers: (O | null)[] = [];

  constructor(offerOf: (object: T) => O | null, combine: (offers: readonly O[]) => Result) {
    this.#offerOf = offerOf;
    this.#combine = combine;
  }

  /** @returns the result for the offers that are large enough */
  of(objects: readonly T[], size: string): Result {
    this.#update(objects);
    return kept(this.#bySize, size, () => {
      const bytes = bytesOf(size);
      // Bytes are rounded.
      const hasRoom = ({ limit, limitBytes }: O) =>
        limitBytes === bytes
          ? limit === size || compareQuantities(limit, size) >= 0
          : limitBytes > bytes;
      return this.#combine(this.#offers.filter((one): one is O => one !== null && hasRoom(one)));
    });
  }

  #update(objects: readonly T[]): void {
    let isChanged = this.#offers.splice(objects.length).some((offer) => offer !== null);
    this.#objects.splice(objects.length);
    for (let at = 0; at < objects.length; at++) {
      const object = objects[at];
      if (object === this.#objects[at]) continue;
      let offer = this.#byObject.get(object);
      if (offer === undefined) this.#byObject.set(object, offer = this.#offerOf(object));
      isChanged ||= offer !== (this.#offers[at] ?? null);
      this.#objects[at] = object;
      this.#offers[at] = offer;
    }
    if (isChanged) this.#bySize.clear();
  }
}

function volumeOffer(volume: PersistentVolume): VolumeOffer {
  const limit = volume.spec?.capacity?.storage ?? "0";
  return { limit, limitBytes: bytesOf(limit), volume, terms: termsOf(volume) };
}

function combineVolumes(offers: readonly VolumeOffer[]): FreeVolumes {
  const bytes = offers.map(({ limitBytes }) => limitBytes);
  return {
    volumes: offers.map(({ volume }) => volume),
    terms: offers.map(({ terms }) => terms),
    bytes,
    isUneven: offers.some(({ limit }) => limit !== offers[0].limit),
  };
}

function poolOffer(
  { nodeTopology, capacity, maximumVolumeSize }: StorageCapacity,
): PoolOffer | null {
  const limit = maximumVolumeSize ?? capacity;
  if (nodeTopology === undefined || limit === undefined) return null;
  const selector = encodeSelector(nodeTopology) ?? [];
  const [pool, term] = [{ selector, bytes: bytesOf(capacity) }, {
    expressions: selector,
    fields: [],
  }];
  return { limit, limitBytes: bytesOf(limit), pool, term };
}

function combinePools(offers: readonly PoolOffer[]): RoomyPools {
  const pools = offers.map(({ pool }) => pool);
  const isEverywhere = pools.some(({ selector }) => selector.length === 0);
  const isUneven = pools.some(({ bytes }) => bytes !== pools[0].bytes);
  return { pools, terms: isEverywhere ? null : offers.map(({ term }) => term), isUneven };
}

export const NO_FREE_VOLUMES: FreeVolumes = combineVolumes([]);

interface Kept {
  readonly volumes: Map<string, Offers<PersistentVolume, VolumeOffer, FreeVolumes>>;
  readonly pools: Map<string, Offers<StorageCapacity, PoolOffer, RoomyPools>>;
}

const keptByLookup = new WeakMap<VolumeLookup, Kept>();

function keptFor(lookup: VolumeLookup): Kept {
  if (!keptByLookup.has(lookup)) keptByLookup.set(lookup, { volumes: new Map(), pools: new Map() });
  return keptByLookup.get(lookup)!;
}

/** @returns the volumes that could be bound to a claim; one with a claimRef to it is the only one */
export function volumesFor(claim: Claim, lookup: VolumeLookup): FreeVolumes {
  const all = lookup.volumes();
  const { name } = claim.metadata;
  const reserved = all.find((one) =>
    one.spec?.claimRef?.name === name && isReserved(one) && couldServe(one, claim)
  );
  if (reserved !== undefined) return combineVolumes([volumeOffer(reserved)]);
  const anySize = { ...claim, spec: { ...claim.spec, resources: undefined } };
  const offerOf = (volume: PersistentVolume) =>
    !isReserved(volume) && couldServe(volume, anySize) ? volumeOffer(volume) : null;
  const kind = JSON.stringify([storageClassOf(claim), anySize.spec]);
  return kept(keptFor(lookup).volumes, kind, () => new Offers(offerOf, combineVolumes))
    .of(all, sizeOf(claim));
}

export function isReserved(volume: PersistentVolume | undefined): boolean {
  return volume?.spec?.claimRef !== undefined;
}

export function poolsFor(claim: Claim, className: string, lookup: VolumeLookup): RoomyPools {
  const offerOf = (one: StorageCapacity) =>
    one.storageClassName === className ? poolOffer(one) : null;
  return kept(keptFor(lookup).pools, className, () => new Offers(offerOf, combinePools))
    .of(lookup.capacities(), sizeOf(claim));
}
