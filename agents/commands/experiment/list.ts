/** The commands for experiments. */
import type { CommandList } from "../command.ts";

export const EXPERIMENT_COMMANDS: CommandList = {};
