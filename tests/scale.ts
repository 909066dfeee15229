/** The size of expensive tests: small by default, full in `deno task test soak`. */

export const SOAK_VARIABLE = "BALSA_TEST_SOAK";

export const isSoak: boolean = Deno.env.get(SOAK_VARIABLE) === "1";

/** @returns the full number of seeds or runs in a soak, otherwise a tenth of it */
export function scaled(full: number): number {
  return isSoak ? full : Math.ceil(full / 10);
}
