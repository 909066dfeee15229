/**
 * fast-check with a seed. deno.json maps `fast-check` to this file, so that each run of a property
 * test tries the same inputs. BALSA_TEST_SEED sets another seed: an integer, or `random`.
 */
import fc from "fast-check-unseeded";

const DEFAULT_SEED = 1;

/** Errors: throws if the text is neither an integer nor `random`. */
export function parseSeed(text: string | undefined): number {
  if (text === undefined) return DEFAULT_SEED;
  if (text === "random") return Math.floor(Math.random() * 2 ** 31);
  if (/^-?\d+$/.test(text)) return Number(text);
  throw new Error(`BALSA_TEST_SEED must be an integer or "random", not ${JSON.stringify(text)}`);
}

fc.configureGlobal({ seed: parseSeed(Deno.env.get("BALSA_TEST_SEED")) });

export { default } from "fast-check-unseeded";
