/**
 * Runs one slice of a preview (docs/contract/scan-protocol.md §2). It is a normal pass with one filter, but the
 * reference evaluator evaluates the records, so that it can fill the funnel (the counts for each condition of the
 * filter) and keep sample records for the reply.
 *
 * Invariants:
 * - The examined count, the stop and the next offset come from the pass itself.
 * - The funnel counts exactly the examined records.
 * - At most `maxRecords` records are kept at a time, each with at most `PREVIEW_TEXT_BYTES` of its payload.
 */
import { PREVIEW_TEXT_BYTES } from '../../../core/limits/service-limits.js';
import { FAULT, type Outcome, reasonOf, SCHEMA_PENDING, SELECTED, verdictOf } from '../../../core/record/verdict.js';
import { Evaluator } from '../../filter/reference/evaluate.js';
import { Funnel, type FunnelNode } from '../../filter/advice/funnel.js';
import { Hints } from '../../filter/advice/hints.js';
import { addToHints, suspectsOfFilter } from '../hints/rules.js';
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import type { Program } from '../../filter/compiled/program.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import type { FunnelNodeReply, PreviewRecord, PreviewReply, RangeRead } from '../../../api/preview.js';
import type { Rejection } from '../../../api/rejection.js';
import { addTo } from '../counters.js';
import { policyFor } from '../fault-policy.js';
import type { CompiledFilterEntry, CompiledScan } from '../compile/compile.js';
import { explanationOf, verdictMembers } from '../compile/filter-tasks.js';
import { sharedDecoders } from '../compile/payload-decoders.js';
import { ScanProgress } from '../progress.js';
import type { SliceExplainer } from '../slice-features.js';
import type { SliceRunner } from '../slice.js';
import type { ScanSpec } from '../plan/spec.js';
import type {
  ExplainReply,
  FilterProgress,
  PreviewFound,
  PreviewSliceReply,
  PreviewTask,
  ScanState,
  SliceTask,
  WorkerReply,
} from '../task.js';
import { ExplainingProgram } from './explaining-program.js';
import { copyOf } from './explained-record.js';
import { type JudgedRecord, explainRejection } from './rejection.js';
import { TenantCounter } from './tenant-counts.js';

/** Runs one slice of a preview. Never throws. */
export function previewSlice(runner: SliceRunner, task: PreviewTask): WorkerReply<PreviewSliceReply> {
  return explainSlice(runner, task.slice, new PreviewExplainer(runner, task));
}

/** Implements one kind of {@link ExplainTask} (preview, diff or fields) for one slice. */
export interface Explainer<Found, Answer> extends SliceExplainer {
  /** The findings so far, to pass to the next slice. It is read after the slice has run, and after `answer`. */
  readonly found: Found;
  /** Builds the reply's body. Called only if the pass has ended. */
  answer(state: ScanState): Answer;
}

export function explainSlice<Found, Answer>(
  runner: SliceRunner,
  slice: SliceTask,
  explainer: Explainer<Found, Answer>,
): WorkerReply<ExplainReply<Found, Answer>> {
  const reply = runner.run(slice, explainer);
  if ('problem' in reply) return reply;
  const { state, done, counters, wanted } = reply.ok;
  const answer = done && { answer: explainer.answer(state) };
  return { ok: { state, counters, ...answer, found: explainer.found, ...(wanted && { wanted }) } };
}

class PreviewExplainer implements Explainer<PreviewFound, PreviewReply> {
  private readonly runner: SliceRunner;
  private readonly task: PreviewTask;
  private readonly verdicts: PreviewFound['verdicts'];
  private judge!: PreviewProgram;
  private scan!: CompiledScan;

  constructor(runner: SliceRunner, task: PreviewTask) {
    this.runner = runner;
    this.task = task;
    this.verdicts = task.found?.verdicts ?? { matched: 0, rejected: 0, unevaluated_count: 0, dropped: 0 };
  }

  entry(entry: CompiledFilterEntry): CompiledFilterEntry {
    return entry;
  }

  program(scan: CompiledScan, cursor: FrameCursor): Program {
    this.scan = scan;
    const { lowered, dialect } = scan.entries[0]!;
    const { regex, limits } = this.runner.compiler;
    const decoders = sharedDecoders(scan.schemas)(lowered);
    const evaluator = new Evaluator(lowered, decoders, regex);
    const hints = new Hints(suspectsOfFilter(dialect, lowered, regex), regex, this.task.found?.hints);
    const { tenantField, found } = this.task;
    const tenants = tenantField === undefined ? undefined : new TenantCounter(tenantField, regex, found?.tenants);
    this.judge = new PreviewProgram(
      evaluator,
      hints,
      tenants,
      cursor,
      this.task,
      limits,
      (root) => new Evaluator({ ...lowered, root }, decoders, regex),
    );
    return this.judge;
  }

