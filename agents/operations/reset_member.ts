/** Resets the member of a stopped server. */
import { denoPorts, MemberError, resetCluster } from "../../store/mod.ts";
import { StartupError } from "../machine/startup_error.ts";

/** Errors: rejects with StartupError. */
export async function resetMember(dataDirectory: string): ReturnType<typeof resetCluster> {
  try {
    return await resetCluster({ dataDirectory }, denoPorts());
  } catch (error) {
    const isInUse = error instanceof MemberError && error.kind === "configuration";
    const advice = isInUse ? "stop the server first" : "nothing was changed";
    throw new StartupError((error as Error).message, advice);
  }
}
