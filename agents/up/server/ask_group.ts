/** Requests to a group of servers, which might be electing a leader. */
import { askMembers, type MembersResponse } from "../../../store/client.ts";

const ELECTION_TRIES = 40;
const ELECTION_PAUSE_MILLIS = 500;

/**
 * Like `askMembers`, with retries until there is a leader; without one, the request had no effect.
 */
export async function askGroup(
  ...question: Parameters<typeof askMembers>
): Promise<MembersResponse> {
  for (let triesLeft = ELECTION_TRIES;; triesLeft--) {
    const response = await askMembers(...question);
    if (response.kind !== "noLeader" || triesLeft === 0) return response;
    await new Promise((resolve) => setTimeout(resolve, ELECTION_PAUSE_MILLIS));
  }
}
