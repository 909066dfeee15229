/** Flags of `balsa status`. */
import type { FlagTable } from "../../store/base/flags/flag_table.ts";
import { boolean, choice } from "../../store/base/flags/flag_types.ts";
import { PLACE_FLAGS } from "./snapshot_flags.ts";

// deno-fmt-ignore
export const STATUS_FLAGS = {
  "once": [boolean, "false", "print the state once, and exit"],
  "output o": [choice(["text", "json"]), "text", "json = print the state once, for programs"],
  ...PLACE_FLAGS,
} as const satisfies FlagTable;
