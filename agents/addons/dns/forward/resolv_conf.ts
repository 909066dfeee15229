/** PURE. The name servers of a machine. Source: resolv.conf(5). */
import { formatAddress, parseAddress, unmapped } from "../../../api/ip.ts";
import { parseResolvConf } from "../../../machine/parse_resolv_conf.ts";

/** Address of a DNS server. */
export interface ServerAddress {
  readonly address: string;
  readonly port: number;
}

export const DNS_PORT = 53;

/**
 * @param own this server's addresses, which are left out to avoid a loop
 * @returns the servers in their order, spelled as a socket reports their addresses
 */
export function nameServers(
  text: string,
  ...own: readonly ServerAddress[]
): readonly ServerAddress[] {
  return parseResolvConf(text).servers.flatMap((value) => {
    // A scope such as %eth0 belongs to the address.
    const [bare, scope = ""] = value.split(/(?=%)/);
    const parsed = parseAddress(bare === "0.0.0.0" ? "127.0.0.1" : bare);
    if (parsed === null) return [];
    const address = formatAddress(unmapped(parsed)) + scope;
    if (own.some((one) => one.address === address && one.port === DNS_PORT)) return [];
    return [{ address, port: DNS_PORT }];
  });
}
