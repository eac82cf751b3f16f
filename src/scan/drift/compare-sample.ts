/** Runs a {@link DriftTask}: takes records from fetched batches into a sample, and judges each watched field in it. */
import { DRIFT_RECORD_BYTES_MAX, DRIFT_WINDOW_BYTES, DRIFT_WINDOW_RECORDS } from '../../core/limits/drift-limits.js';
import { onceForEach } from '../../core/once-for-each.js';
import { kafkaReader } from '../../segment/kafka/reader.js';
import { CURSOR_FRAME, CURSOR_SKIPPED } from '../../source/cursor-status.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import { inlineSource } from '../../source/inline.js';
import { decoderOfTask } from '../describe/task-decoder.js';
import { pathsOf, type RecordPath } from '../plan/field-lists.js';
import { copyOf } from '../preview/explained-record.js';
import type { SliceRunner } from '../slice.js';
import { isAt } from '../trial/field-tree.js';
import { DecodedRecord } from './decoded-record.js';
import type { DriftReply, DriftTask, FieldVerdicts, Place, SampledRecord } from './drift-task.js';
import { sightsOf, type SoughtField, verdictOf } from './field-drift.js';

/** After this time a task leaves its other fields to the next, so that fetches get their turn. */
const TASK_MS_MAX = 100;

/** A hidden path is sought in so many records, this deep, and stands for so many places. */
const [SEARCHED_RECORDS, SEARCHED_DEPTH, HIDDEN_PLACES_MAX] = [8, 8, 4];

export function compareSample({ compiler, cursor, deps: { clock } }: SliceRunner, task: DriftTask): DriftReply {
  const startedAtMs = clock.nowMs();
  const windows = task.chunks.map((chunk) => windowOf(cursor, chunk));
  const byOffset = new Map(windows.flatMap(({ records }) => records.map((one) => [one.offset, one])));
  for (const { offset } of task.sample) byOffset.delete(offset);
  const added = [...byOffset.values()];
  const sample = [...task.sample, ...added].sort((a, b) => a.offset - b.offset);

  const decoder = decoderOfTask(compiler, task);
  const watched = task.fields.map((field) => ('hidden' in field ? pathsOf({ hide: [field.hidden] })[0]! : field));
  const readsKey = watched.some((field) => ('part' in field ? field.part : field.place[0]) === 'key');
  const decoded = onceForEach((record: SampledRecord) => new DecodedRecord(record, decoder, readsKey));
  const spread = sample.filter((_, at) => at % Math.ceil(sample.length / SEARCHED_RECORDS) === 0).map(decoded);
  let places: Place[] | undefined;
  const soughtAt = (path: RecordPath): SoughtField[] => {
    places ??= spread.flatMap((record) => record.below([], SEARCHED_DEPTH).map(({ place }) => place));
    const found = new Map(places.filter((place) => isHiddenBy(path, place)).map((one) => [JSON.stringify(one), one]));
    return [...found.values()]
      .slice(0, HIDDEN_PLACES_MAX)
      .map((place) => ({ place, isOptional: false, isHidden: true }));
  };
  const verdicts: FieldVerdicts[] = [];
  let endsAtMs = Infinity;
  for (const field of watched) {
    if (clock.nowMs() > endsAtMs) break;
    const found = ('part' in field ? soughtAt(field) : [field]).map((one) => {
      // Most looks find that the new records are like the old ones, and need not decode the rest.
      const isSteady = task.wasSteady && !sightsOf([...spread, ...added.map(decoded)], one).some(({ fault }) => fault);
      return isSteady ? 'fits' : verdictOf(sample.map(decoded), one);
    });
    const verdict = found.find((one) => typeof one === 'object') ?? (found.includes('fits') ? 'fits' : 'unsure');
    verdicts.push([{ verdict }]);
    // The first field pays for the decoding, which each task repeats.
    endsAtMs = Math.min(endsAtMs, clock.nowMs() + TASK_MS_MAX);
  }
  const { next, isBlind = false } = windows.at(-1) ?? {};
  return { added, next, isBlind, verdicts, spentMs: clock.nowMs() - startedAtMs };
}

function isHiddenBy(path: RecordPath, [part, ...steps]: Place): boolean {
  if (part !== path.part || typeof steps.at(-1) !== 'string') return false;
  return isAt(path, { part, steps: steps.filter((step) => typeof step === 'string') }, false);
}

/** Damage ends a window. Readers report it. */
function windowOf(cursor: FrameCursor, { bytes, aborted, from, nextOffset }: DriftTask['chunks'][number]) {
  const { kernel, unpacked, batchBytesMax } = cursor;
  const options = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true, aborted };
  const reader = kafkaReader({ ...options, kernel, unpacked, batchBytesMax });
  // The ordinal says that the first batch may begin below `from`.
  const mark = { position: 0, ordinal: 1, previousOffset: from - 1 };
  cursor.open(inlineSource(bytes), reader, { lastOffset: Infinity, mayBeTorn: false, wantedFrom: from }, mark);
  const records: SampledRecord[] = [];
  let [size, hasLarge] = [0, false];
  for (let status = cursor.next(); status === CURSOR_FRAME || status === CURSOR_SKIPPED; status = cursor.next()) {
    const { offset, frameStart, frameEnd } = cursor.frame;
    if (status === CURSOR_SKIPPED || offset < from) continue;
    const isLarge = frameEnd - frameStart > DRIFT_RECORD_BYTES_MAX;
    hasLarge ||= isLarge;
    if (isLarge) continue;
    records.push({ offset, frame: copyOf(cursor.bytes.subarray(frameStart, frameEnd)) });
    size += frameEnd - frameStart;
    if (records.length === DRIFT_WINDOW_RECORDS || size >= DRIFT_WINDOW_BYTES) return { records, next: offset + 1 };
  }
  return { records, next: nextOffset, isBlind: hasLarge && records.length === 0 };
}
