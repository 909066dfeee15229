/** The trust model's table with other data paths than the default one. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { Site, SITE_NEEDS } from "../../machine/reach/site.ts";
import { checkTable } from "../../machine/reach/table.ts";
import { systemTest } from "../../system/tools.ts";

systemTest("the trust model's table is true for IPVS", SITE_NEEDS, async () => {
  assert(existsSync("/proc/net/ip_vs"), "this kernel has no IPVS: run `modprobe ip_vs`");
  await using site = await Site.start({ family: 4, nodeFlags: ["--service-proxy", "ipvs"] });
  await checkTable(site);
});
