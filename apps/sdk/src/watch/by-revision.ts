/**
 * Groups items by revision. The changes of one revision are atomic, so a caller must apply a whole group before it
 * shows the state.
 * @param items in order, with all of each revision
 */
export function byRevision<Item>(
  items: readonly Item[],
  revisionOf: (item: Item) => number,
): readonly (readonly Item[])[] {
  const groups: Item[][] = [];
  let last: number | null = null;
  for (const item of items) {
    const revision = revisionOf(item);
    if (revision === last) groups.at(-1)?.push(item);
    else groups.push([item]);
    last = revision;
  }
  return groups;
}
