/** The long forms of the network drill. That with IPVS needs a machine whose kernel has `ip_vs`. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { DRILL_NEEDS, runDrill } from "./drill.ts";
import { systemTest } from "../../../system/tools.ts";

for (const family of [4, 6] as const) {
  systemTest(
    `the network drill with IPv${family}`,
    DRILL_NEEDS,
    (t) => runDrill(t, { family }, true),
  );
}

systemTest(
  "the network drill with WireGuard",
  [...DRILL_NEEDS, "wg", "wireguard-go"],
  (t) => runDrill(t, { family: 4, settings: { "pod-network": "wireguard" } }, true),
);

systemTest("the network drill with IPVS", DRILL_NEEDS, (t) => {
  assert(existsSync("/proc/net/ip_vs"), "this kernel has no IPVS: run `modprobe ip_vs`");
  return runDrill(t, { family: 4, settings: { "service-proxy": "ipvs" } }, true);
});
