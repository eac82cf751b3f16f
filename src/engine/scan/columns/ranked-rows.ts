/**
 * Sorts the rows of a cached column into ranges, whose boundaries are the literals of the filters.
 *
 * `n < 5` has one result for all integers below 5, one for 5 and one for all above. So it is evaluated on three values,
 * however many the column has. With the literals 5 and 9, the ranges, by rank, are: below 5, 5, between them, 9, and
 * above 9. Integers, doubles and strings have separate ranks, because a dialect may treat them differently.
 */
import { SLOT_DOUBLE, SLOT_INTEGER, SLOT_STRING } from '../../../core/record/slots.js';
import { needsTape } from '../../filter/compiled/tape-tests.js';
import type { Leaf } from '../../filter/ir.js';
import { CODE_NOT_KEPT } from './block.js';
import { CachedValueWalker } from './value-bytes.js';
import { findFirstIndex } from '../../../core/binary-search.js';

/** A number, or UTF-8 with one character for each byte, so that `<` orders texts as the engine does. */
export type Boundary = number | string;

/** The boundaries of all conditions on a column, ascending. */
export interface Scale {
  readonly numbers: readonly Boundary[];
  readonly texts: readonly Boundary[];
}

const KINDS: readonly number[] = [SLOT_INTEGER, SLOT_DOUBLE, SLOT_STRING];

/** Returns the only values at which the leaf's result may change within a kind, or undefined if they aren't known. */
export function findBoundaries(leaf: Leaf): Boundary[] | undefined {
  if (leaf.node === 'text' && (leaf.kind === 'equals' || leaf.kind === 'prefix') && !leaf.caseInsensitive)
    return textBoundaries(leaf.pattern);
  if (leaf.node !== 'compare' || leaf.op === 'contains' || needsTape(leaf)) return undefined;
  return leaf.literals.flatMap((literal): Boundary[] => {
    if (literal.kind === 'string') return textBoundaries(literal.value);
    // Rounding a 64-bit integer to a double is safe here: no other double lies between the two.
    return literal.kind === 'integer' || literal.kind === 'double' ? [Number(literal.value)] : [];
  });
}

/** The texts that start with `text` lie between these two. */
function textBoundaries(text: string): Boundary[] {
  const bytes = Buffer.from(text).toString('latin1');
  return [bytes, `${bytes}\u0100`];
}

export function scaleOf(boundaries: readonly Boundary[]): Scale {
  const distinct = [...new Set(boundaries)];
  return {
    numbers: distinct.filter((one): one is number => typeof one === 'number' && !isNaN(one)).sort((a, b) => a - b),
    texts: distinct.filter((one) => typeof one === 'string').sort(),
  };
}

export class RankedRows {
  /** The rows whose values have a rank, in its order. NaN, null, containers and typed values have none. */
  readonly rows: Int32Array;
  /** Where each rank starts in `rows`. */
  private readonly starts: Int32Array;
  private readonly scale: Scale;
  private readonly ranksPerKind: number;

  /** The value of code `c` is `values[valueStarts[c], valueStarts[c + 1])`. */
  constructor(scale: Scale, codes: Int32Array, values: Uint8Array, valueStarts: Int32Array) {
    this.scale = scale;
    this.ranksPerKind = 2 * Math.max(scale.numbers.length, scale.texts.length) + 1;
    const unranked = KINDS.length * this.ranksPerKind;
    const ranks = new Int32Array(valueStarts.length - 1).fill(unranked);
    const reader = new CachedValueWalker();
    const { kinds, numbers, starts, ends } = reader.slots;
    const text = Buffer.from(values.buffer, values.byteOffset, values.length);
    for (let code = CODE_NOT_KEPT + 1; code < ranks.length; code++) {
      reader.walk(values, valueStarts[code]!, valueStarts[code + 1]!);
      const kind = KINDS.indexOf(kinds[0]!);
      if (kinds[0] === SLOT_STRING) ranks[code] = this.rankOf(kind, text.toString('latin1', starts[0], ends[0]));
      else if (kind >= 0 && !isNaN(numbers[0]!)) ranks[code] = this.rankOf(kind, numbers[0]!);
    }
    // A counting sort. Each rank is filled backwards, so its counter ends up as its start index.
    const rankStarts = (this.starts = new Int32Array(unranked + 1));
    const sorted = new Int32Array(codes.length);
    for (let row = 0; row < codes.length; row++) rankStarts[ranks[codes[row]!]!]! += 1;
    for (let rank = 1; rank <= unranked; rank++) rankStarts[rank]! += rankStarts[rank - 1]!;
    for (let row = 0; row < codes.length; row++) sorted[--rankStarts[ranks[codes[row]!]!]!] = row;
    this.rows = sorted.subarray(0, rankStarts[unranked]);
  }

  /** Splits `rows` into runs, in each of which a condition with these boundaries has one answer. Longest first. */
  splitIntoRuns(boundaries: readonly Boundary[]): Int32Array[] {
    const { starts, rows } = this;
    const cuts = [rows.length];
    for (let kind = 0; kind < KINDS.length; kind++) {
      cuts.push(starts[kind * this.ranksPerKind]!);
      for (const boundary of boundaries) {
        if ((typeof boundary === 'string') !== (KINDS[kind] === SLOT_STRING)) continue;
        const rank = this.rankOf(kind, boundary);
        cuts.push(starts[rank]!, starts[rank + 1]!);
      }
    }
    cuts.sort((a, b) => a - b);
    const runs: Int32Array[] = [];
    for (let at = 1; at < cuts.length; at++)
      if (cuts[at]! > cuts[at - 1]!) runs.push(rows.subarray(cuts[at - 1], cuts[at]));
    return runs.sort((a, b) => b.length - a.length);
  }

  private rankOf(kind: number, value: Boundary): number {
    const boundaries = typeof value === 'string' ? this.scale.texts : this.scale.numbers;
    const below = findFirstIndex(boundaries.length, (at) => boundaries[at]! >= value);
    return kind * this.ranksPerKind + 2 * below + Number(boundaries[below] === value);
  }
}
