/** Retries requests to a busy server, which rejects some or times out. */
import { ApiError } from "../../../agents/api/status.ts";
import { pause } from "../../system/store/member_process.ts";

const TRIES = 6;
const PAUSE_MILLIS = 500;

/**
 * Retries a request until the server responds.
 * @returns undefined if an earlier attempt took effect but its response was lost
 */
export async function persist<T>(send: () => Promise<T>): Promise<T | undefined> {
  for (let tries = 1;; tries++) {
    try {
      return await send();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const isDone = tries > 1 && ["AlreadyExists", "NotFound"].includes(error.reason ?? "");
      if (isDone) return undefined;
      const isPassing = error.code >= 500 || error.code === 429 || error.reason === "Conflict";
      if (!isPassing || tries === TRIES) throw error;
      await pause(PAUSE_MILLIS * tries);
    }
  }
}
