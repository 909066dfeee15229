/** The network drill with IPVS. If this kernel lacks it, the file runs itself in another one. */
import { existsSync } from "node:fs";
import { DRILL_NEEDS, runDrill } from "../../../machine/network_drill/drill.ts";
import { systemTest } from "../../../system/tools.ts";
import { KERNEL_NEEDS, testInUserMode } from "./user_mode.ts";

systemTest("the network drill with IPVS", [...DRILL_NEEDS, ...KERNEL_NEEDS], (t) => {
  if (!existsSync("/proc/net/ip_vs")) return testInUserMode(import.meta.filename!);
  return runDrill(t, { family: 4, settings: { "service-proxy": "ipvs" } }, false);
});
