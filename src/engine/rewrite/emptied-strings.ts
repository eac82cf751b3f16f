/**
 * Counts the string values that this thread has emptied because they might contain a field that a path such as
 * `**.password` looks for. Every task reads the count, so it is kept apart from the rewriters, which load on demand.
 */

let emptied = 0;

export function stringsEmptied(): number {
  return emptied;
}

export function countEmptied(): void {
  emptied += 1;
}
