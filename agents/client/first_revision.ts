/** Binary search in a server's history, with one request per step. */

/** The first revision above `before` that passes a test, which `last` is taken to pass. */
export async function firstRevision(
  before: number,
  last: number,
  passes: (revision: number) => Promise<boolean>,
): Promise<number> {
  while (last - before > 1) {
    const middle = Math.floor((before + last) / 2);
    if (await passes(middle)) last = middle;
    else before = middle;
  }
  return last;
}
