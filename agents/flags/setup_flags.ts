/** Flags of `balsa setup` and `balsa teardown`. */
import type { FlagTable } from "../../store/base/flags/flag_table.ts";
import { boolean, name, optional } from "../../store/base/flags/flag_types.ts";
import { seconds } from "./types.ts";

// deno-fmt-ignore
export const SETUP_FLAGS = {
  "install-packages": [boolean, "false", "install missing packages with apt-get, instead of naming them"],
  "test-image": [optional(name), "", "image of the pod that tests the node; it must keep running (default: the container runtime's sandbox image)"],
  "timeout": [seconds, "10m", "time limit for the start of each service, and for the pod"],
} as const satisfies FlagTable;

// deno-fmt-ignore
export const TEARDOWN_FLAGS = {
  "delete-data": [boolean, "false", "also delete the data directories: the cluster's objects, keys and local snapshots, and the volumes of claims"],
} as const satisfies FlagTable;
