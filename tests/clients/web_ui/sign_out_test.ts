/** Tests of a sign-out in several tabs of Chromium, and of what the next user finds there. */
import assert from "node:assert/strict";
import type { Page } from "puppeteer-core";
import { click, press, shows, visit } from "../../system/browser.ts";
import type { Kubectl } from "../../system/cluster.ts";
import { deploymentOf } from "../../system/web_ui_helpers.ts";
import { TIMEOUT, untilPasses } from "../../until.ts";
import { editorHas, type Operator, operatorTest, pageText, paste, whileHeld } from "./operator.ts";

const FORM = "input[type=password]";
const SIGNED_IN = "button.leave";
const SECRET = "#/object/secrets/default/payroll";

async function createAdministrator(kubectl: Kubectl, name: string): Promise<string> {
  await kubectl.ok(`create serviceaccount ${name}`);
  await kubectl.ok(
    `create clusterrolebinding ${name} --clusterrole cluster-admin --serviceaccount default:${name}`,
  );
  return (await kubectl.ok(`create token ${name}`)).trim();
}

async function signIn(page: Page, token: string): Promise<void> {
  await page.locator(FORM).fill(token);
  await press(page, "Sign in");
  await shows(page, "Sign out");
}

async function signOut(page: Page): Promise<void> {
  await page.bringToFront();
  await press(page, "Sign out");
  await page.waitForSelector(FORM);
}

