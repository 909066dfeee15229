/** Headless Chromium, as a user of the web UI. */
import { launch, type Page } from "puppeteer-core";
import { requireTool } from "./tools.ts";
import { DEADLINE_MILLIS, until } from "../until.ts";

/** Runs a function with a new browser, whose certificate warnings are accepted. */
export async function withBrowser(run: (page: Page) => Promise<void>): Promise<void> {
  const browser = await launch({
    executablePath: requireTool("chromium"),
    acceptInsecureCerts: true,
    timeout: DEADLINE_MILLIS,
    // Chromium has no sandbox for root.
    args: Deno.uid() === 0 ? ["--no-sandbox"] : [],
  });
  try {
    const page = await browser.newPage();
    page.setDefaultTimeout(DEADLINE_MILLIS);
    await page.setViewport({ width: 1280, height: 800 });
    await run(page);
  } finally {
    await browser.close();
  }
}

/** Waits until the page shows a text. Errors: rejects with the page's actual content. */
export async function shows(page: Page, text: string | RegExp): Promise<void> {
  const { source, flags } = typeof text === "string"
    ? new RegExp(text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"))
    : text;
  const isShown = (source: string, flags: string) =>
    new RegExp(source, flags).test(document.body.innerText);
  await page.waitForFunction(isShown, { polling: 100 }, source, flags).catch(async () => {
    const found = await page.evaluate(() => document.body.innerText);
    throw new Error(`the page does not show ${text}, but:\n${found}`);
  });
}

/** Opens a page of the UI without loading it again. */
export async function visit(page: Page, hash: string): Promise<void> {
  await page.evaluate((next) => void (location.hash = next), hash);
}

/** Runs in the page. @returns false if the mouse of a user could not click the element now */
function clickIfReachable(element: Element): boolean {
  if (!(element instanceof HTMLElement) || element.matches(":disabled")) return false;
  element.scrollIntoView({ block: "nearest", inline: "nearest" });
  const box = element.getClientRects().item(0);
  if (box === null) return false;
  const hit = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2);
  if (!element.contains(hit)) return false;
  element.focus();
  element.click();
  return true;
}

/**
 * Clicks an element as soon as it is enabled and not covered. The check and the click are one step:
 * Puppeteer's mouse misses an element that moves after its position was read.
 */
export async function click(page: Page, selector: string): Promise<void> {
  await until(async () => {
    const element = await page.waitForSelector(selector);
    return await element?.evaluate(clickIfReachable) === true;
  }, 100).catch((cause) => {
    throw new Error(`${selector} is missing, disabled, hidden or covered`, { cause });
  });
}

/** Clicks the button that contains this text. */
export function press(page: Page, label: string): Promise<void> {
  return click(page, `button::-p-text(${label})`);
}

/** Replaces a text in the editor, as soon as it appears. */
export async function edit(page: Page, from: string, to: string): Promise<void> {
  const isReplaced = (from: string, to: string) => {
    const area = document.querySelector<HTMLTextAreaElement>("code-editor");
    if (!area?.value.includes(from)) return false;
    area.value = area.value.replace(from, to);
    return area.dispatchEvent(new Event("input", { bubbles: true }));
  };
  await page.waitForFunction(isReplaced, { polling: 100 }, from, to);
}
