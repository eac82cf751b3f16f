/**
 * Counts the matches of one slice for a scan with `countBy`, like SQL's GROUP BY. A *row* is one combination of the
 * grouped fields' values. A *run* holds the counts for a range of offsets, and is sent to the main thread as a unit.
 *
 * A match whose row can't be computed, such as one that doesn't decode, is delivered as a record. The caller then
 * reports what is wrong with it, or computes its row with schemas that only the caller can fetch.
 *
 * Invariant: counts are exact. A full run is closed, and only the caller ever discards a row.
 */
import { ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import type { FrameFormat } from '../../segment/formats.js';
import type { Frame } from '../../segment/frame.js';
import type { SchemaCache } from '../compile/schema-cache.js';
import type { SliceControl } from '../control.js';
import { type RecordDecoder, splitDeliveredRecord } from '../describe/record-decoder.js';
import type { Counted, MatchCounter } from '../output.js';
import type { RowField, RowSpec } from '../plan/spec.js';
import type { CountedRun } from '../pages/plain-page.js';
import { OpenRun } from './open-run.js';
import { copyText, rowOfText, rowText } from './row-text.js';
import {
  allFields,
  intervalOf,
  needsKey,
  needsPayload,
  RecordRows,
  type RowRecord,
  UNREAD,
  withInterval,
} from './row.js';
import type { CountedRow, SlotRows } from './slot-rows.js';

export interface CounterParts {
  readonly spec: RowSpec;
  readonly slots: SlotRows | undefined;
  /** Lazy, because most slices decode no record. */
  readonly makeDecoder: () => RecordDecoder;
  readonly schemaCache: SchemaCache;
  readonly format: FrameFormat;
  /** Undefined for a file. */
  readonly topic: string | undefined;
  readonly partition: number;
  readonly control: Pick<SliceControl, 'checkSoon'>;
  /** Has the time of each match, if records have their times in a field. */
  readonly lines?: { readonly timeUs: number } | undefined;
}

const CARRIAGE_RETURN = 0x0d;

export class Counter implements MatchCounter {
  private readonly parts: CounterParts;
  private decoder: RecordDecoder | undefined;
  private readonly fields: readonly RowField[];
  /** The row of every record, if the fields are the same in the whole partition. */
  private readonly onlyRow: CountedRow | null;
  private run: OpenRun;
  /** The last match's time interval, and a cache from each row to the same row with that interval in front. */
  private intervalMs = NaN;
  private readonly inInterval = new Map<CountedRow, CountedRow>();
  private readonly range = { from: 0, to: 0, lowestUs: Infinity, highestUs: -Infinity, matched: 0 };

  constructor(parts: CounterParts) {
    this.parts = parts;
    this.fields = allFields(parts.spec);
    const { fields, each = [] } = parts.spec;
    this.onlyRow = each.length === 0 && fields.every(isOfPartition) ? { text: undefined, count: 0 } : null;
    this.run = new OpenRun(parts.spec);
  }

  get isFull(): boolean {
    return this.run.isFull;
  }

  take(bytes: Uint8Array, frame: Frame, isAsStored: boolean): Counted {
    // The record may be too large to decode. Deliver it instead; the page reports that case.
    if (frame.frameEnd - frame.frameStart > ORDINARY_PAYLOAD_BYTES) return 'declined';
    const { slots } = this.parts;
    const row = isAsStored && slots !== undefined ? slots.current() : this.onlyRow;
    return row?.text === undefined ? this.takeDecoded(bytes, frame, row) : this.add(row, frame);
  }

  /** Returns the open run, or undefined if it has no match. Every slice must call it last, even one that fails. */
  endRun(): CountedRun | undefined {
    const { range } = this;
    if (range.matched === 0) return undefined;
    const run = { ...range, ...this.run.end() };
    this.run = new OpenRun(this.parts.spec);
    this.inInterval.clear();
    Object.assign(range, { lowestUs: Infinity, highestUs: -Infinity, matched: 0 });
    return run;
  }

  private add(row: CountedRow, frame: Frame): Counted {
    this.run.combined.add(this.parts.spec.everyMs === undefined ? row : this.timed(row, frame));
    return this.noteMatch(frame);
  }

  private timed(row: CountedRow, frame: Frame): CountedRow {
    const { spec } = this.parts;
    const { inInterval } = this;
    const timeUs = this.timeUsOf(frame);
    const intervalMs = intervalOf(timeUs, spec.everyMs!);
    if (intervalMs !== this.intervalMs) inInterval.clear();
    this.intervalMs = intervalMs;
    let timed = inInterval.get(row);
    if (timed === undefined) {
      const values = spec.fields.length === 0 ? [] : rowOfText(row.text!);
      timed = this.run.combined.rowOf(withInterval(spec, timeUs, values));
      inInterval.set(row, timed);
    }
    return timed;
  }

  private timeUsOf({ timestampHigh, timestampLow }: Frame): number {
    return this.parts.lines?.timeUs ?? timestampHigh * 2 ** 32 + timestampLow;
  }

  private noteMatch(frame: Frame): Counted {
    const { range } = this;
    if (range.matched === 0) range.from = frame.offset;
    range.to = frame.offset + 1;
    range.matched += 1;
    const timeUs = this.timeUsOf(frame);
    if (timeUs < range.lowestUs) range.lowestUs = timeUs;
    if (timeUs > range.highestUs) range.highestUs = timeUs;
    return 'counted';
  }

  /** Counts a record by decoding it. `known` is its row if that was found without decoding, but has no text yet. */
  private takeDecoded(bytes: Uint8Array, frame: Frame, known: CountedRow | null): Counted {
    const { spec, schemaCache, control } = this.parts;
    const decoder = (this.decoder ??= this.parts.makeDecoder());
    const found = this.recordOf(bytes, frame);
    // With too many unknown schemas, not all are requested, so a key or a schema's name would silently be missing.
    if (found === undefined || schemaCache.isFlooded) return 'declined';
    // Check the clock after this record: a small payload may decompress to a large one.
    control.checkSoon();
    schemaCache.takeWanted();
    const key = this.fields.some(needsKey) ? decoder.readableKey(found, spec.padsTimes)?.json : undefined;
    // A binary key can look like a schema prefix. Don't spend registry requests, which payloads need, on keys.
    if (schemaCache.takeWanted().length > 0) return 'declined';
    const { json, names } = this.fields.some(needsPayload) ? decoder.readable(found, spec.padsTimes) : UNREAD;
    // Wait for the schema, except for a line of a file. Only the search of a log continues if the registry is down.
    if (schemaCache.hasWanted) return 'record' in found ? 'pending' : 'declined';
    if (json === undefined) return 'declined';
    const rows = new RecordRows(found, { payload: json, names, key }, spec.padsTimes);
    if (known !== null) known.text = copyText(rowText(rows.selected(spec.fields)));
    this.run.add(rows, this.parts.lines?.timeUs);
    return this.noteMatch(frame);
  }

  /** Returns undefined for a line that ended in two carriage returns: the decoder would strip the second too. */
  private recordOf(bytes: Uint8Array, frame: Frame): RowRecord | undefined {
    const { format, topic, partition } = this.parts;
    const { offset } = frame;
    if (format === 'ndjson') {
      const payload = Buffer.from(bytes.subarray(frame.payloadStart, frame.payloadEnd));
      if (payload.at(-1) === CARRIAGE_RETURN) return undefined;
      return { payload, line: offset, offset, topic, partition: topic === undefined ? undefined : partition };
    }
    const copy = Buffer.from(bytes.subarray(frame.frameStart, frame.frameEnd));
    const { payload, record } = splitDeliveredRecord({ offset, format, hasPayload: true, frame: copy });
    return { payload, record, topic, partition };
  }
}

function isOfPartition({ root, path, inner }: RowField): boolean {
  return root === 'record' && (path[0] === 'topic' || path[0] === 'partition') && inner === undefined;
}
