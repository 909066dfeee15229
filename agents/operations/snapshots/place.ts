/** The location of snapshots: a directory of this machine, or a bucket of an S3 service. */
import { basename, join, resolve } from "node:path";
import type { S3Flags } from "../../flags/snapshot_flags.ts";
import { nullIfMissing } from "../../machine/text_file.ts";
import type { PlacedSnapshot, SnapshotPlace } from "./contract.ts";
import { parseSnapshotName } from "./plan_snapshots.ts";
import { openBucket } from "./s3/bucket.ts";
import { type BucketName, isBucketUrl, parseBucket } from "./s3/bucket_name.ts";
import { StartupError } from "../../machine/startup_error.ts";

/**
 * @param given null = the data directory's own directory.
 * Errors: rejects with StartupError.
 */
export async function openPlace(
  dataDir: string,
  given: string | null,
  flags: S3Flags,
): Promise<SnapshotPlace> {
  if (given !== null && isBucketUrl(given)) {
    return await openBucket(bucketOf(given), flags, join(dataDir, "snapshots-on-the-way"));
  }
  const own = join(dataDir, "snapshots");
  const directory = given ?? own;
  return openDirectory(directory, resolve(directory) !== resolve(own));
}

/** Errors: throws StartupError. */
function bucketOf(given: string): BucketName {
  const bucket = parseBucket(given);
  if (bucket !== null) return bucket;
  throw new StartupError(`${given} does not name a bucket`, "write s3://BUCKET/FOLDER");
}

function openDirectory(directory: string, isShared: boolean): SnapshotPlace {
  return {
    name: directory,
    isShared,
    draftDirectory: directory,
    add: (file) => Promise.resolve(join(directory, file)),
    open: (file) => Promise.resolve({ path: join(directory, file), done: () => Promise.resolve() }),
    // Another server of the cluster can have removed it.
    remove: (file) => Deno.remove(join(directory, file)).catch(nullIfMissing).then(() => {}),
    async list() {
      const found: PlacedSnapshot[] = [];
      try {
        for await (const { name } of Deno.readDir(directory)) {
          const parsed = parseSnapshotName(name);
          if (parsed === null) continue;
          const info = await Deno.stat(join(directory, name)).catch(nullIfMissing);
          if (info !== null) found.push({ ...parsed, bytes: info.size });
        }
      } catch (error) {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      }
      return found.sort((a, b) => a.takenMillis - b.takenMillis);
    },
  };
}

/**
 * Opens the argument of `balsa snapshot restore`: a file, or s3://BUCKET/FOLDER/FILE.
 * Errors: rejects with StartupError.
 */
export async function openArchive(
  given: string,
  flags: S3Flags,
): ReturnType<SnapshotPlace["open"]> {
  if (!isBucketUrl(given)) return { path: given, done: () => Promise.resolve() };
  const file = basename(given);
  const bucket = bucketOf(given.slice(0, -file.length));
  return await (await openBucket(bucket, flags, "")).open(file, "all");
}
