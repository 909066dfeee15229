/** Tries network paths from the namespace of this process. */
import { parseAddress } from "../../../api/ip.ts";
import { messageOf } from "../../../machine/log.ts";

const TIMEOUT_MILLIS = 5_000;

export type Attempt =
  | { readonly kind: "tcp"; readonly address: string; readonly port: number }
  /** A connection to any of the addresses proves the path, also a refused one. */
  | { readonly kind: "pod"; readonly addresses: readonly string[]; readonly port: number }
  /** `known`: an address that has a name in the cluster, whose domain is not known here. */
  | { readonly kind: "dns"; readonly address: string; readonly known: string };

/** @returns the error of each attempt; null = it succeeded */
export function connectAll(attempts: readonly Attempt[]): Promise<readonly (string | null)[]> {
  const late = Promise.withResolvers<string>();
  const timer = setTimeout(
    late.resolve,
    TIMEOUT_MILLIS,
    `no response in ${TIMEOUT_MILLIS / 1000} s`,
  );
  const outcome = (attempt: Attempt) =>
    connect(attempt).then(() => null, (error) => messageOf(error).replace(/ \(os error \d+\)/, ""));
  return Promise.all(attempts.map((one) => Promise.race([outcome(one), late.promise])))
    .finally(() => clearTimeout(timer));
}

async function connect(attempt: Attempt): Promise<void> {
  if (attempt.kind === "dns") {
    const nameServer = { ipAddr: attempt.address };
    await Deno.resolveDns(reverseName(attempt.known), "PTR", { nameServer });
  } else if (attempt.kind === "pod") {
    await Promise.any(attempt.addresses.map((address) => reach(address, attempt.port)))
      .catch(({ errors }: AggregateError) => Promise.reject(errors[0]));
  } else (await Deno.connect({ hostname: attempt.address, port: attempt.port })).close();
}

async function reach(hostname: string, port: number): Promise<void> {
  try {
    (await Deno.connect({ hostname, port })).close();
  } catch (error) {
    if (!(error instanceof Deno.errors.ConnectionRefused)) throw error;
  }
}

function reverseName(address: string): string {
  const { bits, family } = parseAddress(address)!;
  return family === 4
    ? `${address.split(".").reverse().join(".")}.in-addr.arpa.`
    : `${[...bits.toString(16).padStart(32, "0")].reverse().join(".")}.ip6.arpa.`;
}
