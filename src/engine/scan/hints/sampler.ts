/**
 * Tries the filters of a scan on its first records, and returns hints such as "did you mean `payload.payload.action`?"
 * (docs/contract/scan-protocol.md §2 "Hints"). It reads these records before the scan does, with the reference
 * evaluator.
 *
 * Each worker caches its samples, so later scans with the same filter read no record twice. A sample goes on over
 * several scans until it is large enough, because a broker may send one record at a time.
 *
 * Invariants:
 * - A sample is cached for one caller, one set of grants and one source, so it never describes anybody else's records.
 * - A scan's hint quotes no value of a record.
 * - The sampler changes no counter and no progress, fetches no schema, and fails no scan.
 */
import type { Clock } from '../../../core/clock.js';
import { type CacheLimits, divideCacheBytes } from '../../../core/limits/compiled-limits.js';
import { ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import { Refusal } from '../../../core/error-codes.js';
import { isMemoryExhausted } from '../../../core/limits/memory-exhausted.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { reasonOf, SCHEMA_PENDING, SELECTED, verdictOf } from '../../../core/record/verdict.js';
import { Hints, type HintState } from '../../filter/advice/hints.js';
import {
  addToHints,
  hasHints,
  selectHints,
  showsNoMistake,
  SAMPLE_BYTES_MAX,
  SAMPLE_RECORDS_MAX,
  SAMPLE_RECORDS_MIN,
  suspectsOfFilter,
} from './rules.js';
import { forEachLeaf } from '../../filter/ir.js';
import { Evaluator } from '../../filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../filter/reference/record-values.js';
import { startMark } from '../../source/cursor-place.js';
import { CURSOR_END, CURSOR_FRAME, CURSOR_SKIPPED } from '../../source/cursor-status.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import type { SegmentSource } from '../../source/segment-source.js';
import type { CompiledScan, ScanCompiler } from '../compile/compile.js';
import { sharedDecoders } from '../compile/payload-decoders.js';
import { WARNED_FILTERS_MAX } from '../compile/scan-warnings.js';
import { openCursor } from '../open-segment.js';
import { startSpecOf } from '../plan/plan-entries.js';
import type { ScanSpec } from '../plan/spec.js';
import { explainedRecord } from '../preview/explained-record.js';
import type { ProgressTable } from '../progress-table.js';
import { isInChunks } from '../scan-loop.js';
import type { FilterHints, ScanHint } from './scan-hint.js';
import type { ScanCursorState } from '../task.js';
import { jsonWithBigints } from '../../../core/json/bigints.js';

/** A field that no sampled record has may just be rare. A hint about it needs a complete sample of this size. */
const RARE_FIELD_RECORDS_MIN = 100;

/** A hint is checked against new records after this time, because the producer may have been corrected. */
const HINT_LIFETIME_MS = 60_000;

/** The samples that a worker caches. */
const SAMPLES_MAX = 16_384;

/** One scan checks at most this many of its filters for hints. The next scan continues with the following ones. */
const LOOKUPS_MAX = 32;

/**
 * Scans with more than `WARNED_FILTERS_MAX` filters share an allowance of sampled records, so that a list that keeps
 * changing costs about 2 % of a core. Starting on a filter counts as `START_COST` records.
 */
const ALLOWANCE = { max: 1_000, perMs: 0.07 };
const START_COST = 16;

/** The most time for sampling in one scan. It never takes more than a tenth of the time until the deadline. */
const SAMPLING_MS_MAX = 250;

/**
 * The clock is only read between records, so a costly filter gets no hint from a record that would take long. These are
 * the bounds on its work, and on the payload's size times the filter's conditions. Each takes about 50 ms.
 */
const SAMPLED_RECORD = { workMax: 2 ** 22, bytesMax: 8 * ORDINARY_PAYLOAD_BYTES };

/** Steps of the cursor that yield no sample record, such as records before the filter's start. */
const SKIPS_MAX = 4_096;

/** Most samples end after a few records, so a file is read in small pieces. */
const READ_AHEAD_BYTES = 16 * 1024;

interface Sample {
  /** Undefined once the sample is complete. */
  readonly state: HintState | undefined;
  /** The records that were tried, which includes those that couldn't be read. */
  readonly records: number;
  readonly hasSelected: boolean;
  /** In a stored log, the records below this offset were tried already. */
  readonly nextOffset: number;
  readonly hints: readonly ScanHint[];
  readonly expiresAtMs: number;
}

const NO_MISTAKE: Sample = {
  state: undefined,
  records: 0,
  hasSelected: false,
  nextOffset: 0,
  hints: [],
  expiresAtMs: Infinity,
};

/** A slice that has not read any record yet. */
export interface SampledSlice {
  readonly scan: CompiledScan;
  /** Unlike `scan.spec`, this includes the offset bounds of the chunk that was fetched from the broker. */
  readonly spec: ScanSpec;
  readonly table: ProgressTable;
  readonly cursor: ScanCursorState;
  readonly deadlineAtMs: number;
  /** Calls `use` with the open segment. */
  look<T>(segment: number, use: (source: SegmentSource) => T): T;
}

/** The parts of the worker's `SliceRunner` that the sampler uses. */
interface Runner {
  readonly compiler: ScanCompiler;
  readonly cursor: FrameCursor;
  readonly deps: { readonly clock: Clock; onFault(fault: unknown): void };
}

/** Returns false to stop the reading. */
type TakeRecord = (record: EvaluatedRecord, offset: number) => boolean;

export class HintSampler {
  /** How many records were tried on a filter so far. */
  recordsSampled = 0;
  readonly #runner: Runner;
  readonly #samples: RecentlyUsed<Sample>;
  #nextLookup = 0;
  #allowance = ALLOWANCE.max;
  #allowanceAtMs = 0;

  constructor(runner: Runner, { sampleChars }: CacheLimits = divideCacheBytes()) {
    this.#samples = new RecentlyUsed(SAMPLES_MAX, sampleChars);
    this.#runner = runner;
  }

  /** Returns the hints by the index of their filter. Throws only if memory runs out. */
  hintsFor(slice: SampledSlice): FilterHints {
    const { spec, scan, table, cursor } = slice;
    const found: FilterHints = new Map();
    if (spec.isRestricted === true || spec.segments.length === 0 || cursor.phase !== 'scan') return found;
    const { length } = scan.entries;
    const nowMs = this.#runner.deps.clock.nowMs();
    const endsAtMs = nowMs + Math.min(SAMPLING_MS_MAX, (slice.deadlineAtMs - nowMs) / 10);
    this.#allowance = Math.min(ALLOWANCE.max, this.#allowance + (nowMs - this.#allowanceAtMs) * ALLOWANCE.perMs);
    this.#allowanceAtMs = nowMs;
    const isLongList = length > WARNED_FILTERS_MAX;
    const first = length > LOOKUPS_MAX ? this.#nextLookup : 0;
    const scope = scopeOf(slice);
    let count = 0;
    for (; count < Math.min(length, LOOKUPS_MAX) && found.size < WARNED_FILTERS_MAX; count++) {
      const filter = (first + count) % length;
      const { dialect, digest, options } = scan.entries[filter]!;
      const row = table.rowOf(filter);
      if (!table.isRunning(row) || table.waits(row) || !hasHints(dialect) || !mayGetHints(spec, filter)) continue;
      const key = scope + digest + options;
      const cached = this.#samples.get(key);
      let sample = cached !== undefined && nowMs < cached.expiresAtMs ? cached : undefined;
      const isComplete = sample !== undefined && sample.state === undefined;
      // Don't repeat cached hints in a continued scan. It only gets hints from a sample that is taken now.
      if (isComplete && startSpecOf(spec, filter).at === 'continue') continue;
      if (!isComplete) {
        // The next scan of a long list begins at this filter.
        if (isLongList && this.#allowance <= 0 && length > LOOKUPS_MAX) break;
        if ((isLongList && this.#allowance <= 0) || this.#runner.deps.clock.nowMs() >= endsAtMs) continue;
        const sampledBefore = this.recordsSampled;
        sample = this.#sampleOrGiveUp(slice, filter, sample, endsAtMs);
        if (isLongList) this.#allowance -= START_COST + this.recordsSampled - sampledBefore;
        const kept = withoutRareFields(sample);
        const chars = kept === NO_MISTAKE ? 0 : jsonWithBigints(kept).length;
        this.#samples.set(key, kept, key.length + chars);
      }
      if (sample!.hints.length > 0) found.set(filter, sample!.hints);
    }
    if (length > LOOKUPS_MAX) this.#nextLookup = (first + count) % length;
    return found;
  }

  #sampleOrGiveUp(slice: SampledSlice, filter: number, before: Sample | undefined, endsAtMs: number): Sample {
    const { deps, compiler } = this.#runner;
    const expiresAtMs = deps.clock.nowMs() + HINT_LIFETIME_MS;
    try {
      const sample = this.#sample(slice, filter, before, endsAtMs);
      // A topic may get a record a minute, so an incomplete sample doesn't expire.
      return sample === NO_MISTAKE || sample.state !== undefined ? sample : { ...sample, expiresAtMs };
    } catch (thrown) {
      if (isMemoryExhausted(thrown)) throw thrown;
      // The scan itself will hit the same refusal, and report it.
      if (!(thrown instanceof Refusal)) deps.onFault(thrown);
      return { ...NO_MISTAKE, expiresAtMs };
    } finally {
      compiler.schemaCache.takeWanted();
    }
  }

  /** Starts a sample, or adds this slice's records to the incomplete sample `before`. */
  #sample(slice: SampledSlice, filter: number, before: Sample | undefined, endsAtMs: number): Sample {
    const { scan, spec, table } = slice;
    const { regex, limits: ofScans } = this.#runner.compiler;
    // The reference evaluator builds every value of a payload, which takes seconds and hundreds of MiB for a large one.
    const { lowered, dialect } = scan.entries[filter]!;
    let conditions = 0;
    forEachLeaf(lowered.root, () => void (conditions += 1));
    const bytesMax = Math.min(ORDINARY_PAYLOAD_BYTES, Math.floor(SAMPLED_RECORD.bytesMax / conditions));
    const maxPayloadBytes = Math.min(ofScans.maxPayloadBytes, bytesMax);
    const limits = { ...ofScans, maxPayloadBytes, workMax: SAMPLED_RECORD.workMax };
    // A hint about `search` guesses at records that weren't sampled, which would be a false alarm for a rare text.
    const suspects = suspectsOfFilter(dialect, lowered, regex).filter(({ isSearch }) => !isSearch);
    const hints = new Hints(suspects, regex, before?.state, { mayQuote: mayQuote(spec), hasLines: hasLines(slice) });
    if (hints.isCleared) return NO_MISTAKE;
    const evaluator = new Evaluator(lowered, sharedDecoders(scan.schemas)(lowered), regex);
    let { records, hasSelected, nextOffset } = before ?? NO_MISTAKE;
    // A long list of filters gets the smallest samples.
    let bytes = scan.entries.length > WARNED_FILTERS_MAX ? Infinity : 0;
    const from = Math.max(table.wantsFrom(table.rowOf(filter)), nextOffset);
    const { hasReachedRecords, isAtEnd } = this.#read(slice, from, (record, offset) => {
      const outcome = evaluator.evaluate(record, limits);
      this.recordsSampled += 1;
      // Stop sampling for now. A later scan will have the schema.
      if (reasonOf(outcome) === SCHEMA_PENDING) return false;
      addToHints(hints, evaluator, record, limits);
      records += 1;
      bytes += record.payload?.length ?? 0;
      hasSelected ||= verdictOf(outcome) === SELECTED;
      // Inline batches may each be numbered from 0, and a search reads its offset ranges in any order.
      if (!isInline(spec) && spec.search === undefined) nextOffset = offset + 1;
      return (
        !showsNoMistake(hints, bytes) && records < SAMPLE_RECORDS_MAX && this.#runner.deps.clock.nowMs() < endsAtMs
      );
    });
    if (showsNoMistake(hints, bytes)) return NO_MISTAKE;
    const examined = hints.state.records;
    const lines = examined < SAMPLE_RECORDS_MIN ? [] : selectHints(hints, examined, hasSelected);
    // More chunks may follow one from a broker. A search checks by itself, at its end, if the sample was complete.
    const isWhole = isAtEnd && (spec.search !== undefined || (before === undefined && !isInChunks(spec)));
    const reportedHints = lines.filter(
      ({ mayBeRare }) => !mayBeRare || (isWhole && examined >= RARE_FIELD_RECORDS_MIN),
    );
    const isEnough = reportedHints.length > 0 || records >= RARE_FIELD_RECORDS_MIN;
    if (isEnough && reportedHints.length === 0) return NO_MISTAKE;
    const despiteMatches = selectHints(hints, examined, true).map(({ text }) => text);
    return {
      state: isEnough || !hasReachedRecords ? undefined : hints.state,
      records,
      hasSelected,
      nextOffset,
      expiresAtMs: Infinity,
      hints: reportedHints.map(({ text, mayBeRare = false }) => ({
        text: sentenceOf(text),
        holdsWithMatches: despiteMatches.includes(text),
        mayBeRare,
        records,
      })),
    };
  }

  /** Passes the visible records from offset `from` on to `take`. `hasReachedRecords` is false after too many skips. */
  #read(
    { spec, cursor: { segment: first, mark, opened }, look }: SampledSlice,
    from: number,
    take: TakeRecord,
  ): { hasReachedRecords: boolean; isAtEnd: boolean } {
    const { cursor, compiler } = this.#runner;
    const { frame } = cursor;
    const { sinceUs = 0, untilUs = Infinity } = spec.search ?? {};
    const stopsAtUs = Number(spec.until ?? Infinity);
    let [skips, bytes] = [0, 0];
    const readToEnd = (): boolean => {
      while (skips < SKIPS_MAX && bytes < SAMPLE_BYTES_MAX) {
        const status = cursor.next();
        if (status !== CURSOR_FRAME && status !== CURSOR_SKIPPED) return status === CURSOR_END;
        const timeUs = frame.timestampHigh * 2 ** 32 + frame.timestampLow;
        const isOutOfRange = timeUs !== 0 && (timeUs < sinceUs || timeUs >= untilUs);
        if (status === CURSOR_SKIPPED || frame.offset < from || isOutOfRange) {
          skips += 1;
          continue;
        }
        if (timeUs >= stopsAtUs) break;
        const { payloadStart, payloadEnd, headersStart, headersEnd, marks } = frame;
        const byteRanges = [payloadStart, payloadEnd, headersStart, headersEnd, marks, frame] as const;
        const record = explainedRecord(compiler.limits.maxPayloadBytes, cursor.bytes, ...byteRanges);
        bytes += frame.frameEnd - frame.frameStart;
        if (!take({ ...record, topic: spec.topic, partition: spec.partitionId }, frame.offset)) break;
      }
      return false;
    };
    for (let index = first; index < opened.length; index++) {
      const segment = opened[index];
      if (!segment) continue;
      const goesOn = look(index, (source) => {
        cursor.readAheadBytes = READ_AHEAD_BYTES;
        openCursor(cursor, spec, index, source, segment, index === first ? { ...mark } : startMark(), from);
        return readToEnd();
      });
      if (!goesOn) return { hasReachedRecords: skips < SKIPS_MAX, isAtEnd: false };
    }
    return { hasReachedRecords: true, isAtEnd: true };
  }
}

