/**
 * Builds and parses the names of a partition's files: an offset in 20 digits, and an extension such as `.log` or
 * `.index`.
 */

/** `00000000000000000012.log` for 12. */
export function fileNameOf(offset: number, ending: string = 'log'): string {
  return `${String(offset).padStart(20, '0')}.${ending}`;
}

/** Returns the offsets of the files with the given extension, in ascending order. */
export function offsetsNamed(names: readonly string[], ending: string): number[] {
  const pattern = new RegExp(`^\\d{20}\\.${ending}$`);
  return names
    .filter((name) => pattern.test(name))
    .map((name) => Number(name.slice(0, 20)))
    .sort((a, b) => a - b);
}
