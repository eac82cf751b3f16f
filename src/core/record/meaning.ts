/**
 * A `Meaning` is a value's logical type from its schema (docs/contract/typed-values.md). The decoded value stays
 * *plain*: a decimal is still a list of bytes, and an enum is still a number. Only CEL filters apply the meaning.
 *
 * | kind | plain value | means |
 * |---|---|---|
 * | `decimal` | list of bytes | a two's complement integer, divided by 10^`scale` |
 * | `time`, `span` | integer | a time since 1970, or a duration, in 10^−`scale` seconds; in days if `scale` is 0 |
 * | `clock` | integer | a time of day: a duration since midnight, in 10^−`scale` seconds |
 * | `timeText` | text | the time that it spells, if any. `scale` is the most digits of its fraction, or 0 if unknown |
 * | `float` | double | the shortest decimal that gives this 32-bit float |
 * | `bytes` | list of bytes | CEL's bytes, which may hold a text |
 * | `uuid` | list of 16 bytes | the text of that UUID |
 * | `enum` | integer | each of `names`; there are none if the schema doesn't know the number |
 * | `Decimal`, `Timestamp`, `Duration` | an object with the fields of that Protobuf message | a decimal, a time, a duration |
 * | `wrapper` | a message with the fields `names` | the one field that is set, or null |
 * | `message` | any other message | itself, but its fields `names` are null if they are unset. See also `fields` |
 * | `key` | integer | the decimal text of a map's key |
 */
import { SLOT_FLOAT, SLOT_PLAIN, SLOT_STRING, SLOT_STRING_ESCAPED, SLOT_TYPED, type Slots } from './slots.js';

export const MEANING_KINDS = [
  'decimal',
  'time',
  'span',
  'enum',
  'Decimal',
  'Timestamp',
  'Duration',
  'wrapper',
  'message',
  'clock',
  'timeText',
  'float',
  'bytes',
  'uuid',
  'key',
] as const;

/** The kinds of integers and texts that mean a time, or a time of day. */
export const TIME_KINDS: readonly Meaning['kind'][] = ['time', 'clock', 'timeText'];

/** Bounds the work on one decimal. 64 bytes hold 153 digits, twice as many as the widest SQL decimals. */
export const DECIMAL_BYTES_MAX = 64;
export const DECIMAL_SCALE_MAX = 150;

/** The most seconds in a `Timestamp` or `Duration`. Protobuf allows 10,000 years, which is a third of this. */
export const MESSAGE_SECONDS_MAX = 1e12;

/** How CEL reads the fields of one Protobuf message type. */
export interface FieldRules {
  /** The fields without presence. Such a field counts as set unless it has its zero value. */
  readonly implicit: ReadonlySet<string>;
  /** Returns the decoded value that an unset field with presence reads as, or undefined if the field is missing. */
  defaultOf(name: string): unknown;
}

interface MeaningParts {
  readonly fields?: FieldRules | undefined;
  readonly scale?: number;
  readonly names?: readonly string[];
  readonly symbols?: ReadonlyMap<number, Meaning>;
  readonly searchesRawInteger?: boolean;
}

export class Meaning {
  readonly kind: (typeof MEANING_KINDS)[number];
  readonly scale: number;
  readonly names: readonly string[];
  /** For an enum as a whole: the meaning of each number that has a name. */
  readonly symbols: ReadonlyMap<number, Meaning> | undefined;
  /** True if `search` sees the plain integer as well as what it means. */
  readonly searchesRawInteger: boolean;
  readonly fields: FieldRules | undefined;
  #utf8: readonly Uint8Array[] | undefined;

  constructor(
    kind: Meaning['kind'],
    { scale = 0, names = [], symbols, searchesRawInteger = false, fields }: MeaningParts = {},
  ) {
    this.kind = kind;
    this.scale = scale;
    this.names = names;
    this.symbols = symbols;
    this.searchesRawInteger = searchesRawInteger;
    this.fields = fields;
  }

  /** For a list or an object: false if its meaning can't be compared with a number, a text, a boolean or null. */
  get isComparableToLiterals(): boolean {
    return this.kind !== 'message' && this.kind !== 'bytes';
  }

  /** The names in UTF-8. */
  get utf8(): readonly Uint8Array[] {
    return (this.#utf8 ??= this.names.map((name) => new TextEncoder().encode(name)));
  }
}

/** The meaning of the difference of two times, by their scale. */
export const SPANS: readonly Meaning[] = Array.from({ length: 10 }, (_, scale) => new Meaning('span', { scale }));

/** The meanings that all codecs share. */
export const BYTES_MEANING = new Meaning('bytes');
export const FLOAT_MEANING = new Meaning('float');
export const UUID_MEANING = new Meaning('uuid');
export const KEY_MEANING = new Meaning('key');

/** A decoder that puts values with meanings into slots (`slots.ts`). The slots hold indexes into `meanings`. */
export interface MeaningSource {
  readonly meanings?: readonly (Meaning | undefined)[];
}

/** Returns the meaning of the typed value in `slots[index]`, which must not be SLOT_UNSET. */
export function meaningAt({ meanings }: MeaningSource, slots: Slots, index: number): Meaning {
  if (slots.kinds[index] === SLOT_FLOAT) return FLOAT_MEANING;
  const meaning = meanings![meaningsColumn(slots, index)[index]!]!;
  return meaning.symbols?.get(slots.numbers[index]! | 0) ?? meaning;
}

/** Gives the plain value in `slots[index]` the meaning with this number. */
export function putMeaning(slots: Slots, index: number, meaning: number): void {
  slots.kinds[index]! += SLOT_TYPED;
  meaningsColumn(slots, index)[index] = meaning;
}

/** Returns the array that stores a slot's meaning index: `ends`, or `high` for a string, which needs its `ends`. */
function meaningsColumn({ kinds, ends, high }: Slots, index: number): Int32Array | Uint32Array {
  const kind = kinds[index]! & SLOT_PLAIN;
  return kind === SLOT_STRING || kind === SLOT_STRING_ESCAPED ? high : ends;
}

/** Assigns indexes to the meanings that one decoder puts into slots. The index 0 stands for none. */
export class MeaningTable {
  readonly meanings: (Meaning | undefined)[] = [undefined];
  private readonly numbers = new Map<Meaning | undefined, number>([[undefined, 0]]);

  numberOf(meaning: Meaning | undefined): number {
    if (!this.numbers.has(meaning)) this.numbers.set(meaning, this.meanings.push(meaning) - 1);
    return this.numbers.get(meaning)!;
  }
}
