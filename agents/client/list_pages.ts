/** Reads a list in pages, so that the size of a response does not depend on that of the cluster. */
import type { ListOptions } from "../api/call.ts";
import type { KubeList, KubeObject } from "../api/meta.ts";
import { ApiError, internalError } from "../api/status.ts";

/** Source: client-go's pager. */
const PAGE_SIZE = 500;
/** The factor by which the size of pages changes after a failure. */
const STEP = 8;
const MAX_RESTARTS = 2;

export class OversizedResponse extends ApiError {
  constructor() {
    super(internalError("can't decode a response with more than 512 MiB of JSON").status);
  }
}

type Read<T extends KubeObject> = (options: ListOptions) => Promise<KubeList<T>>;

/**
 * If the revision expires between two pages, the list starts again with larger ones.
 * @returns all objects at one revision; only one page if the options have `limit` or `continue`
 * Errors: rejects with ApiError.
 */
export async function listPages<T extends KubeObject>(
  options: ListOptions,
  read: Read<T>,
): Promise<KubeList<T>> {
  if (options.limit === 0) return await readPage({ ...options, limit: undefined }, read);
  if (options.limit !== undefined || options.continue) return await readPage(options, read);
  // With a limit, a resourceVersion alone would mean `Exact`.
  const { resourceVersion, resourceVersionMatch = "NotOlderThan", ...selection } = options;
  const first = resourceVersion ? { ...options, resourceVersionMatch } : options;
  for (let restarts = 0;; restarts++) {
    const limit = PAGE_SIZE * STEP ** restarts;
    const pages = [await readPage({ ...first, limit }, read)];
    try {
      for (let next; (next = pages.at(-1)!.metadata.continue);) {
        pages.push(await readPage({ ...selection, limit, continue: next }, read));
      }
      if (pages.length === 1) return pages[0];
      return { ...pages.at(-1)!, items: pages.flatMap(({ items }) => items) };
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 410 || restarts === MAX_RESTARTS) {
        throw error;
      }
    }
  }
}

function readPage<T extends KubeObject>(options: ListOptions, read: Read<T>): Promise<KubeList<T>> {
  const { limit = 0 } = options;
  return read(options).then(completed, (error) => {
    if (!(error instanceof OversizedResponse) || limit <= 1) throw error;
    return readPage({ ...options, limit: Math.ceil(limit / STEP) }, read);
  });
}

/** Go writes `null` for a list without items, and other languages omit empty metadata. */
function completed<T extends KubeObject>(page: KubeList<T>): KubeList<T> {
  return { ...page, metadata: page.metadata ?? {}, items: page.items ?? [] };
}
