/** A view may reject the record that changes a key, and the tombstone that deletes it. */
export function viewCaveat(view: string): string {
  return (
    `${view} is a view, so these are the last records that it lets through. ` +
    'In its base, a key may have changed or been deleted since.'
  );
}
