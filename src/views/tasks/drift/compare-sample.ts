/**
 * Runs a {@link DriftTask}: adds records from fetched batches to a sample, and checks each watched field for schema
 * drift. A `place` is a field's path in a record. A *window* is the run of records sampled from one fetched chunk.
 */
import { DRIFT_RECORD_BYTES_MAX, DRIFT_WINDOW_BYTES, DRIFT_WINDOW_RECORDS } from '../../../core/limits/drift-limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { kafkaReader } from '../../../engine/segment/kafka/reader.js';
import { CURSOR_FRAME, CURSOR_SKIPPED } from '../../../engine/source/cursor-status.js';
import type { FrameCursor } from '../../../engine/source/frame-cursor.js';
import { inlineSource } from '../../../engine/source/inline.js';
import { decoderOfTask } from '../../../engine/scan/describe/task-decoder.js';
import { pathsOf, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { copyOf } from '../../../engine/scan/preview/explained-record.js';
import type { SliceRunner } from '../../../engine/scan/slice.js';
import { isAt } from '../trial/field-tree.js';
import { DecodedRecord, textOf } from './decoded-record.js';
import type { DriftReply, DriftTask, FieldVerdicts, RecordFieldPath, SampledRecord, Verdict } from './drift-task.js';
import { mayHaveDrifted, observeField, type SoughtField, decideVerdict } from './field-drift.js';
import { findTenants, judgeTenants, type TenantOf } from './tenant-verdicts.js';

/** After this time a task leaves its other fields to the next, so that fetches get their turn. */
const TASK_MS_MAX = 100;

/**
 * A hidden pattern like `**.email` is matched against this many records, to this depth, for at most this many paths.
 */
const [SEARCHED_RECORDS, SEARCHED_DEPTH, HIDDEN_PATHS_MAX] = [8, 8, 4];

export function compareSample({ compiler, cursor, deps: { clock } }: SliceRunner, task: DriftTask): DriftReply {
  const startedAtMs = clock.nowMs();
  const windows = task.chunks.map((chunk) => sampleChunk(cursor, chunk));
  const byOffset = new Map(windows.flatMap(({ records }) => records.map((one) => [one.offset, one])));
  for (const { offset } of task.sample) byOffset.delete(offset);
  const added = [...byOffset.values()];
  const sample = [...task.sample, ...added].sort((a, b) => a.offset - b.offset);

  const decoder = decoderOfTask(compiler, task);
  const watched = task.fields.map((field) => ('hidden' in field ? pathsOf({ hide: [field.hidden] })[0]! : field));
  const parts = [
    ...watched.map((field) => ('part' in field ? field.part : field.place[0])),
    ...task.kinds.map(([part]) => part),
  ];
  const readsKey = parts.includes('key');
  const decoded = onceForEach((record: SampledRecord) => new DecodedRecord(record, decoder, readsKey));
  const spread = sample.filter((_, at) => at % Math.ceil(sample.length / SEARCHED_RECORDS) === 0).map(decoded);
  const hiddenNames = watched
    .flatMap((field) => ('part' in field ? field.steps.slice(-1) : []))
    .filter((step) => typeof step === 'string');
  let places: RecordFieldPath[] | undefined;
  const expandHiddenPath = (path: RecordPath): SoughtField[] => {
    places ??= spread.flatMap((record) => record.listPathsBelow([], SEARCHED_DEPTH).map(({ place }) => place));
    const found = new Map(places.filter((place) => isHiddenBy(path, place)).map((one) => [JSON.stringify(one), one]));
    return [...found.values()]
      .slice(0, HIDDEN_PATHS_MAX)
      .map((place) => ({ place, isOptional: false, isHidden: true, hiddenNames }));
  };
  const tenantsAt = new Map<string, TenantOf>();
  const judge = (field: SoughtField, tenantAt: RecordFieldPath | undefined): FieldVerdicts => {
    // Usually the new records are like the old ones, and the rest of the sample needn't be decoded.
    const fresh = [...spread, ...added.map(decoded)];
    const isSteady = task.wasSteady && !mayHaveDrifted(fresh, field);
    if (isSteady) {
      const tenants = new Set(tenantAt && added.flatMap((record) => textOf(decoded(record).at(tenantAt)) ?? []));
      return [{ verdict: 'fits' }, ...Array.from(tenants, (tenant) => ({ tenant, verdict: 'fits' as const }))];
    }
    const [records, { kinds }] = [sample.map(decoded), task];
    if (tenantAt === undefined)
      return [{ verdict: decideVerdict(observeField(records, field), { ...field, kinds, earlier: records }) }];
    const key = JSON.stringify(tenantAt);
    return judgeTenants(records, field, kinds, [
      tenantAt,
      tenantsAt.getOrInsertComputed(key, () => findTenants(records, tenantAt)),
    ]);
  };
  const verdicts: FieldVerdicts[] = [];
  let endsAtMs = Infinity;
  for (const [at, field] of watched.entries()) {
    if (clock.nowMs() > endsAtMs) break;
    const found = ('part' in field ? expandHiddenPath(field) : [field]).flatMap((one) =>
      judge(one, task.fields[at]!.tenantAt),
    );
    // A hidden pattern can match several paths. The most significant verdict sorts last, and replaces the others.
    const byTenant = new Map<string | undefined, FieldVerdicts[number]>();
    for (const one of found.sort((a, b) => weightOf(a.verdict) - weightOf(b.verdict)))
      byTenant.set(one.tenant, { ...one, verdict: withLeaksOf(byTenant.get(one.tenant)?.verdict, one.verdict) });
    verdicts.push([
      byTenant.get(undefined) ?? { verdict: 'unsure' },
      ...[...byTenant.values()].filter(({ tenant }) => tenant !== undefined),
    ]);
    // The first field pays for the decoding, which each task repeats.
    endsAtMs = Math.min(endsAtMs, clock.nowMs() + TASK_MS_MAX);
  }
  const { next, isBlind = false } = windows.at(-1) ?? {};
  return { added, next, isBlind, verdicts, spentMs: clock.nowMs() - startedAtMs };
}

/** `**.email` can stand for `buyer.email` and `seller.email`, and each of them can leak under a name of its own. */
function withLeaksOf(replaced: Verdict | undefined, verdict: Verdict): Verdict {
  if (typeof replaced !== 'object' || typeof verdict !== 'object') return verdict;
  const { otherLeaks = [], ...leak } = replaced;
  return { ...verdict, otherLeaks: [...(verdict.otherLeaks ?? []), leak, ...otherLeaks] };
}

function weightOf(verdict: Verdict): number {
  return typeof verdict === 'object' ? 2 : Number(verdict === 'fits');
}

function isHiddenBy(path: RecordPath, [part, ...steps]: RecordFieldPath): boolean {
  if (part !== path.part || typeof steps.at(-1) !== 'string') return false;
  return isAt(path, { part, steps: steps.filter((step) => typeof step === 'string') }, false);
}

/** Samples the records of one chunk. It stops silently at corrupt data, which the view's readers report. */
function sampleChunk(cursor: FrameCursor, { bytes, aborted, from, nextOffset }: DriftTask['chunks'][number]) {
  const { kernel, unpacked, batchBytesMax } = cursor;
  const options = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true, aborted };
  const reader = kafkaReader({ ...options, kernel, unpacked, batchBytesMax });
  // An ordinal above 0 tells the cursor that the first batch may begin below `from`.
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
