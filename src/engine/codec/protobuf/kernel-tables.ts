/**
 * Writes the message types of one schema into the lookup tables of the WebAssembly kernel (the "image"), as the structs
 * `ImageMessage`, `ImageField` and `Defaults` of `workers/kernel/protobuf/protobuf-image.ts`. A message's table has a
 * row for each field number, with a code for each wire type that tells the kernel how to parse the value.
 *
 * Types may refer to each other in long chains and in cycles. So a table is reserved when it is first named, and filled
 * by `finish`, without recursion.
 */
import type { MeaningTable } from '../../../core/record/meaning.js';
import type { NameTable } from '../name-table.js';
import type { CelRules } from '../walker.js';
import type { ImageWords } from './image-words.js';
import { FIELD_SHIFT, IS_REQUIRED, IS_WANTED, OP_PACKED, SHAPES, TYPES, WIRE_BYTES } from './kernel-codes.js';
import { meaningOfField } from './meanings.js';
import type { ProtobufField, ProtobufMessage } from './message.js';

const MESSAGE_WORDS = 8;
const DEFAULTS_WORDS = 5;
const ROW_WORDS = 8;

/** Field numbers below this have one-byte tags, and always a row. */
const SHORT_NUMBERS = 16;
/** How many more numbers may have a row without being declared: a fixed allowance, plus some for each field. */
const DENSE_NUMBERS = 16;
const DENSE_NUMBERS_PER_FIELD = 4;

/** Each required field gets a bit. A message with too many needs NEVER_COMPLETE, which no set of bits equals. */
const REQUIRED_BITS = 31;
const NEVER_COMPLETE = -1;

/** The members of an `ImageField`, except for its table. */
export interface FieldRecord {
  readonly requiredBit: number;
  readonly op: number;
  readonly type: number;
  readonly shape: number;
  /** The low and the high word of a number's default, or the range of a string's default in the table of names. */
  readonly defaultWords: readonly [number, number];
  readonly nameStart: number;
  readonly nameEnd: number;
  readonly groupAt: number;
  readonly meaning: number;
}

/** Replaces a field's shared `ImageField` in one table. If `isWanted`, a filter reads it, and it is an `ImagePathNode`. */
export interface FieldOverride {
  readonly address: number;
  readonly isWanted: boolean;
}

/** What all tables of a message type share. */
interface SharedParts {
  /** The first words of a `Message`. */
  readonly head: readonly number[];
  readonly rowCount: number;
  readonly fields: ReadonlyMap<ProtobufField, { record: FieldRecord; address: number; row: number }>;
}

export function fieldWords(table: number, record: FieldRecord): number[] {
  const { requiredBit, op, type, shape, defaultWords, nameStart, nameEnd, groupAt, meaning } = record;
  return [table, requiredBit, op, type, shape, ...defaultWords, nameStart, nameEnd, groupAt, meaning];
}

export class MessageTables {
  /** The most fields that one message has. */
  widest = 0;
  /** Null unless values are typed. */
  readonly meanings: MeaningTable | null;
  readonly rules: CelRules | undefined;
  readonly names: NameTable;
  private readonly image: ImageWords;
  private readonly spend: (words: number) => void;
  private readonly shared = new Map<ProtobufMessage, SharedParts>();
  private readonly plainTables = new Map<ProtobufMessage, number>();
  private readonly unfilled: (() => void)[] = [];

  /** `spend` is called with the size of each table's codes before they are reserved, and may throw to limit it. */
  constructor(
    image: ImageWords,
    names: NameTable,
    meanings: MeaningTable | null,
    rules: CelRules | undefined,
    spend: (words: number) => void,
  ) {
    this.meanings = meanings;
    this.rules = rules;
    this.image = image;
    this.names = names;
    this.spend = spend;
  }

  recordOf(message: ProtobufMessage, field: ProtobufField): FieldRecord {
    return this.partsOf(message).fields.get(field)!.record;
  }

  /** Returns the shared table for messages of this type in which no filter reads a field, or 0 for null. */
  plain(message: ProtobufMessage | null): number {
    if (message === null) return 0;
    return this.plainTables.getOrInsertComputed(message, () => this.add(message, new Map()));
  }

  /** Returns the address of a new table, in which the fields in `own` are overridden. */
  add(message: ProtobufMessage, own: ReadonlyMap<ProtobufField, FieldOverride>): number {
    const { rowCount } = this.partsOf(message);
    this.spend(rowCount * ROW_WORDS);
    const table = this.image.reserve(MESSAGE_WORDS + rowCount * ROW_WORDS);
    this.unfilled.push(() => this.fill(table, message, own));
    return table;
  }

