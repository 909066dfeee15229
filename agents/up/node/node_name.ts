/** The name of this machine's node. */
import { checkDns1123Subdomain } from "../../api/names.ts";
import { StartupError } from "../../machine/startup_error.ts";

/** Errors: throws StartupError if the API server would reject a Node with the host's name. */
export function checkedNodeName(given: string | null, hostname: string = Deno.hostname()): string {
  const name = given ?? hostname.toLowerCase();
  if (given !== null || checkDns1123Subdomain(name).length === 0) return name;
  throw new StartupError(
    `the host name ${hostname} can't be the name of a node, which must be a DNS name`,
    "set --node-name to one of lower-case letters, digits and hyphens",
  );
}
