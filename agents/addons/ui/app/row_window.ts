/** PURE. The rows of a long list that are drawn for a scroll position. */

export const ROW_HEIGHT = 28;
/** Rows above and below the visible ones, for scrolling without gaps. */
const OVERSCAN = 6;

export interface RowWindow {
  /** Index of the first row. */
  readonly first: number;
  readonly count: number;
  /** The element of a row has the key `index - origin`, and is reused while that key exists. */
  readonly origin: number;
}

/**
 * After a jump, as with the scroll bar, only the visible rows are drawn, and into the elements of
 * the previous ones: the browser then lays out only the cells whose text differs.
 *
 * @param top scrolled pixels
 * @param height of the viewport, in pixels
 */
export function windowAt(last: RowWindow, top: number, height: number): RowWindow {
  const visible = Math.ceil(height / ROW_HEIGHT);
  const at = Math.floor(Math.max(0, top) / ROW_HEIGHT);
  if (at > last.first + last.count || at + visible < last.first) {
    return { first: at, count: visible, origin: at - (last.first - last.origin) };
  }
  const first = Math.max(0, at - OVERSCAN);
  return { first, count: at - first + visible + OVERSCAN, origin: last.origin };
}
