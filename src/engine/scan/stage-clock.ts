/**
 * Times the stages of a slice for the `stage_seconds` metric, without a cost per record.
 *
 * Long reads and page encodings are rare, so each is timed. Decoding a record, or reading one alone, takes about a
 * microsecond, and reading the clock twice would add a tenth to that. So one in sixteen is timed and counted sixteen times.
 */
import type { PayloadWalker, Presence, RowJudge, SchemaWalker } from '../codec/walker.js';
import type { Clock } from '../../core/clock.js';
import type { Slots } from '../../core/record/slots.js';
import type { ValueTape } from '../../core/record/value-tape.js';
import type { Reason } from '../../core/record/verdict.js';
import type { SegmentSource } from '../source/segment-source.js';

const SAMPLE_EVERY = 16;
const SHORT_READ_BYTES = 16 * 1024;

export class StageClock {
  /** Milliseconds so far, from samples. */
  decodeMs = 0;
  readMs = 0;
  private readonly clock: Clock;
  private walks = 0;
  private shortReads = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Forgets what was counted. */
  reset(): void {
    this.decodeMs = 0;
    this.readMs = 0;
  }

  /** Wraps a payload decoder (a walker) so that a sample of its calls is timed. */
  timed(walker: PayloadWalker): PayloadWalker {
    return new TimedWalker(walker, this);
  }

  /** Like `timed`, for a walker that uses schemas. */
  timedBySchema(walker: SchemaWalker): SchemaWalker {
    return new TimedSchemaWalker(walker, this);
  }

  /** Wraps a source so that its reads are timed. */
  timedSource(source: SegmentSource): SegmentSource {
    return source.resident === null ? new TimedSource(source, this) : source;
  }

  walk(walker: PayloadWalker, bytes: Uint8Array, start: number, end: number): Reason {
    this.walks += 1;
    if (this.walks % SAMPLE_EVERY !== 0) return walker.walk(bytes, start, end);
    const startedAtMs = this.clock.nowMs();
    const reason = walker.walk(bytes, start, end);
    this.decodeMs += (this.clock.nowMs() - startedAtMs) * SAMPLE_EVERY;
    return reason;
  }

  read(source: SegmentSource, position: number, into: Uint8Array, at: number, length: number): number {
    const isShort = length < SHORT_READ_BYTES;
    if (isShort && ++this.shortReads % SAMPLE_EVERY !== 0) return source.read(position, into, at, length);
    const startedAtMs = this.clock.nowMs();
    const count = source.read(position, into, at, length);
    this.readMs += (this.clock.nowMs() - startedAtMs) * (isShort ? SAMPLE_EVERY : 1);
    return count;
  }
}

/** `Required` makes the compiler ask for each member that is added to the interface. */
class TimedWalker implements Required<PayloadWalker> {
  readonly slots: Slots;
  readonly rowJudge: RowJudge | undefined;
  readonly validator: PayloadWalker['validator'];
  readonly meanings: NonNullable<PayloadWalker['meanings']>;
  private readonly walker: PayloadWalker;
  private readonly stages: StageClock;

  constructor(walker: PayloadWalker, stages: StageClock) {
    this.walker = walker;
    this.stages = stages;
    this.slots = walker.slots;
    this.meanings = walker.meanings ?? [];
    this.rowJudge = walker.rowJudge;
    this.validator = walker.validator;
  }

  get memberOrder(): PayloadWalker['memberOrder'] {
    return this.walker.memberOrder;
  }

  get packed(): PayloadWalker['packed'] {
    return this.walker.packed;
  }

  get isRepaired(): boolean {
    return this.walker.isRepaired === true;
  }

  get lacksUnknownFields(): boolean {
    return this.walker.lacksUnknownFields === true;
  }

  get unescaped(): Uint8Array {
    return this.walker.unescaped;
  }

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    return this.stages.walk(this.walker, bytes, start, end);
  }

  presenceOf(slot: number): Presence {
    return this.walker.presenceOf?.(slot) ?? 'set';
  }

  lendSlots(): void {
    this.walker.lendSlots?.();
  }

  unescape(bytes: Uint8Array, start: number, end: number): number {
    return this.walker.unescape(bytes, start, end);
  }

  writeTape(tape: ValueTape, bytes: Uint8Array, slot: number): void {
    this.walker.writeTape(tape, bytes, slot);
  }
}

class TimedSchemaWalker extends TimedWalker implements SchemaWalker {
  private readonly bySchema: SchemaWalker;

  constructor(walker: SchemaWalker, stages: StageClock) {
    super(walker, stages);
    this.bySchema = walker;
  }

  chooseSchema(index: number): void {
    this.bySchema.chooseSchema(index);
  }
}

class TimedSource implements SegmentSource {
  readonly length: number;
  readonly identity: string;
  readonly file: SegmentSource['file'];
  readonly resident = null;
  private readonly source: SegmentSource;
  private readonly stages: StageClock;

  constructor(source: SegmentSource, stages: StageClock) {
    this.source = source;
    this.stages = stages;
    this.length = source.length;
    this.identity = source.identity;
    this.file = source.file;
  }

  read(position: number, into: Uint8Array, at: number, length: number): number {
    return this.stages.read(this.source, position, into, at, length);
  }

  close(): void {
    this.source.close();
  }
}
