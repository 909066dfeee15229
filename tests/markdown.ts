/** The project's Markdown pages, with their links and anchors. */
import { join } from "node:path";
import { listFiles, projectRoot } from "./source_tree.ts";

/** @returns the text of every page, by its path from the project's root */
export function readPages(): Map<string, string> {
  return new Map(
    listFiles(/\.md$/).map((path) => [path, Deno.readTextFileSync(join(projectRoot(), path))]),
  );
}

function withoutFences(text: string): string {
  return text.replace(/^```[\s\S]*?^```/gm, "");
}

/** @returns the targets of links and images, except URLs */
export function linksOf(text: string): string[] {
  const prose = withoutFences(text).replace(/`[^`\n]*`/g, "");
  return [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target]) => target)
    .filter((target) => !/^[a-z]+:/.test(target));
}

/** @returns the anchors of the headings, as GitHub derives them */
export function anchorsOf(text: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading] of withoutFences(text).matchAll(/^#+ (.+)$/gm)) {
    const slug = heading.toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-");
    let anchor = slug;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${slug}-${count}`;
    anchors.add(anchor);
  }
  return anchors;
}
