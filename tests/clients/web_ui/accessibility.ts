/** Checks the current view of a page with axe-core. */
import axe from "axe-core";
import type { Page } from "puppeteer-core";

/** @returns each violated rule with its first element */
export async function violationsOf(page: Page): Promise<string[]> {
  if (!await page.evaluate("'axe' in globalThis")) await page.evaluate(axe.source);
  const { violations } = await page.evaluate(
    "axe.run({resultTypes: ['violations']})",
  ) as axe.AxeResults;
  return violations.map(({ id, nodes }) => `${id} ${nodes[0].html}`);
}
