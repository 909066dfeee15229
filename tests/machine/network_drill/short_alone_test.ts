/** The short form of the network drill; it takes about three minutes. */
import { systemTest } from "../../system/tools.ts";
import { DRILL_NEEDS, runDrill } from "./drill.ts";

systemTest(
  "flows are never misdirected, and fail only as long as the manual states",
  DRILL_NEEDS,
  (t) => runDrill(t, { family: 4 }, false),
);
