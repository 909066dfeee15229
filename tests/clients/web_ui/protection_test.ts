/** Tests of the web UI's drain and sign-out in Chromium. */
import assert from "node:assert/strict";
import type { Page } from "puppeteer-core";
import { violationsOf } from "./accessibility.ts";
import { click, press, shows, visit, withBrowser } from "../../system/browser.ts";
import { HOLLOW, Kubectl, startBalsa, withCluster } from "../../system/cluster.ts";
import { checkStop, systemTest } from "../../system/tools.ts";
import { deploymentOf, linkOf } from "../../system/web_ui_helpers.ts";

const barePod = (name: string, node: string) =>
  JSON.stringify({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name },
    spec: {
      nodeName: node,
      terminationGracePeriodSeconds: 0,
      containers: [{ name: "c", image: "tool" }],
      volumes: [{ name: "work", emptyDir: {} }],
    },
  });

const DAEMON_SET = deploymentOf("agent", 1).replace("Deployment", "DaemonSet")
  .replace("  replicas: 1\n", "");

async function drainAsks(page: Page, kubectl: Kubectl): Promise<void> {
  await kubectl.ok("apply -f -", `${deploymentOf("web", 1)}---\n${DAEMON_SET}`);
  await kubectl.until("get pods", (text) => text.match(/1\/1 +Running/g)?.length === 4);
  const node = await kubectl.ok("get pods -l app=web -o jsonpath={.items[0].spec.nodeName}");
  await kubectl.ok("create pdb all --selector app=web --min-available 1");
  await kubectl.ok("create -f -", barePod("only-copy", node));
  await visit(page, `#/object/nodes/${node}`);
  const canDrain = async () => await page.$("dialog button.main:enabled") !== null;
  const pods = `get pods --field-selector spec.nodeName=${node} -o name`;

  await press(page, "Drain");
  await shows(page, `Cordon Node ${node}, and evict 2 pods?`);
  await shows(page, /only-copy\s+Will not return: .* Loses the data of emptyDir work\./);
  await shows(page, /web-\S+\s+Will be evicted; .* Waits until PodDisruptionBudget all allows it/);
  await shows(page, "The drain will not end: budget default/all allows no disruption");
  await shows(page, /agent-\S+\s+Stays: belongs to DaemonSet agent/);
  assert.deepEqual(await violationsOf(page), []);
  assert.equal(await canDrain(), false);
  await click(page, "dialog input[name=pod]");
  assert.equal(await canDrain(), false);
  await click(page, "dialog input[name=data]");
  await kubectl.ok("create -f -", barePod("late", node));
  await click(page, "dialog button.main");
  await shows(page, "Pod default/late is new or has changed");
  assert.match(await kubectl.ok(pods), /late\s+pod\/only-copy\s+pod\/web-/);

  await kubectl.ok("delete pdb all");
  await press(page, "Drain");
  await shows(page, /Delete 2 pods that will not return\s+Delete the emptyDir data of 2 pods/);
  await click(page, "dialog input[name=pod]");
  await click(page, "dialog input[name=data]");
  await click(page, "dialog button.main");
  await kubectl.until(pods, (text) => /^pod\/agent-\S+\s*$/.test(text));
  await shows(page, "The node was drained");
}

async function signOutEnds(page: Page): Promise<void> {
  const token = await page.evaluate(() => sessionStorage.getItem("balsa-token"));
  const other = await page.browser().newPage();
  await other.goto(page.url().replace(/#.*/, "#/list/nodes"));
  // The first tab can miss the short time for handing over its token.
  await other.evaluate((token) => sessionStorage.setItem("balsa-token", token!), token);
  await other.reload();
  await shows(other, "Sign out");
  await page.bringToFront();
  const request = (path: string) =>
    page.evaluateHandle(
      (path, token) => fetch(path, { headers: { authorization: `Bearer ${token}` } }),
      path,
      token,
    );
  const watch = await request("/api/v1/secrets?watch=true");
  assert.equal(await watch.evaluate(({ status }) => status), 200);
  await press(page, "Sign out");
  await watch.evaluate((response) => response.text().catch(() => ""));
  assert.equal(await (await request("/api/v1/secrets")).evaluate(({ status }) => status), 401);
  await other.bringToFront();
  await other.waitForSelector("input[type=password]");
  assert.equal(await other.evaluate(() => sessionStorage.getItem("balsa-token")), null);
  assert.equal(await other.$(".problem"), null);
  await other.close();
  await page.bringToFront();
}

async function localUiEnds(page: Page, kubeconfig: string): Promise<void> {
  const ui = await startBalsa(["ui", "--kubeconfig", kubeconfig]);
  try {
    await page.goto(linkOf(ui));
    await shows(page, "Sign out");
    const [{ localPort: port }] = await page.evaluate(async () => {
      const headers = { authorization: `Bearer ${sessionStorage.getItem("balsa-token")}` };
      const body = JSON.stringify({ namespace: "default", pod: "any", port: 80 });
      return await (await fetch("/ui/local/forwards", { method: "POST", headers, body })).json();
    });
    await signOutEnds(page);
    await assert.rejects(Deno.connect({ port }), Deno.errors.ConnectionRefused);
  } finally {
    await checkStop(ui);
  }
}

systemTest(
  "the web UI asks before a drain loses pods or data, and a sign-out ends the session",
  ["chromium", "kubectl-1.36"],
  (test) =>
    withCluster(HOLLOW, (cluster) =>
      withBrowser(async (page) => {
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        await page.goto(linkOf(cluster));
        await shows(page, "Sign out");
        await test.step("drain", () => drainAsks(page, kubectl));
        await test.step("sign-out of a link, in two tabs", () => signOutEnds(page));
        await test.step("sign-out with a token that is not a session's", async () => {
          await page.locator("input[type=password]").fill(await kubectl.ok("create token default"));
          await press(page, "Sign in");
          await press(page, "Sign out");
          await shows(page, "The token stays valid until it expires.");
        });
        await test.step("sign-out of balsa ui", () => localUiEnds(page, cluster.kubeconfig));
      })),
);
