/** Tests of the web UI's editor in Chromium, while kubectl changes the same objects. */
import assert from "node:assert/strict";
import { edit, press, shows, visit, withBrowser } from "../../system/browser.ts";
import { HOLLOW, Kubectl, withCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { deploymentOf, linkOf } from "../../system/web_ui_helpers.ts";

systemTest(
  "the editor rejects a misspelt field",
  ["chromium", "kubectl-1.36"],
  () =>
    withCluster(HOLLOW, (cluster) =>
      withBrowser(async (page) => {
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        await kubectl.ok("create -f -", deploymentOf("web", 5));
        await page.goto(linkOf(cluster));
        await shows(page, "Sign out");
        await visit(page, "#/object/deployments/default/web");
        await edit(page, "  replicas: 5", "  replica: 6");
        await press(page, "Save");
        await shows(page, 'unknown field "spec.replica"');
        assert.equal(await kubectl.ok("get deployment web -o jsonpath={.spec.replicas}"), "5");
      })),
);
