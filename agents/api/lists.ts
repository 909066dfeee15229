/** PURE. Operations on lists of any length. */

/** Like `list.push(...items)`, which throws a RangeError for about 100,000 items. */
export function append<Item>(list: Item[], items: Iterable<Item>): void {
  for (const item of items) list.push(item);
}
