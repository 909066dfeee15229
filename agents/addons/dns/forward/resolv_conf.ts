/** PURE. The name servers of a machine. Source: resolv.conf(5). */
import { parseAddress } from "../../../api/ip.ts";
import { parseResolvConf } from "../../../machine/parse_resolv_conf.ts";

/** Address of a DNS server. */
export interface ServerAddress {
  readonly address: string;
  readonly port: number;
}

export const DNS_PORT = 53;

/**
 * @param own this server's addresses, which are left out to avoid a loop
 * @returns the servers in their order; other lines are ignored
 */
export function nameServers(
  text: string,
  ...own: readonly ServerAddress[]
): readonly ServerAddress[] {
  return parseResolvConf(text).servers.flatMap((value) => {
    // A scope such as %eth0 belongs to the address.
    if (parseAddress(value.replace(/%.*$/, "")) === null) return [];
    if (own.some(({ address, port }) => address === value && port === DNS_PORT)) return [];
    return [{ address: value, port: DNS_PORT }];
  });
}
