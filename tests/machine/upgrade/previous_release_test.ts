/** Tests of nodes that were installed with the previous release. */
import { systemTest } from "../../system/tools.ts";
import { NEEDS } from "./installed_cluster.ts";
import { testTraffic } from "./traffic_steps.ts";

systemTest(
  "nodes of the previous release are upgraded and taken back while pods with mounted volumes run",
  NEEDS,
  (t) => testTraffic(t, true),
);
