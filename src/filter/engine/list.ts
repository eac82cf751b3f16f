/**
 * Evaluates `$in` and `$nin` for a two-valued language whose numbers are doubles (docs/contract/iii-filter.md §3).
 *
 * The items are kept in hash tables, so a long list costs no more than a short one. That matters most when the list is
 * tested on every element of a large array. Only arrays and objects are compared one by one.
 */
import {
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  type Slots,
} from '../../core/slots.js';
import { MATCH, NO_MATCH, type Truth } from '../../core/truth.js';
import type { Literal } from '../ir.js';
import { NumberPlaces, TextTable } from './literal-table.js';
import type { Texts, ValueComparison } from './cell.js';
import type { WholeValue } from './whole.js';

export class HashedList implements ValueComparison {
  private readonly texts: Texts;
  private readonly strings: TextTable;
  private readonly numbers: NumberPlaces;
  private readonly wholes: readonly WholeValue[];
  /** Whether the list contains null, true and false, indexed by slot kind. */
  private readonly holds: Uint8Array;

  /** `wholes` are the containers among `items`. */
  constructor(texts: Texts, items: readonly Literal[], wholes: readonly WholeValue[]) {
    const encoder = new TextEncoder();
    this.texts = texts;
    this.strings = new TextTable(items.flatMap((item) => (item.kind === 'string' ? [encoder.encode(item.value)] : [])));
    this.numbers = new NumberPlaces(
      items.flatMap((item) => (item.kind === 'integer' || item.kind === 'double' ? [Number(item.value)] : [])),
    );
    this.wholes = wholes;
    this.holds = new Uint8Array(SLOT_OBJECT + 1);
    for (const item of items) {
      if (item.kind === 'null') this.holds[SLOT_NULL] = 1;
      if (item.kind === 'boolean') this.holds[item.value ? SLOT_TRUE : SLOT_FALSE] = 1;
    }
  }

  at(slots: Slots, index: number): Truth {
    return this.has(slots, index) ? MATCH : NO_MATCH;
  }

  private has(slots: Slots, index: number): boolean {
    const { texts, wholes } = this;
    const kind = slots.kinds[index]!;
    switch (kind) {
      case SLOT_NULL:
      case SLOT_TRUE:
      case SLOT_FALSE:
        return this.holds[kind] === 1;
      case SLOT_STRING:
      case SLOT_STRING_ESCAPED:
        return this.strings.find(texts.record.bytes, slots, index, texts.walker) >= 0;
      case SLOT_ARRAY:
      case SLOT_OBJECT:
        for (let place = 0; place < wholes.length; place++) if (wholes[place]!.equals(index)) return true;
        return false;
      default:
        return this.numbers.placeOf(slots, index) >= 0;
    }
  }
}
