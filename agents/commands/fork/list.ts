/** The commands for forks of clusters. */
import type { CommandList } from "../command.ts";

export const FORK_COMMANDS: CommandList = {};
