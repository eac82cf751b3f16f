/** The caveat for `latest` on a view: its filter may drop the record that updates a key, or the key's tombstone. */
export function viewCaveat(view: string): string {
  return (
    `${view} is a view, so these are the last records that it lets through. ` +
    'In its base, a key may have changed or been deleted since.'
  );
}
