/**
 * Reads the payload of the current record once, however many filters need it.
 *
 * There is a class for each case: codecs without schemas, filters that allow deeper or only smaller payloads, and
 * codecs whose records name a writer schema. docs/contract/laser-filter.md §4 gives the order of the checks.
 *
 * Nothing is allocated per record. Slots are never used after a failed read.
 */
import type { PayloadWalker, SchemaWalker } from '../../codec/walker.js';
import {
  MISSING_SCHEMA,
  NO_REASON,
  type Reason,
  SCHEMA_MISMATCH,
  SCHEMA_NOT_ALLOWED,
  TOO_DEEP,
  TOO_LARGE,
} from '../../core/verdict.js';
import type { ProgramRecord } from './record.js';

/** The payload as one group of filters reads it. */
export interface PayloadReading {
  /** Its slots contain the values after `read` returns NO_REASON, unless `walker.isBarren` is true. */
  readonly walker: PayloadWalker;
  /** Reads the payload. Returns why it can't be used, or NO_REASON. */
  read(): Reason;
}

/** Reads payloads of a codec without schemas. All filters of that codec share it. */
export class PlainWalk implements PayloadReading {
  readonly walker: PayloadWalker;
  private readonly record: ProgramRecord;
  /** The serial number of the last record walked, and the result. */
  private serial = 0;
  private reason: Reason = NO_REASON;

  constructor(record: ProgramRecord, walker: PayloadWalker) {
    this.record = record;
    this.walker = walker;
  }

  read(): Reason {
    const { record } = this;
    if (this.serial !== record.serial) {
      this.serial = record.serial;
      this.reason = this.walker.walk(record.bytes, record.payloadStart, record.payloadEnd);
    }
    return this.reason;
  }
}

/**
 * For filters that allow deeper nesting. If a payload is too deep for the shared walker, a second walker reads it and
 * the values are copied into the shared slots.
 */
export class DeeperWalk implements PayloadReading {
  readonly walker: PayloadWalker;
  private readonly shared: PlainWalk;
  private readonly deeper: PlainWalk;

  constructor(record: ProgramRecord, shared: PlainWalk, deeper: PayloadWalker) {
    this.walker = shared.walker;
    this.shared = shared;
    this.deeper = new PlainWalk(record, deeper);
  }

  read(): Reason {
    const reason = this.shared.read();
    if (reason !== TOO_DEEP) return reason;
    const found = this.deeper.read();
    // Overwriting the shared slots is safe: the other filters see TOO_DEEP and never read them.
    if (found === NO_REASON) this.walker.slots.takeRow(this.deeper.walker.slots);
    return found;
  }
}

/** Wraps a reading with a smaller limit on the payload size. */
export class SmallerReading implements PayloadReading {
  readonly walker: PayloadWalker;
  private readonly record: ProgramRecord;
  private readonly reading: PayloadReading;
  private readonly maxPayloadBytes: number;

  constructor(record: ProgramRecord, reading: PayloadReading, maxPayloadBytes: number) {
    this.walker = reading.walker;
    this.record = record;
    this.reading = reading;
    this.maxPayloadBytes = maxPayloadBytes;
  }

  read(): Reason {
    const { payloadStart, payloadEnd } = this.record;
    return payloadEnd - payloadStart > this.maxPayloadBytes ? TOO_LARGE : this.reading.read();
  }
}

/** A walker that several sources read from, each under the schema ids that its filters allow. */
export class SchemaWalk {
  readonly walker: SchemaWalker;
  private readonly record: ProgramRecord;
  private readonly maxPayloadBytes: number;
  /** Maps a schema id to its index among the walker's schemas, or to −1 if it belongs to another codec. */
  private readonly places: ReadonlyMap<number, number>;
  /** The serial number of the last record walked, and the result. */
  private serial = 0;
  private reason: Reason = NO_REASON;

  constructor(
    record: ProgramRecord,
    walker: SchemaWalker,
    maxPayloadBytes: number,
    places: ReadonlyMap<number, number>,
  ) {
    this.record = record;
    this.walker = walker;
    this.maxPayloadBytes = maxPayloadBytes;
    this.places = places;
  }

  /** Checks the size and the schema id, then walks the payload once. Returns why it can't be used, or NO_REASON. */
  walkAllowed(ids: ReadonlySet<number>): Reason {
    const { record, walker } = this;
    if (record.payloadEnd - record.payloadStart > this.maxPayloadBytes) return TOO_LARGE;
    const id = record.schemaId;
    if (id < 0) return MISSING_SCHEMA;
    if (!ids.has(id)) return SCHEMA_NOT_ALLOWED;
    const place = this.places.get(id)!;
    if (place < 0) return SCHEMA_MISMATCH;
    if (this.serial !== record.serial) {
      this.serial = record.serial;
      walker.chooseSchema(place);
      this.reason = walker.walk(record.bytes, record.payloadStart, record.payloadEnd);
    }
    return this.reason;
  }
}

/** A schema walk under the ids that one group of filters allows. */
export class SchemaReading implements PayloadReading {
  readonly walker: PayloadWalker;
  private readonly walk: SchemaWalk;
  private readonly ids: ReadonlySet<number>;

  constructor(walk: SchemaWalk, ids: ReadonlySet<number>) {
    this.walker = walk.walker;
    this.walk = walk;
    this.ids = ids;
  }

  read(): Reason {
    return this.walk.walkAllowed(this.ids);
  }
}
