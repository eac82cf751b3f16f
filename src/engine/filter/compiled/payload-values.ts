/**
 * Caches the values extracted from the current payload, for all filters that decode it the same way. A walker is a
 * parser that validates a payload and extracts the wanted paths into slots. A walk is one run of a walker.
 */
import type { PackedParts } from '../../codec/schema-source.js';
import type { PayloadWalker, RowJudge, SchemaWalker } from '../../codec/walker.js';
import { needsSchema, takesSchemas } from '../../../core/codecs.js';
import { SLOT_ARRAY, SLOT_MISSING, SLOT_OBJECT, SLOT_PLAIN, type Slots } from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { NO_REASON, type Reason } from '../../../core/record/verdict.js';
import { celRulesOf, type LoweredFilter, readsTyped } from '../ir.js';
import { type ProgramRecord, type SlotSource, Texts } from './record.js';

/** Filters with the same key have the same `PayloadValues`, so they can share what is on the tape. */
export function valuesKey(filter: LoweredFilter): string {
  const { codec, payloadBytesMax, depthMax, readerSchema, findsSchemas, entryLists } = filter;
  if (needsSchema(codec))
    return JSON.stringify([
      codec,
      payloadBytesMax,
      depthMax,
      readerSchema,
      findsSchemas,
      entryLists,
      celRulesOf(filter),
    ]);
  return walkersKey(filter);
}

/** Filters with the same key have the same paths, and the same walkers for payloads without a schema. */
export function walkersKey(filter: LoweredFilter): string {
  return isTypedWithoutSchema(filter) ? `typed ${filter.codec} ${celRulesOf(filter)}` : plainCodecOf(filter);
}

/** `auto` reads a payload without a schema as JSON. */
export function plainCodecOf({ codec }: LoweredFilter): Exclude<LoweredFilter['codec'], 'auto'> {
  return codec === 'auto' ? 'json' : codec;
}

export function isTypedWithoutSchema(filter: LoweredFilter): boolean {
  return readsTyped(filter) && !takesSchemas(filter.codec);
}

const NO_SCHEMA = -1;

/** A walker and one of its schemas, with the record that it walked last, the range of bytes, and the result. */
export interface Walk {
  readonly walker: PayloadWalker;
  /** The index of the schema if the walker is a `SchemaWalker`, 0 for a codec that a header names, or else NO_SCHEMA. */
  readonly schema: number;
  serial: number;
  start: number;
  end: number;
  reason: Reason;
}

export function walkBy(walker: PayloadWalker, schema: number = NO_SCHEMA): Walk {
  return { walker, schema, serial: 0, start: 0, end: 0, reason: NO_REASON };
}

/**
 * The values of the payload in one codec, whichever of the codec's walkers found them.
 *
 * The walkers may share the WebAssembly kernel's memory, so any walk can overwrite the results of the one before. And
 * two filters may read one payload with different schemas. Therefore only the last walk's values are valid, and a new
 * walk makes every source load again. Walkers without schemas differ only in their limits, so they share results.
 *
 * Invariant: `slots`, `texts` and `writeTape` work for a source that is ready.
 */
export class PayloadValues {
  readonly slots: Slots;
  readonly texts: Texts;
  /** Evaluates filters on a whole batch in the kernel. It belongs to the walker that reads every payload first. */
  readonly rowJudge: RowJudge | undefined;
  /** The sources through which filters read these values. */
  readonly sources: SlotSource[] = [];
  private readonly record: ProgramRecord;
  private readonly tape: ValueTape;
  private readonly plain: PayloadWalker | undefined;
  /** The walk that holds the values, and the serial number of their record. */
  private currentWalk: Walk | null = null;
  private serial = 0;

  /** Leaves read `slots`. `plain` is the schemaless walker, such as JSON's, if the codec has one. */
  constructor(record: ProgramRecord, tape: ValueTape, slots: Slots, plain?: PayloadWalker) {
    this.slots = slots;
    this.texts = new Texts(record, plain ?? record.headerTexts.walker);
    this.rowJudge = plain?.rowJudge;
    this.record = record;
    this.tape = tape;
    this.plain = plain;
  }

  /** True if the values are those of the whole payload, read without a schema. */
  get isPlain(): boolean {
    return this.holdsPlain(this.record.payloadStart);
  }

  /** Where the values begin in the record's bytes, or −1 if a schema read them. The last read must have succeeded. */
  get plainStart(): number {
    return this.currentWalk!.schema === NO_SCHEMA ? this.currentWalk!.start : -1;
  }

  /** The parts that couldn't be unpacked, such as a Protobuf `Any`. The last read must have succeeded. */
  get packed(): PackedParts | undefined {
    return this.currentWalk!.walker.packed;
  }

  /** As in `PayloadWalker`. The last read must have succeeded. */
  get isRepaired(): boolean {
    return this.currentWalk!.walker.isRepaired === true;
  }

  /** As in `PayloadWalker`. The last read must have succeeded. */
  get lacksUnknownFields(): boolean {
    return this.currentWalk!.walker.lacksUnknownFields === true;
  }

  /** Returns the result of `walk` on these bytes of the current record. It walks only if it has to. */
  read(walk: Walk, start: number, end: number): Reason {
    const { record } = this;
    if (walk.serial === record.serial && walk.start === start && walk.end === end) {
      if (walk.reason !== NO_REASON) return walk.reason;
      const isHeld = walk.schema === NO_SCHEMA ? this.holdsPlain(start) : walk === this.currentWalk;
      if (isHeld && this.serial === record.serial) return NO_REASON;
    }
    if (this.serial === record.serial) this.forget();
    walk.serial = record.serial;
    walk.start = start;
    walk.end = end;
    return (walk.reason = this.fill(walk));
  }

  /** Appends the value in `slot` to a tape. Appends nothing if it is missing. */
  writeTape(slot: number, tape: ValueTape = this.tape): void {
    const { slots } = this;
    const index = slots.base + slot;
    const kind = slots.kinds[index]! & SLOT_PLAIN;
    if (kind === SLOT_ARRAY || kind === SLOT_OBJECT) this.currentWalk!.walker.writeTape(tape, this.record.bytes, slot);
    else if (slots.kinds[index] !== SLOT_MISSING) tape.addScalar(slots, index);
  }

  private holdsPlain(start: number): boolean {
    const { currentWalk } = this;
    return this.serial === this.record.serial && currentWalk!.schema === NO_SCHEMA && currentWalk!.start === start;
  }

  private forget(): void {
    this.serial = 0;
    for (const source of this.sources) source.isReady = false;
    this.tape.clear();
  }

  private fill(walk: Walk): Reason {
    const { walker, schema } = walk;
    const { record, slots } = this;
    if (schema !== NO_SCHEMA) (walker as Partial<SchemaWalker>).chooseSchema?.(schema);
    const reason = walker.walk(record.bytes, walk.start, walk.end);
    if (reason !== NO_REASON) return reason;
    if (schema !== NO_SCHEMA && walker.packed !== undefined) record.requireGuards();
    this.serial = record.serial;
    if (walk !== this.currentWalk) {
      this.currentWalk = walk;
      this.texts.walker = walker;
    }
    if (walker.slots !== slots) {
      if (schema !== NO_SCHEMA) this.plain?.lendSlots?.();
      slots.takeRow(walker.slots);
    }
    return NO_REASON;
  }
}
