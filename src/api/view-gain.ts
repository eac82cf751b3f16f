/** What the readers of a view gain by a change of its definition (docs/contract/views.md "Showing more"). */
import type { HidingOptions } from '../core/options/filter-options.js';

/**
 * | kind | the readers get |
 * |---|---|
 * | `records` | records that the earlier filter didn't select |
 * | `fields` | fields that were hidden, as values or as hashes |
 * | `values` | values in place of hashes |
 * | `hashes` | other hashes of the same values, which they can join with those of other views |
 * | `unknown` | any of these, because the definitions can't be compared |
 */
export const GAIN_KINDS = ['records', 'fields', 'values', 'hashes', 'unknown'] as const;

export type GainKind = (typeof GAIN_KINDS)[number];

export interface Gain {
  readonly kind: GainKind;
  /**
   * Set if the gain comes from something that the earlier definition had, and the new one lacks altogether. A definition
   * doesn't show whether its request left that out, or wrote `true` or an empty list.
   */
  readonly lacks?: 'filter' | keyof HidingOptions;
  /** The listed paths that it is about. They may be those of the earlier definition. */
  readonly paths: readonly string[];
  /** Whole sentences. */
  readonly text: string;
  /** The same without any path or text of the earlier definition. */
  readonly discreetText: string;
}

/** Returns a gain that names no path. */
export function plainGain(kind: GainKind, text: string, lacks?: Gain['lacks']): Gain {
  return { kind, ...(lacks && { lacks }), paths: [], text, discreetText: text };
}

export function gainsText(gains: readonly Gain[], mayQuoteEarlier: boolean): string {
  return [...new Set(gains.map(({ text, discreetText }) => (mayQuoteEarlier ? text : discreetText)))].join(' ');
}
