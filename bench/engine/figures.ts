/** Measurements that are not a ratio of two sides: CPU share, memory, latency and the throughput of a whole server. */
import type { Engine, Spread } from '../support/harness.js';

export interface Figure {
  /** Unique together with `engine`. */
  readonly name: string;
  /** Where no engine runs, what else is measured. */
  readonly engine: Engine | 'catalog';
  readonly unit: string;
  readonly value: Spread;
}

export function figure(name: string, engine: Figure['engine'], unit: string, value: Spread): Figure {
  return { name, engine, unit, value };
}

/** The figures as a Markdown table. */
export function figuresMarkdown(figures: readonly Figure[]): string {
  const rows = figures.map(({ name, engine, unit, value }) => {
    const { median, min, max } = value;
    const range = min === max ? '' : ` (${short(min)}–${short(max)})`;
    return `| ${name} | ${engine} | ${short(median)} ${unit}${range} |`;
  });
  return ['| figure | engine | median (min–max) |', '|---|---|---|', ...rows].join('\n');
}

function short(value: number): string {
  if (value >= 100) return Math.round(value).toLocaleString('en').replaceAll(',', ' ');
  return value.toFixed(value >= 10 ? 1 : 2);
}
