/** A user of the web UI, and kubectl as another client of the same cluster. */
import type { Page, Protocol } from "puppeteer-core";
import type { Json } from "../../../agents/api/patch/outcome.ts";
import { shows, visit, withBrowser } from "../../system/browser.ts";
import { BALSA, HOLLOW, Kubectl, type TestCluster, withCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { linkOf } from "../../system/web_ui_helpers.ts";
import { until } from "../../until.ts";

export interface Operator {
  readonly page: Page;
  readonly kubectl: Kubectl;
  readonly cluster: TestCluster;
  /** The browser's own questions since the case began; "beforeunload" for that before a reload. */
  readonly questions: string[];
  /** The answer to the next ones. */
  agrees: boolean;
}

export type Case = (operator: Operator) => Promise<void>;

/** Runs the cases in one cluster and browser, each on a newly loaded page. */
export function operatorTest(name: string, cases: Readonly<Record<string, Case>>): void {
  systemTest(name, ["chromium", "kubectl-1.36"], async (test) => {
    const forks = await Deno.makeTempDir();
    const run = (cluster: TestCluster) =>
      withBrowser(async (page) => {
        const kubectl = new Kubectl("kubectl-1.36", cluster);
        const operator: Operator = { page, kubectl, cluster, questions: [], agrees: true };
        page.on("dialog", (dialog) => {
          operator.questions.push(dialog.message() || dialog.type());
          void (operator.agrees ? dialog.accept() : dialog.dismiss());
        });
        await page.goto(linkOf(cluster));
        await shows(page, "Sign out");
        for (const [step, runCase] of Object.entries(cases)) {
          operator.agrees = true;
          await visit(page, "#/overview");
          await page.reload();
          await shows(page, "Sign out");
          operator.questions.length = 0;
          await test.step(step, () => runCase(operator));
        }
      });
    await withCluster(HOLLOW, run, { ...BALSA, env: { XDG_STATE_HOME: forks } })
      .finally(() => Deno.remove(forks, { recursive: true }));
  });
}

/** @param name such as `deployment/web` */
export async function objectOf(kubectl: Kubectl, name: string): Promise<Json> {
  return JSON.parse(await kubectl.ok(`get ${name} -o json`));
}

/** Opens the page of an object in the namespace `default`, and waits for its text. */
export async function open(page: Page, name: string): Promise<void> {
  await visit(page, `#/object/${name.replace("/", "/default/")}`);
  await editorHas(page, `name: ${name.split("/")[1]}\n`);
}

export async function editorHas(page: Page, text: string): Promise<void> {
  const has = (text: string) =>
    document.querySelector<HTMLTextAreaElement>("code-editor")?.value?.includes(text);
  await page.waitForFunction(has, { polling: 100 }, text);
}

export const editorText = (page: Page) =>
  page.$eval("code-editor", (editor) => (editor as HTMLTextAreaElement).value);

/** Replaces the editor's text with the keyboard. */
export async function paste(page: Page, text: string): Promise<void> {
  await page.locator("code-editor >>> .cm-content").click();
  await page.keyboard.down("Control");
  await page.keyboard.press("a");
  await page.keyboard.up("Control");
  await page.keyboard.sendCharacter(text);
  await editorHas(page, text);
}

export const pageText = (page: Page) => page.evaluate(() => document.body.innerText);

/** Runs `meanwhile` between the page's decision to write and the arrival of its request. */
export function duringWrite(
  page: Page,
  start: () => Promise<void>,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  return whileHeld(page, { urlPattern: WRITES }, start, meanwhile);
}

/** Matches no dry run. */
export const WRITES = "*fieldValidation=Strict";

/** Runs `meanwhile` while the first matching request, or its response, is on its way. */
export async function whileHeld(
  page: Page,
  pattern: Protocol.Fetch.RequestPattern,
  start: () => Promise<void>,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  const tools = await page.createCDPSession();
  let held: string | undefined;
  tools.on("Fetch.requestPaused", ({ requestId }) => held = requestId);
  await tools.send("Fetch.enable", { patterns: [pattern] });
  await start();
  await until(() => held !== undefined, 20);
  await meanwhile();
  await tools.send("Fetch.disable");
  await tools.detach();
}
