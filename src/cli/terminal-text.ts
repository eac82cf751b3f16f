/**
 * Formatting for the terminal: escapes and shortens text from records and filters, and aligns numbers in columns.
 */
import { escaped } from '../core/safe-text.js';

export { figure, percent } from '../core/figure.js';

export const SCHEMA_FOLDED = "Kafka Connect's schema is folded. To see it, add --json.";

/** Replaces control characters (also tabs and line ends) and bidirectional marks with JSON escapes. */
export function shown(text: string): string {
  return escaped(text);
}

/** Shortens text to `width` characters, ending in an ellipsis if it was longer. */
export function cut(text: string, width: number): string {
  const characters = [...text];
  return characters.length <= width ? text : `${characters.slice(0, width - 1).join('')}…`;
}

/** Aligns rows in columns, two spaces apart. `leftColumns` are aligned left, the others right. */
export function aligned(rows: readonly (readonly string[])[], leftColumns: readonly number[]): string[] {
  const widths: number[] = [];
  for (const row of rows)
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, [...cell].length);
  return rows.map((row) =>
    row
      .map((cell, at) => {
        const padding = ' '.repeat(widths[at]! - [...cell].length);
        return leftColumns.includes(at) ? cell + padding : padding + cell;
      })
      .join('  ')
      .trimEnd(),
  );
}

/** Adds a line with what a decoder found wrong, if anything. */
export function withDetail(text: string, detail: string | undefined): string {
  return detail === undefined ? text : `${text}\n  ${shown(detail)}`;
}

/** For example `partitions 0-2, 7`. */
export function partitionsText(partitions: readonly number[]): string {
  const ids = [...new Set(partitions)].toSorted((a, b) => a - b);
  const firsts = ids.filter((id, at) => ids[at - 1] !== id - 1);
  const lasts = ids.filter((id, at) => ids[at + 1] !== id + 1);
  const ranges = firsts.map((first, at) => (first === lasts[at] ? first : `${first}-${lasts[at]}`));
  return `${ids.length === 1 ? 'partition' : 'partitions'} ${ranges.join(', ')}`;
}
