/**
 * A quick pre-check for `search("…")` on a parsed payload (the tape), at a fraction of the exact search's cost. It
 * builds no index of objects, and doesn't print a number that has too few digits to contain the sought text.
 *
 * Invariant: it rules out only what the exact search wouldn't find, and has then charged at least as much work. It also
 * sees overridden members and unused defaults, but those can only cause false positives.
 */
import { ENTRY_WORK, MEMBER_WORK, PRINT_WORK, TERM_WORK } from '../../../../core/limits/expression-limits.js';
import { type Meaning, meaningAt } from '../../../../core/record/meaning.js';
import { SLOT_ARRAY, SLOT_DOUBLE, SLOT_INTEGER, SLOT_OBJECT } from '../../../../core/record/slots.js';
import { SLOT_STRING, SLOT_TYPED } from '../../../../core/record/slots.js';
import type { SoughtText } from '../../text/sought-text.js';
import { INTEGER, Operand } from './operand.js';
import type { TermRun } from './term-run.js';

const CELL_WORK = TERM_WORK + Math.max(ENTRY_WORK, MEMBER_WORK);

/** A printed year has at most this many digits. */
const YEAR_DIGITS = 6;

/** Prices and quantities rarely have more than 4 decimals. Under `below`, a double shows exactly whether it has. */
const SHORT_FRACTION = { digits: 4, scale: 1e4, below: 1e11 } as const;

/** A decimal of up to so many bytes is exact as a double. */
const SHORT_DECIMAL_BYTES = 6;

export class TapeSieve {
  private readonly sought: SoughtText;
  private readonly run: TermRun;
  private readonly isIn: (value: Operand) => boolean;
  /** Integers below this have too few digits to contain the sought text. */
  private readonly shortBelow: number;
  private readonly out = new Operand();

  /** `isIn` is the exact search in one value. */
  constructor(sought: SoughtText, run: TermRun, isIn: (value: Operand) => boolean) {
    this.sought = sought;
    this.run = run;
    this.isIn = isIn;
    this.shortBelow = sought.digitsMin === 0 ? 0 : 10 ** (sought.digitsMin - 1);
  }

  mayContain(cell: number): boolean {
    const { run, sought } = this;
    const { tape, texts } = run.taped;
    const { slots } = tape;
    const kind = slots.kinds[cell]!;
    if (!run.spend(CELL_WORK)) return true;
    if (kind < SLOT_INTEGER) return false;
    if (kind === SLOT_INTEGER) return this.mayBeInInteger(slots.numbers[cell]!);
    if (kind === SLOT_STRING) {
      const start = slots.starts[cell]!;
      const end = slots.ends[cell]!;
      return !run.spend(end - start) || sought.isIn(texts!.record.bytes, start, end);
    }
    if (kind === SLOT_ARRAY) return this.mayBeInEntries(cell + 1, cell);
    const meaning = kind > SLOT_TYPED ? meaningAt(texts!.walker, slots, cell) : undefined;
    if (kind === SLOT_OBJECT || meaning?.kind === 'message') {
      const shared = tape.sharedOf(cell);
      if (this.mayBeInEntries(tape.firstMember(cell), cell)) return true;
      return shared >= 0 && this.mayBeInEntries(shared + 1, shared);
    }
    const digits = this.longDigitsOf(cell, meaning);
    if (Number.isNaN(digits)) return this.isIn(run.taped.value(cell, this.out)) || run.workLeft < 0;
    return !run.spend(PRINT_WORK + CELL_WORK * SHORT_DECIMAL_BYTES) || this.mayBeInInteger(digits);
  }

  private mayBeInEntries(first: number, container: number): boolean {
    const { run, sought } = this;
    const { tape, texts } = run.taped;
    const { past } = tape;
    const { kinds, starts, ends } = tape.slots;
    const { bytes } = texts!.record;
    let work = 0;
    for (let cell = first, end = past[container]!; cell < end; cell = past[cell]!) {
      // PERF: most cells are strings, and a call for each would cost more than their search.
      if (kinds[cell] === SLOT_STRING) {
        work += CELL_WORK + ends[cell]! - starts[cell]!;
        if (work > run.workLeft || sought.isIn(bytes, starts[cell], ends[cell])) return true;
      } else if (this.mayContain(cell)) return true;
    }
    return !run.spend(work);
  }

  private mayBeInInteger(integer: number): boolean {
    if (Math.abs(integer) < this.shortBelow) return false;
    const { out } = this;
    const wanted = this.sought.integer;
    if (wanted > 0 && Number.isSafeInteger(integer)) {
      const past = 10 * this.shortBelow;
      for (let rest = Math.abs(integer); rest >= wanted; rest = Math.floor(rest / 10))
        if (rest - Math.floor(rest / past) * past === wanted) return true;
      return false;
    }
    out.kind = INTEGER;
    out.number = integer;
    out.rest = 0;
    return this.isIn(out) || this.run.workLeft < 0;
  }

  /** Returns an integer that contains every run of the value's printed digits long enough to match. NaN if unknown. */
  private longDigitsOf(cell: number, meaning: Meaning | undefined): number {
    const { slots, past } = this.run.taped.tape;
    const { digitsMin } = this.sought;
    const kind = slots.kinds[cell]!;
    const number = slots.numbers[cell]!;
    if (kind === SLOT_DOUBLE) {
      const { digits, scale, below } = SHORT_FRACTION;
      const isShort = digitsMin > digits && Math.abs(number) < below && Math.round(number * scale) / scale === number;
      return isShort ? Math.trunc(number) : NaN;
    }
    if (meaning === undefined || meaning.scale < 0 || meaning.scale >= digitsMin) return NaN;
    if (meaning.kind === 'time') return kind === SLOT_TYPED + SLOT_INTEGER && digitsMin > YEAR_DIGITS ? number : NaN;
    if (meaning.kind !== 'decimal' || past[cell]! - cell - 1 > SHORT_DECIMAL_BYTES) return NaN;
    let units = past[cell]! > cell + 1 && slots.numbers[cell + 1]! >= 0x80 ? -1 : 0;
    for (let at = cell + 1; at < past[cell]!; at++) units = units * 256 + slots.numbers[at]!;
    return units;
  }
}
