/** Reads the metrics of a member, Balsa's or etcd's. */

/** Commands a member committed and syncs of its log, since its start. */
export interface LogCounts {
  readonly commands: number;
  readonly syncs: number;
}

/** @returns the counters that both servers export under the same names */
export async function readLogCounts(port: number): Promise<LogCounts> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const valueOf = (name: string) => Number(RegExp(`^${name} (\\S+)$`, "m").exec(text)?.[1]);
  return {
    commands: valueOf("etcd_server_proposals_committed_total"),
    syncs: valueOf("etcd_disk_wal_fsync_duration_seconds_count"),
  };
}
