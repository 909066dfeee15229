/** The network drill with an encrypted pod network. */
import { DRILL_NEEDS, runDrill } from "../../../machine/network_drill/drill.ts";
import { systemTest } from "../../../system/tools.ts";

systemTest(
  "the network drill with WireGuard",
  [...DRILL_NEEDS, "wg", "wireguard-go"],
  (t) => runDrill(t, { family: 4, settings: { "pod-network": "wireguard" } }, false),
);