  finish(): void {
    while (this.unfilled.length > 0) this.unfilled.pop()!();
  }

  private fill(table: number, message: ProtobufMessage, own: ReadonlyMap<ProtobufField, FieldOverride>): void {
    const { image } = this;
    const { head, fields } = this.partsOf(message);
    const addressOf = (field: ProtobufField): number => (own.get(field) ?? fields.get(field)!).address;
    const entry = message.isMapEntry ? [1, 2].map((number) => addressOf(message.byNumber.get(number)!)) : [];
    image.put(table, [...head, ...entry]);
    for (const [field, { record, address, row }] of fields) {
      if (!own.has(field)) image.put(address, [this.plain(field.message)]);
      const { wireType, op } = TYPES[field.type];
      const flags = (own.get(field)?.isWanted ? IS_WANTED : 0) | (record.requiredBit === 0 ? 0 : IS_REQUIRED);
      const code = ((addressOf(field) - image.at) << FIELD_SHIFT) | flags;
      const codes = table + (MESSAGE_WORDS + row * ROW_WORDS) * 4;
      image.put(codes + wireType * 4, [code | op]);
      if (field.shape === 'repeated' && wireType !== WIRE_BYTES) image.put(codes + WIRE_BYTES * 4, [code | OP_PACKED]);
    }
  }

  private partsOf(message: ProtobufMessage): SharedParts {
    return this.shared.getOrInsertComputed(message, () => this.addParts(message));
  }

  private addParts(message: ProtobufMessage): SharedParts {
    const { image } = this;
    const sorted = message.fields.toSorted((a, b) => a.number - b.number);
    const dense = denseCount(sorted);
    const sparse: number[] = [];
    // The names are in their declared order, as `memberOrder` promises.
    const names = this.names.addAll(message.fields.map(({ name }) => name));
    const declared = new Map(message.fields.map((field, index) => [field, index]));
    const groups = image.reserve(message.oneofCount + sorted.length);
    let required = 0;
    const fields = new Map(
      sorted.map((field, index) => {
        const record: FieldRecord = {
          requiredBit: isRequired(message, field) ? 1 << (required++ % REQUIRED_BITS) : 0,
          op: TYPES[field.type].op,
          type: TYPES[field.type].type,
          shape: SHAPES[field.shape],
          defaultWords: [field.firstNumber, field.firstNumber >> 31],
          nameStart: names[declared.get(field)!]!,
          nameEnd: names[declared.get(field)! + 1]!,
          groupAt: groups + (field.oneof >= 0 ? field.oneof : message.oneofCount + index) * 4,
          meaning: this.meanings?.numberOf(meaningOfField(field, this.rules)) ?? 0,
        };
        const row = field.number < dense ? field.number : dense + sparse.push(field.number) - 1;
        return [field, { record, address: image.add(fieldWords(0, record)), row }];
      }),
    );
    const implicit = sorted.filter(({ presence }) => presence === 'implicit');
    const list = image.add(implicit.map((field) => fields.get(field)!.address));
    const defaults = image.add([list, list + implicit.length * 4], DEFAULTS_WORDS);
    // A member of a oneof can be replaced after its bit was set.
    const hasRequiredInOneof = sorted.some(({ presence, oneof }) => presence === 'required' && oneof >= 0);
    const bits = required <= REQUIRED_BITS && !hasRequiredInOneof ? 2 ** required - 1 : NEVER_COMPLETE;
    const head = [bits, required, dense, sparse.length, image.add(sparse), defaults];
    this.widest = Math.max(this.widest, sorted.length);
    return { head, rowCount: dense + sparse.length, fields };
  }
}

/** Returns how many field numbers, from 0 up, are found without a search. */
function denseCount(sorted: readonly ProtobufField[]): number {
  const last = sorted
    .filter(({ number }) => number >= SHORT_NUMBERS)
    .findLast(({ number }, index) => number < SHORT_NUMBERS + DENSE_NUMBERS + index * DENSE_NUMBERS_PER_FIELD);
  return last === undefined ? SHORT_NUMBERS : last.number + 1;
}

/** True for a required field, and for a map value whose type has required fields, since its default would lack them. */
function isRequired(message: ProtobufMessage, field: ProtobufField): boolean {
  if (!message.isMapEntry) return field.presence === 'required';
  return field.message?.fields.some(({ presence }) => presence === 'required') ?? false;
}
