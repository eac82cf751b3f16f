/** Shortens a list for a message. */

/** Names at most `countMax` items, as in "a, b and 3 more". */
export function shortList<Item>(
  items: readonly Item[],
  countMax: number,
  format: (item: Item) => string = String,
): string {
  const more = items.length > countMax ? ` and ${items.length - countMax} more` : '';
  return (
    items
      .slice(0, countMax)
      .map((item) => format(item))
      .join(', ') + more
  );
}
