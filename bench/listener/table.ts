/** Prints results as the rows of a Markdown table. */
import type { Spread } from '../harness.js';

export function printHead(headings: readonly string[]): void {
  printRow(headings);
  console.log(`|${'---|'.repeat(headings.length)}`);
}

export function printRow(cells: readonly string[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}

export function ratioOf({ median, min, max }: Spread): string {
  return `${median.toFixed(2)} (${min.toFixed(2)}–${max.toFixed(2)})`;
}
