/**
 * Counts the matches of one slice by their rows, for the `Output` of a scan that has `countBy`.
 *
 * A match that it can't make a row of, such as one that doesn't decode, leaves as a record. The caller then says what is
 * wrong with it, or reads its row with what only the caller has.
 *
 * Invariant: counts are exact. A run that is full ends, and only the caller ever forgets a row.
 */
import { PAYLOAD_BYTES_MAX } from '../../core/limits/limits.js';
import type { FrameFormat } from '../../segment/formats.js';
import type { Frame } from '../../segment/frame.js';
import type { SchemaCache } from '../compile/schema-cache.js';
import type { SliceControl } from '../control.js';
import { type RecordDecoder, type Undecoded, undecodedOf } from '../describe/record-decoder.js';
import type { Counted, MatchCounter } from '../output.js';
import type { RowSpec } from '../plan/spec.js';
import type { CountedRun, FieldMisses } from '../pages/plain-page.js';
import { ROW_BYTES, RUN_BYTES_MAX } from './limits.js';
import { keptText, rowText } from './row-text.js';
import { needsKey, needsPayload, noMisses, readRow, type RowRecord, UNREAD } from './row.js';
import type { CountedRow, SlotRows } from './slot-rows.js';

export interface CounterParts {
  readonly spec: RowSpec;
  readonly slots: SlotRows | undefined;
  /** Most slices decode no record, and don't call it. */
  readonly makeDecoder: () => RecordDecoder;
  readonly schemaCache: SchemaCache;
  readonly format: FrameFormat;
  readonly partition: number;
  readonly control: Pick<SliceControl, 'checkSoon'>;
}

const CARRIAGE_RETURN = 0x0d;

export class Counter implements MatchCounter {
  private readonly parts: CounterParts;
  private decoder: RecordDecoder | undefined;
  /** The rows of the open run. Those that slots didn't give are also in `byText`. */
  private rows: CountedRow[] = [];
  private readonly byText = new Map<string, CountedRow>();
  private bytes = 0;
  private misses: FieldMisses[];
  private readonly range = { from: 0, to: 0, lowestUs: Infinity, highestUs: -Infinity, matched: 0 };

  constructor(parts: CounterParts) {
    this.parts = parts;
    this.misses = noMisses(parts.spec);
  }

  get isFull(): boolean {
    return this.bytes >= RUN_BYTES_MAX;
  }

  take(bytes: Uint8Array, frame: Frame, isAsStored: boolean): Counted {
    // It may be too large to read, and the page knows how to say so.
    if (frame.frameEnd - frame.frameStart > PAYLOAD_BYTES_MAX) return 'declined';
    const { slots } = this.parts;
    const row = isAsStored && slots !== undefined ? slots.current() : null;
    return row?.text === undefined ? this.takeDecoded(bytes, frame, row) : this.add(row, frame);
  }

  /** Returns the open run, or undefined if it has no match. Every slice must call it last, even one that fails. */
  endRun(): CountedRun | undefined {
    const { rows, range, misses } = this;
    if (range.matched === 0) return undefined;
    const counts = new Float64Array(rows.map(({ count }) => count));
    const run = { ...range, rows: rows.map(({ text }) => text).join('\n'), counts, misses };
    for (const row of rows) row.count = 0;
    this.rows = [];
    this.byText.clear();
    this.bytes = 0;
    this.misses = noMisses(this.parts.spec);
    Object.assign(range, { lowestUs: Infinity, highestUs: -Infinity, matched: 0 });
    return run;
  }

  private add(row: CountedRow, frame: Frame): Counted {
    const { range } = this;
    if (row.count === 0) {
      this.rows.push(row);
      this.bytes += row.text!.length + ROW_BYTES;
    }
    row.count += 1;
    if (range.matched === 0) range.from = frame.offset;
    range.to = frame.offset + 1;
    range.matched += 1;
    const timeUs = frame.timestampHigh * 2 ** 32 + frame.timestampLow;
    if (timeUs < range.lowestUs) range.lowestUs = timeUs;
    if (timeUs > range.highestUs) range.highestUs = timeUs;
    return 'counted';
  }

  /** `ofSlots` is the record's row, if slots have found it and it has no text yet. */
  private takeDecoded(bytes: Uint8Array, frame: Frame, ofSlots: CountedRow | null): Counted {
    const { spec, schemaCache, control } = this.parts;
    const decoder = (this.decoder ??= this.parts.makeDecoder());
    const found = this.recordOf(bytes, frame);
    // In a flood of unknown schemas, a key or a name would stay undecoded without a sign.
    if (found === undefined || schemaCache.isFlooded) return 'declined';
    // A small payload may unpack to a large one.
    control.checkSoon();
    schemaCache.takeWanted();
    const key = spec.fields.some(needsKey) ? decoder.readableKey(found, spec.padsTimes)?.json : undefined;
    // Binary keys can look like prefixes. Their misses must not use up the requests that payloads need.
    if (schemaCache.takeWanted().length > 0) return 'declined';
    const { json, names } = spec.fields.some(needsPayload) ? decoder.readable(found, spec.padsTimes) : UNREAD;
    // Only the search of a log goes on if the registry is down.
    if (schemaCache.hasWanted) return 'record' in found ? 'pending' : 'declined';
    if (json === undefined) return 'declined';
    const text = rowText(readRow(spec, found, { payload: json, names, key }, this.misses));
    if (ofSlots !== null) ofSlots.text = keptText(text);
    return this.add(ofSlots ?? this.byText.get(text) ?? this.newRow(keptText(text)), frame);
  }

  private newRow(text: string): CountedRow {
    const row = { text, count: 0 };
    this.byText.set(text, row);
    return row;
  }

  /** Returns undefined for a line that ends in two carriage returns. The decoder would take off the second one too. */
  private recordOf(bytes: Uint8Array, frame: Frame): (Undecoded & RowRecord) | undefined {
    const { format, partition } = this.parts;
    const { offset } = frame;
    if (format === 'ndjson') {
      const payload = Buffer.from(bytes.subarray(frame.payloadStart, frame.payloadEnd));
      return payload.at(-1) === CARRIAGE_RETURN ? undefined : { payload, line: offset, offset };
    }
    const copy = Buffer.from(bytes.subarray(frame.frameStart, frame.frameEnd));
    const { payload, record } = undecodedOf({ offset, format, hasPayload: true, frame: copy });
    return { payload, record, partition };
  }
}
