/**
 * The nodes of the tree that `exact-json.ts` returns.
 *
 * Each node has its half-open range of UTF-16 indices in the text. Things that would be expensive to store for every
 * value, such as a number's literal or byte offsets, are computed by the document on demand.
 */

interface TextRange {
  /** UTF-16 index of the value's first character. */
  readonly start: number;
  /** UTF-16 index past its last character. */
  readonly end: number;
}

export interface JsonMember {
  readonly key: JsonString;
  readonly value: JsonNode;
}

export interface JsonObject extends TextRange {
  readonly kind: 'object';
  /** In written order, repeats kept. */
  readonly members: readonly JsonMember[];
}

export interface JsonArray extends TextRange {
  readonly kind: 'array';
  readonly items: readonly JsonNode[];
}

export interface JsonString extends TextRange {
  readonly kind: 'string';
  /** The text with its escapes undone. */
  readonly value: string;
  /** True when the value holds an unpaired surrogate (only an escape can write one), so it has no UTF-8 form. */
  readonly isUnpaired: boolean;
}

/** Its literal is `sourceOf(node)`; `integerOf` and `doubleOf` read it. */
export interface JsonNumber extends TextRange {
  readonly kind: 'number';
  /** No fraction, no exponent, and not `-0` (which is a double: docs/contract/laser-filter.md §3). */
  readonly isInteger: boolean;
}

export interface JsonBoolean extends TextRange {
  readonly kind: 'boolean';
  readonly value: boolean;
}

export interface JsonNull extends TextRange {
  readonly kind: 'null';
}

export type JsonNode = JsonObject | JsonArray | JsonString | JsonNumber | JsonBoolean | JsonNull;

/** `String.prototype.isWellFormed` is in every Node this runs on, but not yet in the compiler's ES2023 library. */
export function isWellFormed(text: string): boolean {
  return (text as string & { isWellFormed(): boolean }).isWellFormed();
}
