/** A user of the web UI, and kubectl as another client of the same cluster. */
import assert from "node:assert/strict";
import type { Page, Protocol } from "puppeteer-core";
import type { Json } from "../../../agents/api/patch/outcome.ts";
import { click, shows, visit, withBrowser } from "../../system/browser.ts";
import { BALSA, HOLLOW, Kubectl, type TestCluster, withCluster } from "../../system/cluster.ts";
import { systemTest } from "../../system/tools.ts";
import { linkOf } from "../../system/web_ui_helpers.ts";
import { TIMEOUT, until, untilPasses } from "../../until.ts";

export interface Operator {
  readonly page: Page;
  readonly kubectl: Kubectl;
  readonly cluster: TestCluster;
  /** The cluster's `XDG_STATE_HOME`, which has its forks. */
  readonly stateDirectory: string;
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
        const operator: Operator = {
          page,
          kubectl,
          cluster,
          stateDirectory: forks,
          questions: [],
          agrees: true,
        };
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

/** Creates a fork of the cluster that a page shows, and opens it in a new tab. */
export async function openFork(page: Page, name: string): Promise<Page> {
  await visit(page, "#/forks");
  await page.locator("input[placeholder=name]").fill(name);
  await click(page, "form.bar:has(h1) button.main");
  const known = new Set(page.browser().targets());
  await click(page, `::-p-xpath(//tr[td/b="${name}"]//button[.="Open"])`);
  const target = await page.browser()
    .waitForTarget((it) => !known.has(it) && it.url().includes("/ui/"));
  const fork = await target.asPage();
  fork.setDefaultTimeout(page.getDefaultTimeout());
  await shows(fork, new RegExp(`fork ${name}[^]*Nodes 3`));
  return fork;
}

/** Waits until the page no longer shows a text. */
export function hides(page: Page, text: RegExp): Promise<void> {
  return untilPasses(async () => assert.doesNotMatch(await pageText(page), text));
}

/** Creates objects that are given as JSON values or as YAML. */
export async function create(kubectl: Kubectl, ...objects: readonly unknown[]): Promise<void> {
  const texts = objects.map((one) => typeof one === "string" ? one : JSON.stringify(one));
  await kubectl.ok("create -f -", ["", ...texts].join("\n---\n"));
}

/** @param spec fields of its pods */
export function workloadOf(kind: string, name: string, replicas: number, spec: object = {}): Json {
  const labels = { app: name };
  const containers = [{ name: "c", image: "a:1" }];
  const template = {
    metadata: { labels },
    spec: { containers, terminationGracePeriodSeconds: 0, ...spec },
  };
  const podManagementPolicy = kind === "StatefulSet" ? "Parallel" : undefined;
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name },
    spec: { replicas, podManagementPolicy, selector: { matchLabels: labels }, template },
  };
}

export function podOf(name: string, spec: object = {}): Json {
  const { template } = workloadOf("Deployment", name, 1, spec).spec;
  return { apiVersion: "v1", kind: "Pod", metadata: { name }, spec: template.spec };
}

export const onNode = (name: string) => ({ nodeSelector: { "kubernetes.io/hostname": name } });

export function cronJobOf(name: string, suspend = false): Json {
  const template = { spec: podOf(name, { restartPolicy: "Never" }).spec };
  const spec = { schedule: "@yearly", suspend, jobTemplate: { spec: { template } } };
  return { apiVersion: "batch/v1", kind: "CronJob", metadata: { name }, spec };
}

/** Defines the kind Gadget, which accepts all fields, and has no subresources. */
export async function defineGadgets(kubectl: Kubectl): Promise<void> {
  await create(
    kubectl,
    `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Gadget, plural: gadgets}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}`,
  );
  await kubectl.ok(`wait crd/gadgets.example.com --for condition=Established ${TIMEOUT}`);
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

const PROBE = "/ui/app.css?probe";

/** Runs `meanwhile` while the first matching request, or its response, is on its way. */
export async function whileHeld(
  page: Page,
  pattern: Protocol.Fetch.RequestPattern,
  start: () => Promise<void>,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  const tools = await page.createCDPSession();
  let held: string | undefined;
  let isIntercepting = false;
  tools.on("Fetch.requestPaused", ({ request, requestId }) => {
    if (!request.url.endsWith(PROBE)) return void (held = requestId);
    isIntercepting = true;
    void tools.send("Fetch.continueRequest", { requestId });
  });
  await tools.send("Fetch.enable", { patterns: [pattern, { urlPattern: `*${PROBE}` }] });
  // Chromium responds before the page intercepts, and a busy page handles a key before that change.
  await until(async () => {
    await page.evaluate(async (url) => void await fetch(url, { cache: "no-store" }), PROBE);
    return isIntercepting;
  });
  await start();
  await until(() => held !== undefined, 20);
  await meanwhile();
  await tools.send("Fetch.disable");
  await tools.detach();
}
