/** What extra data a change of a view exposes to its readers: a "gain" (docs/contract/views.md "Showing more"). */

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
  /** The field paths concerned. They may come from the earlier definition. */
  readonly paths: readonly string[];
  /** The message for the user, in whole sentences. */
  readonly text: string;
  /** The message for a caller who may not see the earlier definition. It quotes no path or text of that definition. */
  readonly discreetText: string;
}

/** Returns a gain that names no path. */
export function plainGain(kind: GainKind, text: string): Gain {
  return { kind, paths: [], text, discreetText: text };
}

export function gainsText(gains: readonly Gain[], mayQuoteEarlier: boolean): string {
  return [...new Set(gains.map(({ text, discreetText }) => (mayQuoteEarlier ? text : discreetText)))].join(' ');
}
