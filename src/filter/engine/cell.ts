/**
 * Compares a value in a slot or tape cell with a literal, without copying the value
 * (docs/contract/laser-filter.md §3 "Comparison of a payload field", docs/contract/net-filter.md §4,
 * docs/contract/iii-filter.md §4).
 *
 * Text is compared as bytes of the record. Only text with escapes is first decoded, into a reused buffer. 64-bit
 * integers are compared as two words. Nothing is allocated.
 */
import type { PayloadWalker } from '../../codec/walker.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  type Slots,
} from '../../core/slots.js';
import type { Truth } from '../../core/truth.js';
import {
  CLASS_ARRAY,
  CLASS_BOOLEAN,
  CLASS_COMPOSITE,
  CLASS_NULL,
  CLASS_NUMBER,
  CLASS_STRING,
  type CompareLiteral,
  type Order,
  orderBoolean,
  orderNumberAt,
  orderText,
  UNEQUAL,
  type ValueClass,
} from '../compare.js';

/** Gives access to the text that slots and cells refer to. */
export interface Texts {
  /** The current record. The ranges in slots and cells point into its bytes. */
  readonly record: { readonly bytes: Uint8Array; mismatch: boolean };
  /** Null if text never has escapes. */
  readonly walker: Pick<PayloadWalker, 'unescape' | 'unescaped'> | null;
}

/** A comparison that accepts any value except a missing one. */
export interface ValueComparison {
  /** Returns the leaf's truth for `slots[index]`, which must not be missing. */
  at(slots: Slots, index: number): Truth;
}

/** The value class of each slot kind. SLOT_MISSING has none, so callers check for it first. */
const CLASS_OF_KIND = new Uint8Array(SLOT_OBJECT + 1);
CLASS_OF_KIND[SLOT_NULL] = CLASS_NULL;
CLASS_OF_KIND[SLOT_FALSE] = CLASS_BOOLEAN;
CLASS_OF_KIND[SLOT_TRUE] = CLASS_BOOLEAN;
CLASS_OF_KIND[SLOT_INTEGER] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_INTEGER_WIDE] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_NEGATIVE_WIDE] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_DOUBLE] = CLASS_NUMBER;
CLASS_OF_KIND[SLOT_STRING] = CLASS_STRING;
CLASS_OF_KIND[SLOT_STRING_ESCAPED] = CLASS_STRING;
CLASS_OF_KIND[SLOT_ARRAY] = CLASS_ARRAY;
CLASS_OF_KIND[SLOT_OBJECT] = CLASS_COMPOSITE;

/** The class of a value by its slot kind. */
export function classOf(kind: number): ValueClass {
  return CLASS_OF_KIND[kind] as ValueClass;
}

/**
 * Orders the scalar in `slots[index]` against a literal of the same class. Under the `spelled` rule, an integer against
 * a double (`1` and `1.0`) gives UNEQUAL. Such languages only test for equality.
 */
export function orderAt(texts: Texts, slots: Slots, index: number, literal: CompareLiteral): Order {
  const kind = slots.kinds[index]!;
  switch (kind) {
    case SLOT_STRING:
      return orderText(texts.record.bytes, slots.starts[index]!, slots.ends[index]!, literal);
    case SLOT_STRING_ESCAPED: {
      const walker = texts.walker!;
      const length = walker.unescape(texts.record.bytes, slots.starts[index]!, slots.ends[index]!);
      return orderText(walker.unescaped, 0, length, literal);
    }
    case SLOT_FALSE:
      return orderBoolean(false, literal);
    case SLOT_TRUE:
      return orderBoolean(true, literal);
    default:
      return literal.isSpelledUnlike(kind) ? UNEQUAL : orderNumberAt(slots, index, literal);
  }
}
