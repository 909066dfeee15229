/** Tests of nodes that were installed with a release before the previous one. */
import { systemTest } from "../../system/tools.ts";
import { NEEDS } from "../../machine/upgrade/installed_cluster.ts";
import { testTraffic } from "../../machine/upgrade/traffic_steps.ts";

systemTest(
  "nodes of 1.0.0 get the traffic service, and lose it in an undo, while their pods run",
  NEEDS,
  (t) => testTraffic(t, "1.0.0"),
);

systemTest(
  "nodes of 1.2.0 are upgraded and taken back while pods with mounted volumes run",
  NEEDS,
  (t) => testTraffic(t, "1.2.0"),
);
