/**
 * Counts the strings that this thread has emptied because they may hold a name that `**` seeks. Every task reads the
 * count, so it stands apart from the rewriters, which are loaded on demand.
 */

let emptied = 0;

export function stringsEmptied(): number {
  return emptied;
}

export function countEmptied(): void {
  emptied += 1;
}
