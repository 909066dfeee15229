/** The revisions that a server retains, and their times. */
import { exactly } from "./live_list.ts";
import { RequestProblem, type Session } from "./session.ts";
import { firstRevision } from "../../../../client/first_revision.ts";

export const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";

type Reader = Pick<Session, "json">;

export interface Range {
  readonly oldest: number;
  readonly newest: number;
  /** The path of the list that shows which revisions are retained; absent for a recording. */
  readonly probe?: string;
}

/**
 * Balsa names the oldest revision when it rejects an earlier one; of other servers it is found by
 * bisection.
 *
 * @param probes paths of lists; the first that the user may read is used. It has to change often:
 *   a server's cache serves an unchanged resource also at discarded revisions
 */
export async function retained(
  session: Reader,
  [probe, ...others]: readonly string[],
): Promise<Range> {
  const { metadata } = await session.json(`${probe}?limit=1`)
    .catch((error) => others.length > 0 ? {} : Promise.reject(error));
  if (metadata === undefined) return await retained(session, others);
  const newest = Number(metadata.resourceVersion);
  const problem = await expiryOf(session, probe, 1);
  const named = problem?.causes.find(({ reason }) => reason === "OldestResourceVersion")?.message;
  if (problem === null || named) return { oldest: Number(named ?? 1), newest, probe };
  const oldest = await firstRevision(1, newest, (revision) => isRetained(session, probe, revision));
  return { oldest, newest, probe };
}

export async function isRetained(session: Reader, probe: string, at: number): Promise<boolean> {
  return await expiryOf(session, probe, at) === null;
}

async function expiryOf(session: Reader, probe: string, at: number) {
  try {
    await session.json(`${probe}?${new URLSearchParams({ limit: "1", ...exactly(`${at}`) })}`);
    return null;
  } catch (error) {
    if (error instanceof RequestProblem && error.code === 410) return error;
    throw error;
  }
}

/** The leader of the controllers renews its lease every few seconds, so the lease holds the time. */
export async function timeOf(session: Reader, at: string): Promise<number | null> {
  const { items } = await session.json(`${LEASES}?${new URLSearchParams(exactly(at))}`);
  const times: string[] = items.map((one: { spec?: { renewTime?: string } }) =>
    one.spec?.renewTime ?? ""
  );
  return Date.parse(times.sort().at(-1) ?? "") || null;
}

/** The first revision at or after a time, within the range. */
export function revisionAt(session: Reader, range: Range, millis: number): Promise<number> {
  return firstRevision(range.oldest - 1, range.newest, async (revision) => {
    const time = await timeOf(session, `${revision}`).catch((error) =>
      error instanceof RequestProblem && error.code === 410 ? null : Promise.reject(error)
    );
    return time !== null && time >= millis;
  });
}

/**
 * The first renewal of a lease after a revision, which was therefore written before that time.
 * @param millis the revision's own `timeOf`
 * @returns null if the range has none
 */
export async function nextTimeOf(session: Reader, { newest }: Range, at: number, millis: number) {
  const isLater = async (revision: number) => (await timeOf(session, `${revision}`) ?? 0) > millis;
  // Distant revisions cost the server more, so the search begins nearby.
  for (let [before, step] = [at, 4]; before < newest; before += step, step *= 4) {
    const last = Math.min(before + step, newest);
    if (!await isLater(last)) continue;
    return await timeOf(session, `${await firstRevision(before, last, isLater)}`);
  }
  return null;
}
