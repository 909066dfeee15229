/** PURE. The way in which machines return after a power cut, from a seed. */
import fc from "../../fast_check.ts";

export const SERVERS: readonly string[] = ["s1", "s2", "s3"];
export const MACHINES: readonly string[] = [...SERVERS, "a1"];

export interface Boot {
  readonly name: string;
  readonly hostname: string;
  /** The last number of its address. */
  readonly host: number;
  /** The time from the return of the power to its boot. */
  readonly bootSeconds: number;
  /** The time from its boot to its address. */
  readonly addressSeconds: number;
}

const COUNT = MACHINES.length;
const HOSTS = Array.from({ length: 2 * COUNT }, (_, index) => index + 1);
const PLACES = HOSTS.map((host) => host - 1);

/**
 * A place below `COUNT` is the previous address of that machine, and a higher one is a new address.
 * Machines can find each other only if a server has the previous address of any server.
 */
const PLACINGS = fc.oneof(
  fc.shuffledSubarray(PLACES.slice(0, COUNT), { minLength: COUNT }),
  fc.shuffledSubarray(PLACES, { minLength: COUNT, maxLength: COUNT }),
  fc.tuple(...MACHINES.map((_, index) => fc.constantFrom(index, index + COUNT))),
).filter((places) => SERVERS.some((_, index) => places[index] < SERVERS.length));

const TIMING = fc.record({
  // A machine can even get the name of another one.
  hostname: fc.constantFrom(null, "localhost", "renamed", ...MACHINES),
  bootSeconds: fc.nat(15),
  addressSeconds: fc.oneof(fc.constant(0), fc.nat(25)),
});

/** @param hosts the previous addresses, in the order of `MACHINES` */
export function planBoots(seed: number, hosts: readonly number[]): readonly Boot[] {
  const timings = fc.array(TIMING, { minLength: COUNT, maxLength: COUNT });
  const [[places, timed]] = fc.sample(fc.noBias(fc.tuple(PLACINGS, timings)), { seed, numRuns: 1 });
  const candidates = [...hosts, ...HOSTS.filter((host) => !hosts.includes(host))];
  return MACHINES.map((name, index) => ({
    ...timed[index],
    name,
    hostname: timed[index].hostname ?? name,
    host: candidates[places[index]],
  }));
}
