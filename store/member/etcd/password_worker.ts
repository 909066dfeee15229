/**
 * The thread that hashes passwords, one after the other. Responses have the order of the requests.
 */
import { compareSync, hashSync } from "bcryptjs";
import { serveRequests } from "../../base/threads/requests.ts";

const COST = 10;

export interface PasswordRequest {
  readonly password: string;
  /** Hash to compare with; null requests a new hash. */
  readonly stored: string | null;
}

serveRequests(({ password, stored }: PasswordRequest) =>
  stored === null ? hash(password) : fits(password, stored)
);

/** etcd writes `$2a$`; `$2b$` differs only in name. */
function hash(password: string): string {
  return hashSync(password, COST).replace(/^\$2b\$/, "$2a$");
}

function fits(password: string, stored: string): boolean {
  try {
    return compareSync(password, stored);
  } catch {
    // The stored value is not a bcrypt hash, so no password matches.
    return false;
  }
}
