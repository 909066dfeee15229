/** The parts of the state machine that a snapshot holds. */
import type { AlarmSet } from "./alarm.ts";
import type { Auth } from "./auth/auth.ts";
import type { LeaseTable } from "./lease/lease_table.ts";
import type { Kv } from "./storage/kv.ts";
import type { StorageVersion } from "./storage_version.ts";

export interface MachineState {
  readonly kv: Kv;
  readonly leases: LeaseTable;
  readonly auth: Auth;
  readonly alarms: AlarmSet;
  storageVersion: StorageVersion;
}
