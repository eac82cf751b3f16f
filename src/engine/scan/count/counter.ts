/**
 * Counts the matches of one slice for a scan with `countBy`, like SQL's GROUP BY.
 *
 * A match whose row can't be computed, such as one that doesn't decode, is delivered as a record. The caller then
 * reports what is wrong with it, or computes its row with schemas that only the caller can fetch.
 *
 * Invariant: counts are exact. A full run is closed, and only the caller ever discards a row.
 */
import { ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import { Frame } from '../../segment/frame.js';
import { readLineTimestamp } from '../lines/line-time.js';
import type { Counted, MatchCounter } from '../output.js';
import type { RowField, RowSpec } from '../plan/spec.js';
import type { CountedRun } from '../pages/plain-page.js';
import { OpenRun } from './open-run.js';
import { type Row, rowOfText, rowText } from './row-text.js';
import { type DecodedParts, groupingsOf, intervalOf, partsOfRow, RecordRows, withInterval } from './row.js';
import type { ScanDecoder } from './scan-decoder.js';
import type { CountedRow, FoundRow, Match, SlotRows } from './slot-rows.js';

export interface CounterParts {
  readonly spec: RowSpec;
  readonly slots: SlotRows | undefined;
  readonly decoder: ScanDecoder;
  /** Has the time of each match, if records have their times in a field. */
  readonly lines?: { readonly timeUs: number } | undefined;
}

const NOTHING_DECODED: DecodedParts = { payload: undefined, names: {}, key: undefined };

export class Counter implements MatchCounter {
  private readonly parts: CounterParts;
  private readonly groupings: readonly (readonly RowField[])[];
  private readonly match: Match;
  /** The current match's row in each grouping. */
  private readonly found: FoundRow[];
  /** The row of `spec.fields` for every record, if those fields are the same in the whole partition. */
  private readonly onlyRow: CountedRow | null;
  private run: OpenRun;
  /** The current match's time, if `spec.timePath` is set. */
  private lineUs: number | undefined;
  /** The last match's time interval, and a cache from each row to the same row with that interval in front. */
  private intervalMs = NaN;
  private readonly inInterval = new Map<CountedRow, CountedRow>();
  private readonly range = { from: 0, to: 0, lowestUs: Infinity, highestUs: -Infinity, matched: 0 };

  constructor(parts: CounterParts) {
    this.parts = parts;
    const { spec } = parts;
    const { topic, partition } = parts.decoder;
    this.groupings = groupingsOf(spec);
    this.found = this.groupings.map(() => null);
    this.match = { bytes: new Uint8Array(0), frame: new Frame(), topic, partition };
    const place = new RecordRows({ payload: null, line: 0, topic, partition }, NOTHING_DECODED, false);
    this.onlyRow = spec.fields.every(isOfPartition) ? { text: rowText(place.selected(spec.fields)), count: 0 } : null;
    this.run = new OpenRun(parts.spec);
  }

  get isFull(): boolean {
    return this.run.isFull;
  }

  take(bytes: Uint8Array, frame: Frame, isAsStored: boolean): Counted {
    // The record may be too large to decode. Deliver it instead; the page reports that case.
    if (frame.frameEnd - frame.frameStart > ORDINARY_PAYLOAD_BYTES) return 'declined';
    const { found, match } = this;
    const slots = isAsStored ? this.parts.slots : undefined;
    match.bytes = bytes;
    match.frame = frame;
    found[0] = this.onlyRow ?? slots?.find(0, match) ?? null;
    let isFound = found[0] !== null;
    for (let at = 1; at < found.length; at++)
      if ((found[at] = slots?.find(at, match) ?? null) === null) isFound = false;
    // Nothing is counted before this, because the match may still be declined.
    const decoded = isFound ? undefined : this.decode(bytes, frame);
    if (typeof decoded === 'string') return decoded;
    const { timePath } = this.parts.spec;
    if (timePath !== undefined)
      this.lineUs = readLineTimestamp(bytes.subarray(frame.payloadStart, frame.payloadEnd), timePath);
    for (let at = 0; at < found.length; at++) {
      const row = found[at]!;
      if (row === null) this.run.addDecoded(at, decoded!, this.lineUs ?? this.parts.lines?.timeUs ?? decoded!.timeUs);
      else if (at === 0) this.addCombined(row, frame);
      else this.run.addValue(at - 1, row);
    }
    return this.noteMatch(frame);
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

  private addCombined(row: CountedRow | Row, frame: Frame): void {
    const { spec } = this.parts;
    const { combined } = this.run;
    if ('text' in row) combined.add(spec.everyMs === undefined ? row : this.timed(row, frame));
    else combined.add(combined.rowOf(withInterval(spec, this.lineUs ?? this.timeUsOf(frame), row)));
  }

  private timed(row: CountedRow, frame: Frame): CountedRow {
    const { spec } = this.parts;
    const { inInterval } = this;
    const timeUs = this.lineUs ?? this.timeUsOf(frame);
    const intervalMs = intervalOf(timeUs, spec.everyMs!);
    if (intervalMs !== this.intervalMs) inInterval.clear();
    this.intervalMs = intervalMs;
    const known = inInterval.get(row);
    if (known !== undefined) return known;
    const values = spec.fields.length === 0 ? [] : rowOfText(row.text);
    return inInterval.getOrInsert(row, this.run.combined.rowOf(withInterval(spec, timeUs, values)));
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

  /** Decodes the parts of a match that the groupings without a row need. */
  private decode(bytes: Uint8Array, frame: Frame): RecordRows | 'declined' | 'pending' {
    const { spec, decoder } = this.parts;
    const fields = this.groupings.filter((_, at) => this.found[at] === null).flat();
    const found = decoder.copyRecord(bytes, frame);
    if (found === undefined) return 'declined';
    // Wait for the schema, except for a line of a file. Only the search of a log continues if the registry is down.
    const decoded = decoder.decode(found, partsOfRow(fields, spec.padsTimes), 'record' in found);
    if (typeof decoded === 'string') return decoded;
    const { json, names } = decoded.readable;
    if (json === undefined) return 'declined';
    return new RecordRows(found, { payload: json, names, key: decoded.key?.json }, spec.padsTimes);
  }
}

function isOfPartition({ root, path, inner }: RowField): boolean {
  return root === 'record' && (path[0] === 'topic' || path[0] === 'partition') && inner === undefined;
}