  get found(): PreviewFound {
    return {
      verdicts: this.verdicts,
      funnel: this.judge.funnel.state,
      records: this.judge.records,
      hints: this.judge.hints.state,
      tenants: this.judge.tenants?.matches,
      rejection: this.judge.rejection,
    };
  }

  answer(state: ScanState): PreviewReply {
    const { spec, entries } = this.scan;
    const { totals } = progressOf(state);
    const { verdicts } = this;
    for (const name of ['matched', 'rejected', 'unevaluated_count', 'dropped'] as const) verdicts[name] += totals[name];
    for (const [reason, count] of Object.entries(totals.left_out ?? {}))
      addTo((verdicts.left_out ??= {}), reason, count);
    const { funnel, records, tenants, rejection } = this.judge;
    if (verdicts.matched > 0) this.judge.hints.clearOptionalFields();
    const hints = this.judge.hints.sentences();
    const fixes = this.judge.hints.provenFixes();
    const optional_hints = this.judge.hints.optionalFields();
    const advisory_hints = this.judge.hints.advisory();
    const mismatch_hints = this.judge.hints.mismatches();
    return {
      policy: entries[0]!.policy.policy,
      ...progressMembers(spec, state),
      ...verdicts,
      records: records.flat(),
      funnel: { unjudged: funnel.state.unjudged, root: wireNode(funnel.tree()) },
      ...(hints.length === 0 ? {} : { hints }),
      ...(fixes.length === 0 ? {} : { fixes }),
      ...(optional_hints.length === 0 ? {} : { optional_hints }),
      ...(mismatch_hints.length === 0 ? {} : { mismatch_hints }),
      ...(advisory_hints.length === 0 ? {} : { advisory_hints }),
      ...(tenants && { tenants: tenants.matches }),
      ...(rejection && { rejection }),
    };
  }
}

/** Returns how far a finished pass got, as members of a `preview` or `diff` reply. */
export function progressMembers({ budgets }: ScanSpec, state: ScanState): RangeRead {
  const { totals, stop, budget, fault, next_scan_offset: nextScanOffset, torn_bytes } = progressOf(state);
  const { max_examined, max_examined_bytes, deadline_ms } = budgets;
  return {
    budgets: { max_examined, max_examined_bytes, deadline_ms },
    examined: totals.examined,
    examined_bytes: totals.examined_bytes,
    ...(torn_bytes === undefined ? {} : { torn_bytes }),
    stop: stop!,
    ...(budget === undefined || budget === 'pages' ? {} : { budget }),
    ...(fault === undefined ? {} : { fault }),
    ...(nextScanOffset === undefined ? {} : { next_scan_offset: nextScanOffset }),
  };
}

/** Returns the progress of the only filter. The final state is enough, because its page closed in the last slice. */
function progressOf(state: ScanState): FilterProgress {
  const progress = new ScanProgress(['']);
  progress.apply(state);
  return progress.all()[0]!;
}

/** The classes of sample records, in the order in which the reply lists them. */
const CLASSES = 4;
const CLASS_SELECTED = 0;
const CLASS_UNEVALUATED = 1;
const CLASS_FAULT = 2;
const CLASS_REJECTED = 3;

class PreviewProgram extends ExplainingProgram {
  readonly funnel: Funnel;
  readonly records: PreviewRecord[][];
  readonly hints: Hints;
  readonly tenants: TenantCounter | undefined;
  rejection: Rejection | undefined;
  private readonly evaluatorOf: JudgedRecord['evaluatorOf'];
  private readonly evaluator: Evaluator;
  private readonly cursor: FrameCursor;
  private readonly task: PreviewTask;

  constructor(
    evaluator: Evaluator,
    hints: Hints,
    tenants: TenantCounter | undefined,
    cursor: FrameCursor,
    task: PreviewTask,
    limits: EvaluationLimits,
    evaluatorOf: JudgedRecord['evaluatorOf'],
  ) {
    super(limits);
    this.evaluatorOf = evaluatorOf;
    this.evaluator = evaluator;
    this.cursor = cursor;
    this.task = task;
    const { found } = task;
    this.funnel = new Funnel(evaluator, found?.funnel ?? null);
    this.hints = hints;
    this.tenants = tenants;
    this.rejection = found?.rejection;
    this.records = Array.from({ length: CLASSES }, (_, kind) => [...(found?.records[kind] ?? [])]);
  }

