/**
 * Compiles the filters of a scan into one program: closures over slots, which the scan loop runs (see
 * docs/internals/architecture.md).
 *
 * The program extracts the union of all payload paths and header keys. For each record, the header block is read once
 * and the payload is walked once per codec. Each filter still behaves as if it ran alone
 * (docs/contract/codecs.md §1): it validates only as much of the header block as it reads, and if a header test
 * decides, it never notices a broken payload.
 *
 * No code is generated from text, a record that doesn't match allocates nothing, and nothing throws after
 * `compileProgram`. Tests check the program against the reference evaluator, so the two share only the comparison,
 * coercion and text code.
 */
import type { SchemaFinder } from '../../codec/schema-source.js';
import { CONTENT_TYPE_KEY, SCHEMA_ID_KEY } from '../../../core/record/header-value.js';
import { withExtraTime } from '../../../core/extra-time.js';
import type { FrameTable, Kernel, Prefilter } from '../../../core/kernel.js';
import { QUICK_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { pathKey } from '../../../core/record/path.js';
import { MARK_RULED_OUT } from '../../../core/record/record-marks.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../core/record/truth.js';
import { finishSteps, mapInSteps, QUICK_ITEMS_PER_STEP, type Steps } from '../../../core/steps.js';
import {
  FAULT,
  FOREIGN_CODEC,
  isDataFault,
  MALFORMED,
  MISSING_SCHEMA,
  MISSING_SCHEMA_FAULT,
  NO_REASON,
  type Outcome,
  outcome,
  PACKED,
  type Reason,
  reasonOf,
  REJECTED,
  SELECTED,
  TYPE_MISMATCH,
  verdictOf,
} from '../../../core/record/verdict.js';
import {
  judgesHeaders,
  type Leaf,
  type LoweredFilter,
  type Predicate,
  keyRulesOf,
  readsPayload,
  type RecordPolicy,
  unpacks,
  type ValueLeaf,
} from '../ir.js';
import { createSchemaFinder } from '../listed-schemas.js';
import { deriveRequirement } from '../requirement.js';
import { createExactChargeLeaf } from '../text/text-work.js';
import { compareTest } from './compare-tests.js';
import type { FamilySchema, ProgramDeps } from './deps.js';
import { expressionTest, type ProgramParts } from './expression/expression-test.js';
import { keyPathsOf, type KeyValues, keyValues } from './key-values.js';
import { guardedTest } from './leaf-guards.js';
import {
  coerceTest,
  constantTest,
  lazyTest,
  presenceTest,
  type Test,
  type TestResult,
  textTest,
} from './leaf-tests.js';
import { compileNode } from './logic-tests.js';
import { type LacksTenant, lacksTenantTest } from './other-tenants.js';
import { payloadKey } from './payload-key.js';
import { type Payload, payloadSources } from './payloads.js';
import { FilterIndex } from './filter-index.js';
import { IndexBuilder } from './index-builder.js';
import type { ProgramValueSources } from './value-reader.js';
import { FAULTED, type LogEntry, ProgramRecord, SlotSource } from './record.js';
import { buildRowImage } from './row-image.js';
import { NOT_JUDGED, RowSelector } from './row-selector.js';
import { ProgramPrefilters } from './prefilter/program-prefilters.js';
import type { PassPrefilter } from './prefilter/prefilter.js';
import { isQuickOnHeaders } from './shared-tests.js';
import { needsTape, TapeTests } from './tape-tests.js';
import { UnpackedRecords } from './unpacked-records.js';
import { wantedKeys } from './wanted-keys.js';

/** Compiled filters that are evaluated on one record at a time. */
export interface Program {
  /** The number of filters. They are numbered in the order given to `compileProgram`. */
  readonly count: number;
  /** The partition of the records that follow, or −1 for none. Partitions share programs, so set it for each task. */
  partition?: number;
  /** The topic of the records that follow, or '' for none. Topics share programs too, so set it for each task. */
  topic?: string;
  /**
   * Moves to a record. Its payload and its header block (empty if it has none) are half-open ranges of `bytes`. `marks`
   * flags what the bytes can't show, such as a null payload (`core/record/record-marks.ts`), and defaults to none.
   * Without `entry`, the record has no offset and no time.
   */
  begin(
    bytes: Uint8Array,
    payloadStart: number,
    payloadEnd: number,
    headersStart: number,
    headersEnd: number,
    marks?: number,
    entry?: LogEntry,
  ): void;
  /**
   * Evaluates filter `i` on the current record and returns the packed verdict and reason. With
   * `validate: "candidates"`, a record that lacks the byte strings that a match requires (see `prefilter/`) is rejected
   * even if it has a fault. The fault is then given as the reason.
   */
  evaluate(i: number): Outcome;
  /** The work of the expressions and regexes in the last evaluation (`core/limits/expression-limits.ts`). */
  readonly work: number;
  /** Sets whether `select` considers filter `i`. All filters start inactive. */
  setActive(i: number, isActive: boolean): void;
  /**
   * Finds the active filters that have to be evaluated on the current record, writes them into `candidates` in no
   * particular order and returns their number. All other active filters reject the record, and have no reason that
   * `left_out` counts.
   */
  select(): number;
  readonly candidates: Int32Array;
  /**
   * Counts the consecutive rows of `frames`, starting at `from` and before `end`, that every active filter rejects
   * without a reason. `bytes` is the kernel's read buffer. It may stop early, even at 0. Afterwards there is no current
   * record until `begin` is called.
   */
  skipRejected(frames: FrameTable, bytes: Uint8Array, from: number, end: number): number;
  /** How many evaluations the last `skipRejected` made on the records that it skipped. */
  readonly evaluatedInSkipping: number;
  /**
   * Returns the prefilter for a pass in which only these filters are ever active (by default all), or null if they have
   * none. `select` finds no candidates for a record that the prefilter ruled out. Call it for each task.
   */
  prefilterFor(filters?: readonly number[]): Prefilter | null;
  /** How many records of the last `select` (0 or 1) or `skipRejected` the prefilter ruled out. */
  readonly ruledOut: number;
  /** How many of the `ruledOut` records were not validated. */
  readonly unvalidated: number;
}

/** A program that also exposes its extracted values and the truth of each filter. Columns need both. */
export interface InspectableProgram extends Program {
  readonly places: ProgramValueSources;
  /**
   * Returns the truth of filter `i`, which reads no headers, as one condition of a larger filter. FAULTED means that
   * the larger filter might have a fault or a mismatch.
   */
  truthOf(i: number): TestResult;
}

export interface ProgramOptions<Schema extends FamilySchema = FamilySchema> {
  /** Every writer schema that the filters refer to, by id. It is not needed with `finder`. */
  readonly schemas?: ReadonlyMap<number, Schema>;
  /** Finds the schemas that records name. Without it, there are only `schemas`. */
  readonly finder?: SchemaFinder<Schema>;
  /** If false, `select` returns every active filter. Defaults to true; tests compare both settings. */
  readonly isIndexed?: boolean;
  /** The kernel that runs the prefilters. Without a kernel, the program has no prefilters. */
  readonly kernel?: Kernel | undefined;
  /**
   * If true, a rejection has a reason only if `left_out` counts it (see `../requirement.ts`). Scans need that. By
   * default the reason is the one that explanations show.
   */
  readonly isCounting?: boolean;
  /**
   * Set for the inner program that evaluates the decompressed payload of this record. An inner program doesn't
   * decompress again.
   */
  readonly stored?: ProgramRecord;
  /** Filters that are never evaluated. They only give their payload paths a slot, for a `ValueReader` to read. */
  readonly readers?: readonly LoweredFilter[];
  /** Only the first `selectable` filters can be active. The others can still be passed to `evaluate`. */
  readonly selectable?: number;
}

/** Like {@link compileProgramInSteps}, without a pause. */
export function compileProgram<Schema extends FamilySchema>(
  ...inputs: Parameters<typeof compileProgramInSteps<Schema>>
): InspectableProgram {
  return withExtraTime(() => finishSteps(compileProgramInSteps(...inputs)));
}

/**
 * Compiles validated filters into one program. A filter's closures are made when it is first evaluated, because the
 * proxy replaces a program of thousands whenever a view joins.
 */
export function* compileProgramInSteps<Schema extends FamilySchema>(
  filters: readonly LoweredFilter[],
  deps: ProgramDeps<Schema>,
  {
    schemas = new Map(),
    finder = createSchemaFinder(schemas),
    isIndexed = true,
    kernel,
    isCounting = false,
    stored,
    readers = [],
    selectable,
  }: ProgramOptions<Schema> = {},
): Steps<InspectableProgram> {
  const keyPaths = keyPathsOf(filters);
  yield;
  const keys = wantedKeys(filters, keyPaths.length > 0);
  yield;
  const keySlots = new Map(keys.map((key, slot) => [key, slot]));
  const headers = deps.makeHeaders(keys);
  const record = new ProgramRecord(
    headers,
    keys.indexOf(CONTENT_TYPE_KEY),
    keys.indexOf(SCHEMA_ID_KEY),
    filters.some(judgesHeaders),
  );
  record.stored = stored ?? record;
  const headerSource = new SlotSource(headers.slots, record.headerTexts, null, null);
  const setting = { record, deps, finder, keySlots };
  const payloads = yield* payloadSources([...filters, ...readers], setting);
  const keyReadings: Record<string, KeyValues> = {};
  const keyOf = (filter: LoweredFilter): KeyValues =>
    (keyReadings[keyRulesOf(filter)] ??= keyValues(filter, keyPaths, setting));
  const payloadOf = (filter: LoweredFilter): Payload => {
    const payload = payloads.get(payloadKey(filter));
    if (payload === undefined) throw new Error('a filter without a payload codec reads the payload');
    return payload;
  };
  const findSlot: ProgramParts['slotFor'] = (filter, source) => {
    if (source.from === 'header') return [headerSource, keySlots.get(source.key)!];
    const payload = payloadOf(filter);
    // A constant leaf reads no value, so it has no slot.
    const slot = source.from === 'payload' ? payload.slots.get(pathKey(source.path)) : NO_SLOT;
    return [payload.source, slot ?? NO_SLOT];
  };
  const tapeTests = new TapeTests(payloadOf, record, deps);
  yield* mapInSteps(filters, (filter) => tapeTests.add(filter), QUICK_ITEMS_PER_STEP);
  const typedOf: ProgramParts['typedOf'] = (filter, source) =>
    source.from === 'header'
      ? tapeTests.headerReader(filter, ...findSlot(filter, source))
      : tapeTests.typedReader(filter, source);
  const parts = { record, slotFor: findSlot, typedOf, payloadOf, keyOf, tapeTests, deps };
  const compileFilter = (filter: LoweredFilter): RunnableFilter => {
    const leafTest = (leaf: Leaf): Test => compileLeaf(filter, leaf, parts);
    const compile = (node: Predicate) => compileNode(node, leafTest);
    const guarded = lazyTest(() =>
      compileNode(filter.root, (leaf) => guardedTest(filter, leaf, leafTest(leaf), parts)),
    );
    const mayHideMismatch = isCounting && filter.mismatchPolicy === 'reject';
    const requirement = mayHideMismatch ? lazyTest(() => compile(deriveRequirement(filter.root))) : null;
    const payload = unpacks(filter) && readsPayload(filter.root) ? payloadOf(filter) : null;
    const lacksTenant = lacksTenantTest(filter, leafTest, parts);
    return new RunnableFilter(filter, compile(filter.root), guarded, requirement, payload, lacksTenant);
  };
  const compiled = filters.map((): RunnableFilter | null => null);
  const filterAt = (i: number): RunnableFilter => (compiled[i] ??= compileFilter(filters[i]!));
  const compileUnpacked = (nested: ProgramDeps<Schema>): Program => {
    const validating = filters.map(({ validate: _validate, ...filter }) => filter);
    const options = { finder, isIndexed: false, isCounting, stored: record };
    return compileProgram(validating, nested, options);
  };
  const rejectsByHeaders = (filter: number, bytes: Uint8Array) => filterAt(filter).rejectsByHeaders(record, bytes);
  const indexed = filters.slice(0, selectable);
  function* createIndex(members: Iterable<number>): Steps<FilterIndex> {
    const builder = new IndexBuilder(indexed, { ...parts, headers: headerSource, compileLeaf });
    yield* builder.placeAll(members, isIndexed);
    return new FilterIndex(builder, record, headers, rejectsByHeaders);
  }
  const index = yield* createIndex(indexed.keys());
  const image = isIndexed ? buildRowImage(indexed, payloadOf, deps.limits) : null;
  return new FilterProgram(
    record,
    [...payloads.values()].map(({ source }) => source),
    filters.length,
    filterAt,
    index,
    image === null ? null : yield* RowSelector.create(record, image, indexed.length, createIndex),
    new ProgramPrefilters(filters, parts, record, deps, kernel),
    stored !== undefined ? null : new UnpackedRecords(record, deps, compileUnpacked),
    { tape: deps.tape, headers: headerSource, keySlots, payloadOf },
  );
}

const NO_SLOT = -1;

function compileLeaf(filter: LoweredFilter, node: Leaf, parts: ProgramParts): Test {
  const slotOfLeaf = (leaf: ValueLeaf) => parts.slotFor(filter, leaf.source);
  const onTape = (leaf: ValueLeaf) => parts.tapeTests.test(filter, leaf);
  const typed = (leaf: ValueLeaf) => parts.typedOf(filter, leaf.source);
  switch (node.node) {
    case 'compare': {
      const test = needsTape(node) ? onTape(node) : compareTest(...slotOfLeaf(node), node, typed(node));
      if (node.byteWork === undefined) return test;
      const charge = compileLeaf(filter, createExactChargeLeaf(node), parts);
      return () => (charge() === FAULTED ? FAULTED : test());
    }
    case 'coerce':
      return coerceTest(...slotOfLeaf(node), node);
    case 'presence':
      return needsTape(node) ? onTape(node) : presenceTest(...slotOfLeaf(node), node);
    case 'text':
      return textTest(...slotOfLeaf(node), node, parts.deps.regex, typed(node));
    case 'some':
      return onTape(node);
    case 'constant':
      return constantTest(slotOfLeaf(node)[0], node);
    case 'expression':
      return expressionTest(filter, node, parts);
  }
}

class RunnableFilter {
  readonly test: Test;
  /** Replaces `test` for a record that contains ciphertext or a packed value (see `leaf-guards.ts`). */
  readonly guarded: Test;
  /** Null unless the filter reads the payload and decompresses compressed payloads. */
  readonly payload: Payload | null;
  readonly lacksTenant: LacksTenant | null;
  /** Whether the filter validates the whole header block, or only needs the content type. */
  readonly needsAllHeaders: boolean;
  readonly needsContentType: boolean;
  private readonly foreignPolicy: RecordPolicy;
  /** True for `auto`. A payload in a format that Winnow lacks, such as BSON, may be a match, so it is a fault. */
  private readonly acceptsAnyCodec: boolean;
  private readonly mismatchOutcome: Outcome;
  private readonly isQuickOnHeaders: boolean;
  /** A type mismatch is reported only if the record passes this test. Null if every mismatch is reported. */
  private readonly requirement: Test | null;

  constructor(
    filter: LoweredFilter,
    test: Test,
    guarded: Test,
    requirement: Test | null,
    payload: Payload | null,
    lacksTenant: LacksTenant | null,
  ) {
    this.lacksTenant = lacksTenant;
    this.payload = payload;
    this.guarded = guarded;
    this.requirement = requirement;
    this.test = test;
    this.needsAllHeaders = judgesHeaders(filter);
    this.isQuickOnHeaders = isQuickOnHeaders(filter.root);
    this.needsContentType = filter.heedsHeaders && readsPayload(filter.root);
    this.foreignPolicy = filter.foreignPolicy;
    this.acceptsAnyCodec = filter.codec === 'auto';
    this.mismatchOutcome = outcome(filter.mismatchPolicy === 'pass' ? FAULT : REJECTED, TYPE_MISMATCH);
  }

  /** True if the current header slots alone reject the record. Always false unless `isQuickOnHeaders` is true. */
  rejectsByHeaders(record: ProgramRecord, bytes: Uint8Array): boolean {
    if (!this.isQuickOnHeaders) return false;
    record.bytes = bytes;
    record.refillForQuickTest();
    return this.test() === NO_MATCH;
  }

  toOutcome(truth: TestResult, record: ProgramRecord): Outcome {
    switch (truth) {
      case MATCH:
        return outcome(SELECTED, NO_REASON);
      case FAULTED:
        return this.toFaultOutcome(record.fault);
      default:
        if (truth !== UNKNOWN || !record.mismatch) return outcome(REJECTED, NO_REASON);
        record.refill();
        return this.requirement === null || this.requirement() === MATCH
          ? this.mismatchOutcome
          : outcome(REJECTED, NO_REASON);
    }
  }

  /** Like `toOutcome`, for the result of `guarded`. */
  toGuardedOutcome(truth: TestResult, record: ProgramRecord): Outcome {
    const passesMismatch = record.mismatch && verdictOf(this.mismatchOutcome) === FAULT;
    const isOpen = truth === UNKNOWN ? !passesMismatch : truth === FAULTED && record.fault === MALFORMED;
    return isOpen && record.dependsOnPacked ? this.toFaultOutcome(PACKED) : this.toOutcome(truth, record);
  }

  /** Bad data is always a fault; the caller applies `fault_policy`. A record in another codec gets `foreign_policy`. */
  toFaultOutcome(reason: Reason): Outcome {
    if (reason === MISSING_SCHEMA_FAULT && this.foreignPolicy === 'pass') return outcome(FAULT, MISSING_SCHEMA);
    if (reason === FOREIGN_CODEC && this.acceptsAnyCodec && this.foreignPolicy !== 'pass')
      return outcome(FAULT, MALFORMED);
    return outcome(isDataFault(reason) || this.foreignPolicy === 'pass' ? FAULT : REJECTED, reason);
  }
}

const MALFORMED_BLOCK = outcome(FAULT, MALFORMED);

class FilterProgram implements InspectableProgram {
  readonly places: ProgramValueSources;
  readonly count: number;
  private readonly record: ProgramRecord;
  private readonly sources: readonly SlotSource[];
  private readonly filterAt: (i: number) => RunnableFilter;
  private readonly index: FilterIndex;
  private readonly rows: RowSelector | null;
  private readonly prefilters: ProgramPrefilters;
  private readonly unpacked: Pick<UnpackedRecords, 'evaluate'> | null;
  /** The prefilter of the current pass. */
  private prefilter: PassPrefilter | null = null;
  ruledOut = 0;
  unvalidated = 0;

  constructor(
    record: ProgramRecord,
    sources: readonly SlotSource[],
    count: number,
    filterAt: (i: number) => RunnableFilter,
    index: FilterIndex,
    rows: RowSelector | null,
    prefilters: ProgramPrefilters,
    unpacked: Pick<UnpackedRecords, 'evaluate'> | null,
    places: ProgramValueSources,
  ) {
    this.unpacked = unpacked;
    this.prefilters = prefilters;
    this.places = places;
    this.record = record;
    this.sources = sources;
    this.filterAt = filterAt;
    this.index = index;
    this.rows = rows;
    this.count = count;
  }

  get topic(): string {
    return this.record.topic;
  }

  set topic(topic: string) {
    if (topic === this.record.topic) return;
    this.record.topic = topic;
    this.record.topicBytes = new TextEncoder().encode(topic);
  }

  get partition(): number {
    return this.record.partition;
  }

  set partition(partition: number) {
    this.record.partition = partition;
  }

  get candidates(): Int32Array {
    return this.index.candidates;
  }

  setActive(i: number, isActive: boolean): void {
    this.index.setActive(i, isActive);
    this.rows?.setActive(i, isActive);
  }

  select(): number {
    const { index, prefilter } = this;
    this.record.work = 0;
    if (prefilter !== null) {
      if (this.countRuledOut(prefilter, this.record.marks & MARK_RULED_OUT ? 1 : 0) > 0) return 0;
      prefilter.letThrough();
    }
    const rows = this.chooseRowSelector();
    const judged = rows === null ? NOT_JUDGED : rows.select(index.candidates);
    const count = judged === NOT_JUDGED ? index.select() : judged;
    // The index and the row selector may have compared ciphertext or missed a packed value. If the record has either,
    // all active filters are candidates.
    return this.record.needsGuards ? index.selectAll() : count;
  }

  get work(): number {
    return this.record.work;
  }

  prefilterFor(filters?: readonly number[]): Prefilter | null {
    this.ruledOut = 0;
    this.unvalidated = 0;
    return (this.prefilter = this.prefilters.of(filters));
  }

  get evaluatedInSkipping(): number {
    return this.index.evaluations;
  }

  skipRejected(frames: FrameTable, bytes: Uint8Array, from: number, end: number): number {
    const { index, prefilter } = this;
    if (prefilter !== null) {
      // Handle only the leading rows that have the same mark: either all are ruled out, or none is.
      const { marks } = frames;
      const mark = marks[from]! & MARK_RULED_OUT;
      let past = from + 1;
      while (past < end && (marks[past]! & MARK_RULED_OUT) === mark) past += 1;
      index.evaluations = 0;
      if (this.countRuledOut(prefilter, mark === 0 ? 0 : past - from) > 0) return past - from;
      end = past;
    }
    const rows = this.chooseRowSelector();
    if (!(rows ?? index).maySkipRejected) return 0;
    if (rows === null && index.testsHeadersOnly) {
      const count = index.skipRejected(frames, bytes, from, end) - from;
      prefilter?.passed(count, 0);
      return count;
    }
    const { payloadStarts, payloadEnds, frameEnds, marks } = frames;
    let row = from;
    for (; row < end; row++) {
      frames.row = row;
      this.begin(bytes, payloadStarts[row]!, payloadEnds[row]!, payloadEnds[row]!, frameEnds[row]!, marks[row]!);
      // After much work, the caller must read the clock.
      if (this.select() > 0 || this.record.work > QUICK_WORK_MAX) break;
      if (rows === null || prefilter?.isIdle === false) continue;
      const skipped = rows.skipAlike(end - row - 1);
      prefilter?.passed(skipped, 0);
      row += skipped;
    }
    return row - from;
  }

  /**
   * Returns the row selector, or null if it isn't worth using. A working prefilter lets only isolated rows through, and
   * for one row and one filter, closures are faster than a call into the kernel.
   */
  private chooseRowSelector(): RowSelector | null {
    const { rows } = this;
    return rows?.isSingle === true && this.prefilter?.isIdle === false ? null : rows;
  }

  private countRuledOut(prefilter: PassPrefilter, count: number): number {
    this.ruledOut = count;
    this.unvalidated = prefilter.validates ? 0 : count;
    prefilter.passed(count, count);
    return count;
  }

  begin(
    bytes: Uint8Array,
    payloadStart: number,
    payloadEnd: number,
    headersStart: number,
    headersEnd: number,
    marks = 0,
    entry?: LogEntry,
  ): void {
    this.record.begin(bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, entry);
    for (let index = 0; index < this.sources.length; index++) this.sources[index]!.begin();
  }

  truthOf(i: number): TestResult {
    const { record } = this;
    record.mismatch = false;
    record.work = 0;
    record.refillForQuickTest();
    const truth = this.filterAt(i).test();
    return record.mismatch ? FAULTED : truth;
  }

  evaluate(i: number): Outcome {
    this.record.work = 0;
    const isSelected = this.index.selects(i) || this.rows?.selects(i) === true;
    if (isSelected && !this.record.needsGuards) return outcome(SELECTED, NO_REASON);
    const filter = this.filterAt(i);
    const { record } = this;
    if (filter.needsAllHeaders) {
      if (!record.hasHeaders()) return MALFORMED_BLOCK;
    } else if (filter.needsContentType) {
      if (!record.isContentTypeJudged()) return MALFORMED_BLOCK;
    }
    record.refill();
    record.mismatch = false;
    // `test` itself may set `needsGuards` while it reads the record, so the flag is checked again afterwards.
    const truth: TestResult = record.needsGuards ? FAULTED : filter.test();
    if (record.needsGuards) return this.evaluateGuarded(i);
    const result = filter.toOutcome(truth, record);
    return this.isIgnorableFault(i, result) ? outcome(REJECTED, reasonOf(result)) : result;
  }

  private evaluateGuarded(i: number): Outcome {
    const filter = this.filterAt(i);
    const { record } = this;
    record.mismatch = record.dependsOnPacked = false;
    record.refill();
    const stored = filter.toGuardedOutcome(filter.guarded(), record);
    const isCompressed = filter.payload?.isCompressed() === true;
    const unpacked = isCompressed ? this.unpacked?.evaluate(i) : undefined;
    if (unpacked !== undefined) return unpacked;
    // A text that is missing from compressed bytes may still be in the payload.
    return !isCompressed && this.isIgnorableFault(i, stored) ? outcome(REJECTED, reasonOf(stored)) : stored;
  }

  private isIgnorableFault(i: number, result: Outcome): boolean {
    if (verdictOf(result) !== FAULT) return false;
    return (
      this.prefilters.mayIgnoreFault(i, reasonOf(result)) || this.filterAt(i).lacksTenant?.(reasonOf(result)) === true
    );
  }
}