/** Removes the hints that only explain why nothing was selected, if the filter has a match after all. */
export function dropVoidHints(hints: FilterHints | undefined, table: ProgressTable): FilterHints | undefined {
  for (const [filter, all] of hints ?? []) {
    if (table.totals(table.rowOf(filter)).matched === 0) continue;
    const kept = all.filter(({ holdsWithMatches }) => holdsWithMatches);
    if (kept.length > 0) hints!.set(filter, kept);
    else hints!.delete(filter);
  }
  return hints;
}

/** A hint quotes the filter and the stored records, so the caller must be allowed to read both. */
function mayGetHints({ filters, hintsFor }: ScanSpec, index: number): boolean {
  const filter = filters[index]!;
  if (filter.isOfView === true || hidesFields(filter)) return false;
  return filter.resolved?.group === undefined || hintsFor!.readableGroups.includes(index);
}

function isInline({ segments }: ScanSpec): boolean {
  return segments.every(({ place }) => 'inline' in place);
}

/** The cache key's prefix: the caller and the source. All partitions that a caller sends inline share a sample. */
function scopeOf(slice: SampledSlice): string {
  const { spec, scan } = slice;
  const { hintsFor, stream, topic, generation, partitionId, segments, search } = spec;
  const files = segments.flatMap(({ place, isListed }) => ('inline' in place || isListed === true ? [] : place));
  const { store } = segments[0]!.place as { store?: string };
  const stored = isInline(spec) || search !== undefined ? [] : [partitionId, store, files];
  const source = [stream, topic, generation, scan.schemas.key, stored, hasLines(slice)];
  return JSON.stringify([hintsFor!.caller, ...source, mayQuote(spec)]);
}

function hasLines({ cursor }: SampledSlice): boolean {
  return cursor.opened.some((segment) => segment?.format === 'ndjson');
}

/** A search's caller may read the whole topic. A scan's caller may pass its hints on to a subscriber who may not. */
function mayQuote({ search }: ScanSpec): boolean {
  return search !== undefined;
}

/** Removes the hints about possibly rare fields before caching: the next scan's records may have the field. */
function withoutRareFields(sample: Sample): Sample {
  const hints = sample.hints.filter(({ mayBeRare }) => !mayBeRare);
  return hints.length === sample.hints.length ? sample : hints.length === 0 ? NO_MISTAKE : { ...sample, hints };
}

function sentenceOf(line: string): string {
  return line.charAt(0).toUpperCase() + line.slice(1) + (/[.?]$/.test(line) ? '' : '.');
}