/** Opens another tab, which by default receives the token of the first. */
async function openTab(page: Page, hash: string, expected = SIGNED_IN): Promise<Page> {
  const tab = await page.browser().newPage();
  tab.setDefaultTimeout(page.getDefaultTimeout());
  await tab.goto(page.url().replace(/#.*/, hash));
  await tab.waitForSelector(expected);
  return tab;
}

/** Blocks the scripts of a tab with a synchronous request, as a long computation does. */
async function whileBusy(tab: Page, meanwhile: () => Promise<Page>): Promise<Page> {
  const block = () =>
    void setTimeout(() => {
      const request = new XMLHttpRequest();
      request.open("GET", "/version?busy", false);
      request.send();
    });
  let opened: Page;
  await whileHeld(tab, { urlPattern: "*busy" }, () => tab.evaluate(block), async () => {
    opened = await meanwhile();
  });
  return opened!;
}

async function busyTabResponds({ kubectl, page }: Operator): Promise<void> {
  const openWithForm = () => openTab(page, "#/list/nodes", FORM);
  const tab = await whileBusy(page, openWithForm);
  await shows(tab, "hollow-0");

  const late = await whileBusy(page, () => signOut(tab).then(openWithForm));
  await page.bringToFront();
  await page.waitForSelector(FORM);
  const hasToken = (one: Page) => one.evaluate(() => "balsa-token" in sessionStorage);
  assert.equal(await hasToken(late), false);
  await late.close();
  await signIn(page, await createAdministrator(kubectl, "eve"));
  assert.equal(await hasToken(tab), false);
  await tab.close();
}

/** The ways in which a tab misses a sign-out. Each returns the function that ends the absence. */
const ABSENCES: Readonly<
  Record<string, (tab: Page, site: string) => Promise<() => Promise<unknown>>>
> = {
  async "shows another site"(tab, site) {
    await tab.goto(site);
    return () => tab.evaluate(() => history.back());
  },
  async "loads the UI again after another site"(tab, site) {
    const address = tab.url();
    await tab.goto(site);
    return () => tab.goto(address);
  },
  async "is suspended"(tab) {
    const tools = await tab.createCDPSession();
    await tools.send("Page.setWebLifecycleState", { state: "frozen" });
    return () => tools.send("Page.setWebLifecycleState", { state: "active" });
  },
};

async function holdsInAbsentTabs({ kubectl, page }: Operator): Promise<void> {
  await using site = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => new Response("another site"),
  );
  const token = await createAdministrator(kubectl, "ann");
  await kubectl.ok("create secret generic payroll --from-literal password=hidden");
  await signOut(page);
  await signIn(page, token);
  for (const [absence, leave] of Object.entries(ABSENCES)) {
    const tab = await openTab(page, SECRET);
    for (const isSignedOut of [false, true]) {
      await tab.bringToFront();
      await shows(tab, "password");
      const comeBack = await leave(tab, `http://127.0.0.1:${site.addr.port}/`);
      if (isSignedOut) await signOut(page);
      await comeBack();
    }
    await tab.bringToFront();
    await shows(tab, "prints the token of a service account");
    const left = await tab.evaluate(() =>
      JSON.stringify([document.title, document.body.innerText, sessionStorage, localStorage])
    );
    assert.ok(!left.includes(token), `a tab that ${absence} keeps the token`);
    assert.doesNotMatch(left, /payroll|default[:/]ann/, absence);
    await page.bringToFront();
    await page.reload();
    await signIn(page, token);
    await tab.close();
  }
}

/** Starts a drain that a budget blocks. */
async function startDrain({ kubectl }: Operator, tab: Page, node: string): Promise<void> {
  const selector = `      nodeSelector: {kubernetes.io/hostname: ${node}}\n`;
  await kubectl.ok("create -f -", deploymentOf(node, 1) + selector);
  await kubectl.ok(`rollout status deployment ${node} ${TIMEOUT}`);
  await kubectl.ok(`create pdb ${node} --selector app=${node} --min-available 1`);
  await visit(tab, `#/object/nodes/${node}`);
  await press(tab, "Drain");
  await click(tab, "dialog button.main");
  await shows(tab, /Blocked\s+Drain Node/);
}

async function asksForOtherTabs(operator: Operator): Promise<void> {
  const { kubectl, page, questions } = operator;
  const tab = await openTab(page, "#/create");
  await paste(tab, "# my notes");
  await startDrain(operator, tab, "hollow-1");
  await page.bringToFront();
  operator.agrees = false;
  await press(page, "Sign out");
  await untilPasses(() => assert.equal(questions.length, 1));
  assert.match(questions[0], /^Sign out\?.* In another tab: Your unsaved text is lost\./);
  assert.match(questions[0], /In another tab: "Drain Node hollow-1" stops\./);
  await tab.bringToFront();
  await visit(tab, "#/create");
  await editorHas(tab, "# my notes");

  operator.agrees = true;
  await signOut(page);
  await tab.bringToFront();
  const token = await createAdministrator(kubectl, "bob");
  await signIn(tab, token);
  assert.doesNotMatch(await pageText(tab), /Drain/);
  await page.bringToFront();
  await signIn(page, token);
  await signOut(page);
  assert.equal(questions.length, 2);
  await signIn(page, token);
  await tab.close();
}

async function expiredWorkStaysPrivate(operator: Operator): Promise<void> {
  const { kubectl, page, questions } = operator;
  await signOut(page);
  await signIn(page, await createAdministrator(kubectl, "cat"));
  await visit(page, "#/create");
  await paste(page, "# my notes");
  await startDrain(operator, page, "hollow-2");
  const expire = async () => {
    await kubectl.ok("delete serviceaccount cat");
    await visit(page, "#/list/services");
    await shows(page, "Your session has expired.");
  };
  await expire();
  await kubectl.ok("create serviceaccount cat");
  await signIn(page, await kubectl.ok("create token cat"));
  await shows(page, /Stopped\s+Drain Node hollow-2: Your session has expired/);
  await visit(page, "#/create");
  await editorHas(page, "# my notes");

  await expire();
  await signIn(page, await createAdministrator(kubectl, "dan"));
  assert.doesNotMatch(await pageText(page), /Drain/);
  await signOut(page);
  assert.deepEqual(questions, []);
}

operatorTest("a sign-out holds in every tab, and the next user finds nothing of the former", {
  "a new tab signs in when a busy tab responds, but not after a sign-out": busyTabResponds,
  "tabs that were absent stay signed in, unless the user has signed out": holdsInAbsentTabs,
  "a sign-out asks before it discards the work of another tab": asksForOtherTabs,
  "only the same user finds the work of an expired session": expiredWorkStaysPrivate,
});
