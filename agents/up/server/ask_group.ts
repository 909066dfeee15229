/** Requests to a group of servers, which might be electing a leader. */
import { askMembers, type ClusterMember, type MembersResponse } from "../../../store/client.ts";

/** Longer than several elections, and than the time in which a member becomes stable. */
const RETRY_MILLIS = 30_000;
const PAUSE_MILLIS = 500;
/** A leader that is handing over responds with the last one. */
const TEMPORARY: readonly MembersResponse["kind"][] = ["noLeader", "timeout", "tooManyRequests"];

type Question = Parameters<typeof askMembers>;
type Change = Exclude<Question[1], { readonly kind: "list" }>;

/**
 * Like `askMembers`, with retries. A change that timed out or lost its leader may have been applied,
 * so the list of members decides whether it failed.
 */
export async function askGroup(...[config, request, deps]: Question): Promise<MembersResponse> {
  const deadline = deps.timer.now() + RETRY_MILLIS;
  for (;;) {
    const response = await askMembers(config, request, deps);
    // The client itself repeats a list until there is a leader.
    if (response.kind === "members" || request.kind === "list") return response;
    const list = await askMembers(config, { kind: "list" }, deps);
    if (list.kind !== "members") return response;
    if (isApplied(request, list.members)) return list;
    if (!TEMPORARY.includes(response.kind) || deps.timer.now() > deadline) return response;
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MILLIS));
  }
}

function isApplied(change: Change, members: readonly ClusterMember[]): boolean {
  if (change.kind === "remove") return members.every(({ id }) => id !== change.id);
  return members.some(({ name, peerUrls }) =>
    name === "" && peerUrls.join() === change.peerUrls.join()
  );
}