  evaluate(): Outcome {
    const outcome = this.funnel.judge(this.record, this.limits);
    if (reasonOf(outcome) === SCHEMA_PENDING) return outcome;
    const { filter } = this.evaluator;
    // A record that stops the pass isn't counted.
    if (!stopsAt(outcome, filter)) this.funnel.count(this.cursor.frame.offset, this.task.origin);
    addToHints(this.hints, this.evaluator, this.record, this.limits);
    const reading = this.tenants && this.evaluator.read(this.record, this.limits);
    if (reading) this.tenants?.add(reading, this.task.origin?.partition ?? 0, verdictOf(outcome) === SELECTED);
    const { record, limits, evaluatorOf, task } = this;
    if (task.why) this.rejection ??= explainRejection({ filter, record, limits, evaluatorOf }, task.why);
    this.keep(classOf(outcome, filter), outcome);
    return this.evaluator.counted(outcome, this.record, this.limits);
  }

  /** Keeps the record as a sample if it fits. Earlier classes win over later ones, then earlier records over later. */
  private keep(kind: number, outcome: Outcome): void {
    const ahead = this.records.slice(0, kind + 1).reduce((sum, { length }) => sum + length, 0);
    if (ahead >= this.task.maxRecords) return;
    this.records[kind]!.push(this.toPreviewRecord(outcome));
    const kept = this.records.reduce((sum, { length }) => sum + length, 0);
    if (kept > this.task.maxRecords) this.records.findLast(({ length }) => length > 0)!.pop();
  }

  private toPreviewRecord(outcome: Outcome): PreviewRecord {
    const { offset, timestampHigh, timestampLow } = this.cursor.frame;
    const { payload } = this.record;
    return {
      ...this.task.origin,
      offset,
      timestamp: numberOrBigint((BigInt(timestampHigh) << 32n) | BigInt(timestampLow)),
      ...verdictMembers(outcome, () => this.evaluator.read(this.record, this.limits)),
      payload_text: payload === null ? null : lossyText(payload),
      payload_truncated: payload !== null && payload.length > PREVIEW_TEXT_BYTES,
      ...(this.task.explain ? { explanation: explanationOf(this.evaluator, this.record, this.limits) } : {}),
    };
  }
}

/** True if the fault policy ends the pass before the record. */
export function stopsAt(outcome: Outcome, filter: LoweredFilter): boolean {
  return verdictOf(outcome) === FAULT && policyFor(filter, reasonOf(outcome)) === 'stop';
}

/** True if the record is delivered: selected, or unevaluated under a `pass` policy. */
export function isDelivered(outcome: Outcome, filter: LoweredFilter): boolean {
  if (verdictOf(outcome) !== FAULT) return verdictOf(outcome) === SELECTED;
  return policyFor(filter, reasonOf(outcome)) === 'pass';
}

function classOf(outcome: Outcome, filter: LoweredFilter): number {
  if (verdictOf(outcome) === FAULT) return isDelivered(outcome, filter) ? CLASS_UNEVALUATED : CLASS_FAULT;
  return verdictOf(outcome) === SELECTED ? CLASS_SELECTED : CLASS_REJECTED;
}

/** Decodes the start of a payload. A character split by the cut is dropped; other invalid bytes become U+FFFD. */
function lossyText(payload: Uint8Array): string {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  const isCut = payload.length > PREVIEW_TEXT_BYTES;
  return decoder.decode(copyOf(payload.subarray(0, PREVIEW_TEXT_BYTES)), { stream: isCut });
}

function numberOrBigint(value: bigint): number | bigint {
  const double = Number(value);
  return Number.isSafeInteger(double) ? double : value;
}

function wireNode({ counts, children, ...caption }: FunnelNode): FunnelNodeReply {
  return {
    ...caption,
    match: counts.match,
    no_match: counts.noMatch,
    unknown: counts.unknown,
    mismatch: counts.mismatch,
    unjudged: counts.unjudged,
    not_reached: counts.notReached,
    rejected: counts.rejected,
    examples: counts.examples,
    ...(counts.example_places && { example_places: counts.example_places }),
    ...(children === undefined ? {} : { children: children.map(wireNode) }),
  };
}
