/** The flags with which the services of this machine run. */
import type { FlagValues } from "../../../../store/base/flags/flag_table.ts";
import type { AGENT_SECTIONS, SERVER_SECTIONS } from "../../../flags/server_flags.ts";

type Configured<Values> = Values & {
  /** Names of the flags that the configuration sets. */
  readonly configured: ReadonlySet<string>;
};

export interface ServiceFlags {
  readonly server: Configured<FlagValues<typeof SERVER_SECTIONS>>;
  readonly agent: Configured<FlagValues<typeof AGENT_SECTIONS>>;
}

/** Reads the present files. Errors: rejects with StartupError if one has a problem. */
export type ReadServiceFlags = () => Promise<ServiceFlags>;
