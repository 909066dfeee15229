/** Repeats a read and a write of an object that another client writes, too. */
import { ApiError } from "../api/status.ts";

const MAX_ATTEMPTS = 5;

/** Errors: rejects with the error of the last attempt. */
export async function retryOnConflict(write: (isFirst: boolean) => Promise<void>): Promise<void> {
  for (let attempt = 1;; attempt++) {
    try {
      return await write(attempt === 1);
    } catch (error) {
      const isRace = error instanceof ApiError &&
        (error.reason === "Conflict" || error.reason === "AlreadyExists");
      if (!isRace || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
