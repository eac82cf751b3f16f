/** Prints results as the rows of a Markdown table. */
import { figure } from '../../src/cli/terminal-text.js';
import { type Spread, spreadOf } from '../support/harness.js';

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

/** The median of the rounds' values, and their range if they differ. */
export function rangeOf(values: readonly number[], decimals = 0): string {
  const { median, min, max } = spreadOf(values);
  const [middle, low, high] = [median, min, max].map((value) => numberText(value, decimals));
  return low === high ? middle! : `${middle} (${low}–${high})`;
}

/** Divides each value by the divisor of the same round. */
export function ratiosOf(values: readonly number[], divisors: readonly number[]): string {
  const ratios = values.map((value, round) => value / divisors[round]!);
  return rangeOf(ratios, 2);
}

export function medianOf(values: readonly number[], decimals = 0): string {
  return numberText(spreadOf(values).median, decimals);
}

/** NaN stands for what wasn't measured, and infinity for the delay of a record that never came. */
function numberText(value: number, decimals: number): string {
  if (Number.isNaN(value)) return '–';
  if (value === Infinity) return 'never';
  return decimals === 0 ? figure(Math.round(value)) : value.toFixed(decimals);
}
