/** The thread that gives one volume to a pod's `fsGroup`. */
import { serveRequests } from "../../../store/base/threads/requests.ts";
import { walkOwnership } from "./ownership_walk.ts";

serveRequests(walkOwnership);
