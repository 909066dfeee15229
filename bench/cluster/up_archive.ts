/**
 * `up` from the release archive beside an earlier commit, which starts from its sources as its
 * package did. The starts alternate, and the first of each fills Deno's cache and is not counted.
 */
import { basename, join } from "node:path";
import { ARCHITECTURE } from "../../agents/machine/platform.ts";
import { buildArchives } from "../../agents/package/archive.ts";
import { run } from "../../agents/package/files.ts";
import { freePort } from "../../tests/free_port.ts";
import { HOLLOW, makeDataDir, startCluster, type StartWay } from "../../tests/system/cluster.ts";
import { residentBytes } from "../harness/process_usage.ts";
import { type DataItem, summarize } from "../harness/result.ts";

/** Builds the archive for this machine, and unpacks it in the directory. */
export async function unpackArchive(directory: string): Promise<StartWay> {
  const [archive] = await buildArchives(directory, [ARCHITECTURE]);
  await run(["tar", "-xf", archive], directory);
  return { command: [join(directory, basename(archive, ".tar.gz"), "bin/balsa")] };
}

export interface StartComparison {
  readonly own: StartWay;
  readonly earlier: StartWay;
  readonly earlierName: string;
  readonly runs: number;
  /** Between the last start and the measurement of its memory. */
  readonly idleMillis: number;
}

export async function compareStarts(comparison: StartComparison): Promise<DataItem[]> {
  const { earlier, earlierName: Peer, idleMillis, own, runs } = comparison;
  const sides = [own, earlier].map((way) => ({ way, millis: [] as number[], mib: 0 }));
  for (let round = 0; round <= runs; round++) {
    for (const side of sides) {
      const { mib, millis } = await start(side.way, round === runs ? idleMillis : 0);
      if (round > 0) side.millis.push(millis);
      side.mib = mib;
    }
  }
  const [time, before] = sides.map(({ millis }) => summarize(millis));
  const [{ mib }, { mib: mibBefore }] = sides;
  return [{
    data: { ...time, Peer: before.Perc50, Ratio: time.Perc50 / before.Perc50 },
    unit: "ms",
    labels: { Name: "time to ready from the release archive, 3 hollow nodes", Peer },
  }, {
    data: { Average: mib, Peer: mibBefore, Ratio: mib / mibBefore },
    unit: "MiB",
    labels: { Name: "resident memory from the release archive, 3 hollow nodes", Peer },
  }];
}

async function start(way: StartWay, idleMillis: number) {
  const dataDir = await makeDataDir();
  const started = performance.now();
  const cluster = await startCluster({ dataDir, port: freePort(), flags: HOLLOW, way });
  const millis = performance.now() - started;
  try {
    await new Promise((resolve) => setTimeout(resolve, idleMillis));
    return { millis, mib: residentBytes(cluster.pid) / 2 ** 20 };
  } finally {
    await cluster.stop();
    await Deno.remove(dataDir, { recursive: true });
  }
}
