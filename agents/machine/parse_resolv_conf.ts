/** PURE. Parses a `resolv.conf`. Source: resolv.conf(5). */

export interface DnsConfig {
  servers: string[];
  searches: string[];
  options: string[];
}

export function parseResolvConf(text: string): DnsConfig {
  const config: DnsConfig = { servers: [], searches: [], options: [] };
  for (const line of text.split(/\r?\n/)) {
    const [keyword, ...values] = line.replace(/[#;].*/, "").trim().split(/\s+/);
    if (keyword === "nameserver" && values.length > 0) config.servers.push(values[0]);
    // The last such line counts.
    if (keyword === "search" || keyword === "domain") {
      // systemd-resolved writes a dot for an empty list; after other domains, it breaks musl 1.2.3.
      config.searches = values.filter((one) => one !== ".").map((one) => one.replace(/\.$/, ""));
    }
    if (keyword === "options") config.options.push(...values);
  }
  return config;
}
