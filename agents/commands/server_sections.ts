/** All flags of `balsa server`; other commands read them from an installed configuration. */
import { CLOUD_FLAGS } from "../flags/cloud_flags.ts";
import { LOG_FLAGS } from "../flags/log_flags.ts";
import { SERVER_SECTIONS } from "../flags/server_flags.ts";
import { SCHEDULE_FLAGS } from "../flags/snapshot_flags.ts";
import { CONFIG_FLAGS } from "./configuration.ts";

export const SECTIONS = {
  ...SERVER_SECTIONS,
  "Configuration": CONFIG_FLAGS,
  "Snapshots": SCHEDULE_FLAGS,
  "Cloud": CLOUD_FLAGS,
  "Logging": LOG_FLAGS,
} as const;
