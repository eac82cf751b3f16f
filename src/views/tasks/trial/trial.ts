/**
 * Runs one time slice of a trial, which is a dry run of a view: it rewrites recent records of the source topic with the
 * view's own `keep`, `hide` and `hash` code, and compares each stored record with what would be delivered
 * (docs/contract/filter-check.md "Hidden fields").
 *
 * Invariants:
 * - No record stops the trial. A record that must wait for a schema is evaluated again, and is counted only then.
 * - Values of records appear in the result only in the example records that the caller asked for.
 */
import { compileSchema, messagesOf, type WriterSchema } from '../../../engine/codec/codecs.js';
import { asRefusal } from '../../../core/error-codes.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { type ChangeFeed, DEBEZIUM } from '../../../core/record/change-feeds.js';
import { FAULT, NO_REASON, type Outcome, outcome, REASON_NAMES } from '../../../core/record/verdict.js';
import { reasonOf, REJECTED, SCHEMA_PENDING, SELECTED, verdictOf } from '../../../core/record/verdict.js';
import { Hints } from '../../../engine/filter/advice/hints.js';
import { addToHints, suspectsOfFilter } from '../../../engine/scan/hints/rules.js';
import type { Datum } from '../../../engine/filter/reference/decode-by-schema.js';
import type { LoweredFilter } from '../../../engine/filter/ir.js';
import { Evaluator } from '../../../engine/filter/reference/evaluate.js';
import type { TableJudge } from '../../../engine/filter/table/table-judge.js';
import type { RecordPart, RecordRules } from '../../../engine/rewrite/field-rule.js';
import { stringsEmptied } from '../../../engine/rewrite/emptied-strings.js';
import type { FrameCursor } from '../../../engine/source/frame-cursor.js';
import type { Finding } from '../../../api/filter-request.js';
import type { Trial } from '../../../api/trial.js';
import type { CompiledScan, ScanCompiler } from '../../../engine/scan/compile/compile.js';
import { pathsOf, type RecordPath, rulesOf } from '../../../engine/scan/plan/field-lists.js';
import { REWRITTEN_CODECS } from '../../../engine/scan/compile/hiding.js';
import { sharedDecoders } from '../../../engine/scan/compile/payload-decoders.js';
import { type Found, foundOf, writeRecordFrame } from '../../../engine/scan/describe/describe-records.js';
import { RecordDecoder } from '../../../engine/scan/describe/record-decoder.js';
import { faultFacts, faultMembers } from '../../../engine/scan/fault-detail.js';
import { type Fate, Output } from '../../../engine/scan/output.js';
import type { SubjectSchemas } from '../../../engine/scan/plan/subject-schemas.js';
import { planReading } from '../../../engine/scan/plan/plan-filter.js';
import { copyOf } from '../../../engine/scan/preview/explained-record.js';
import { ExplainingProgram } from '../../../engine/scan/preview/explaining-program.js';
import { explainSlice, progressMembers } from '../../../engine/scan/preview/preview.js';
import type { SliceRunner } from '../../../engine/scan/slice.js';
import type { ExplainReply, ScanState, WorkerReply } from '../../../engine/scan/task.js';
import { columnFindings, columnNoter, oldestRowNotes } from './changed-columns.js';
import { consumerFindings } from './consumer-findings.js';
import { type Effects, noEffects, NOTED_MAX, noteEffects } from './effects.js';
import { elementFindings } from './element-tests.js';
import { feedFindings } from './feed-findings.js';
import { emptyFeedSample, noteFeed, noteTableFault } from './feed-sample.js';
import { type Field, fieldsOf, type FieldTree } from './field-tree.js';
import { noVersions, VersionComparer } from './former-names.js';
import { noteEmptied, noteHashed } from './hash-traps.js';
import { keepListFindings, noteSeenFields, startSeenFields } from './keep-list.js';
import { allMissing, seekPaths } from './missing-paths.js';
import { obviousJudge } from './obvious-judge.js';
import { noteNamesakes } from './part-namesakes.js';
import { deleteFindings, type HoldsFor, mayMatchDelete, modelJudge } from './passing-deletes.js';
import { gapNotes, type IsEvent, passingGaps, rejectedRowNotes } from './private-notes.js';
import { recordTree } from './record-tree.js';
import { findOldRows } from './row-versions.js';
import { noteSchemaTraps } from './schema-traps.js';
import { likelyType, schemaTree } from './schema-tree.js';
import { trialFindings } from './trial-findings.js';
import type { TrialFound, TrialTask } from './trial-task.js';
import { noteTypeHeaders } from './type-headers.js';
import { isPending } from '../../../engine/scan/preview/fields.js';

/** A binary key can look as if it began with a schema id. After this many registry lookups, keys stay undecoded. */
const KEY_LOOKUPS_MAX = 16;

/** The example records are copied between threads for every slice, so their values are cut at a few screens. */
const FORM = { valueBytesMax: 16 * 1024, isText: true, hasRaw: false, isRegistryDown: false };

const AS_STORED = outcome(SELECTED, NO_REASON);
const PENDING = outcome(FAULT, SCHEMA_PENDING);

/** Cached, because parsing long lists takes longer than a slice, which would then get through only one record. */
const listsOf = onceForEach((scan: CompiledScan): { paths: readonly RecordPath[]; rules: RecordRules } => {
  const paths = pathsOf(scan.spec.filters[0]!);
  return { paths, rules: rulesOf(paths) };
});

/** Runs one slice. Never throws. */
export function trialSlice(runner: SliceRunner, task: TrialTask): WorkerReply<ExplainReply<TrialFound, Trial>> {
  let program: TrialProgram;
  return explainSlice(runner, task.slice, {
    get found() {
      return program.found;
    },
    entry: (entry) => entry,
    program: (scan, cursor) => (program = new TrialProgram(runner.compiler, scan, cursor, task)),
    answer: (state) => program.answer(state),
  });
}

class TrialProgram extends ExplainingProgram {
  readonly found: TrialFound;
  private readonly scan: CompiledScan;
  private readonly cursor: FrameCursor;
  private readonly task: TrialTask;
  private readonly output: Output;
  private readonly paths: readonly RecordPath[];
  private readonly rules: RecordRules;
  private readonly evaluatorOf: (filter: LoweredFilter) => Evaluator;
  private readonly evaluator: Evaluator;
  private readonly table: TableJudge | undefined;
  private readonly noteColumns: ReturnType<typeof columnNoter> | undefined;
  private readonly decoder: RecordDecoder;
  private readonly hints: Hints;
  private readonly comparer: VersionComparer;

  constructor(compiler: ScanCompiler, scan: CompiledScan, cursor: FrameCursor, task: TrialTask) {
    super(compiler.limits);
    this.scan = scan;
    this.cursor = cursor;
    this.task = task;
    const entry = scan.entries[0]!;
    const filter = scan.spec.filters[0]!;
    const { lowered } = entry;
    const { codec, schemaRefs } = lowered;
    const { regex } = compiler;
    this.output = new Output(entry, faultFacts(scan.schemas, compiler.limits));
    ({ paths: this.paths, rules: this.rules } = listsOf(scan));
    const decoders = sharedDecoders(scan.schemas);
    this.evaluatorOf = (one) => new Evaluator(one, decoders(one), regex);
    this.evaluator = this.evaluatorOf(lowered);
    const doubting = { ...lowered, table: { sinceMicros: 0, isPrivate: true } };
    this.table = lowered.asTable && obviousJudge(doubting, this.evaluatorOf, () => this.record, this.limits);
    this.noteColumns = lowered.asTable && columnNoter(lowered, scan.schemas, regex);
    const reading =
      codec === 'headers_only' ? {} : { codec, ...(schemaRefs.length > 0 && { schema_refs: [...schemaRefs] }) };
    this.decoder = new RecordDecoder(compiler, planReading(reading), scan.spec.schemas);
    const suspects = suspectsOfFilter(filter.dialect, lowered, regex).filter(({ isSearch }) => !isSearch);
    this.hints = new Hints(suspects, regex, task.found?.hints, { mayQuote: this.paths.length === 0 });
    this.found = { ...(task.found ?? nothingFound(this.paths, task)), hints: this.hints.state };
    this.comparer = new VersionComparer(this.found.versions, this.paths, this.rules);
    if (task.found === null) this.tryWithoutRecords();
  }

  evaluate(): Outcome {
    const { found, evaluator, record, limits, cursor, output } = this;
    const judged = this.table?.judge(cursor.frame.marks) ?? evaluator.evaluate(record, limits);
    const stored = this.recordIn(cursor);
    const tree = this.treeOf(stored);
    if (tree === undefined || reasonOf(judged) === SCHEMA_PENDING) return PENDING;
    const isMatch = verdictOf(judged) === SELECTED;
    const isTried = isMatch || (judged === outcome(REJECTED, NO_REASON) && found.ofMatches.records === 0);
    const emptiedBefore = stringsEmptied();
    const fate = isTried && output.take(isMatch ? judged : AS_STORED, cursor.bytes, cursor.frame);
    if (fate && output.reason === SCHEMA_PENDING) return PENDING;

    const before = this.seekIn(tree);
    this.noteSeen(stored, before);
    noteFeed(found.feed, before, judged === AS_STORED);
    noteTableFault(found.feed, reasonOf(judged));
    this.noteColumns?.(found.columns, {
      record,
      judged,
      datum: evaluator.read(record, limits)?.datum,
      inDoubt: this.table!.columnsInDoubt(cursor.frame.marks),
      unguarded: this.table!.unguardedColumns?.() ?? [],
    });
    if (record.payload === null) found.feed.tombstones += 1;
    if (record.key) found.feed.hasKeys = true;
    else found.feed.keyless += 1;
    noteHashed(found.traps, before, tree.encrypted ?? {});
    addToHints(this.hints, evaluator, record, limits);
    if (fate) {
      const effects = isMatch ? found.ofMatches : found.ofRejected;
      effects.records += 1;
      effects.emptied += stringsEmptied() - emptiedBefore;
      noteTypeHeaders(found.lostTypeHeaders, before);
      effects.hasKeys ||= Boolean(record.key);
      if (output.reason === NO_REASON) this.compare(effects, stored, before);
      else this.noteFault(effects, fate);
    }
    return outcome(REJECTED, NO_REASON);
  }

  answer(state: ScanState): Trial {
    const { isPrivate } = this.task;
    const filter = this.scan.entries[0]!.lowered;
    const holdsFor = modelJudge(filter, this.evaluatorOf, this.limits);
    const { deleteMarks } = this.found.feed;
    const keepsDeletes = deleteMarks.length > 0 && mayMatchDelete(filter.root, holdsFor, deleteMarks);
    if (this.found.ofMatches.records > 0) this.hints.clearOptionalFields();
    const hints = this.hints.sentences();
    const needsWholePayload = hints.some((hint) => hint.includes('`json(payload)'));
    const view = { filter, rules: this.rules, isPrivate, mayMatchDelete: keepsDeletes, needsWholePayload };
    return {
      ...progressMembers(this.scan.spec, state),
      policy: this.scan.entries[0]!.policy.policy,
      findings: [
        ...keepListFindings(this.found, this.paths, REWRITTEN_CODECS.includes(filter.codec)),
        ...trialFindings(this.found, this.paths, this.task),
      ],
      ofReaders: [
        ...this.privateFindings(holdsFor),
        ...feedFindings(this.found.feed, view),
        ...columnFindings(this.found.columns, isPrivate),
      ],
      ofOldest: oldestRowNotes(this.found.columns, isPrivate),
      hints,
      optional_hints: this.hints.optionalFields(),
      advisory_hints: this.hints.advisory(),
      records: this.found.records.map((text) => JSON.parse(text)),
    };
  }

  private tryWithoutRecords(): void {
    const { found, paths, scan } = this;
    const declared = this.trySchemas();
    noteFeed(found.feed, declared);
    if (!this.task.isPrivate) return;
    found.privateNotes = gapNotes(passingGaps(scan.entries[0]!.lowered.root, declared), scan.spec.filters[0]!.dialect);
    if (found.seen) noteSeenFields(found.seen, paths, declared);
  }

  private privateFindings(holdsFor: HoldsFor): Finding[] {
    if (!this.task.isPrivate) return [];
    const { events, feed, knowsPayload, privateNotes } = this.found;
    const isEvent: IsEvent = (steps, oldRow) => !knowsPayload || events.has(JSON.stringify([...steps, oldRow]));
    const { root, asTable } = this.scan.entries[0]!.lowered;
    const kind: ChangeFeed = feed.kind ?? DEBEZIUM;
    const rows = kind.hasRowLists ? [...feed.event!, kind.row!] : undefined;
    const ofAnyForm = [...elementFindings(root, this.rules.payload, rows), ...privateNotes];
    // `as_table = "debezium"` delivers only rows that match, so the checks below don't apply.
    if (asTable === 'debezium') return ofAnyForm;
    // Always check for Debezium's `before` and `after`, which are also recognized when nested in other records.
    const feeds = kind.name === DEBEZIUM.name ? [DEBEZIUM] : [DEBEZIUM, kind];
    return [
      ...deleteFindings(root, holdsFor, isEvent, knowsPayload ? feed.deleteMarks : undefined),
      ...feeds.flatMap((one) => [
        ...rejectedRowNotes(one, 'row', root, this.rules.payload, this.paths, isEvent),
        ...rejectedRowNotes(one, 'oldRow', root, this.rules.payload, this.paths, isEvent),
      ]),
      ...ofAnyForm,
    ];
  }

  /** Returns the fields of the payload's latest schema. */
  private trySchemas(): Field[] {
    const { found, paths } = this;
    const { schema } = this.task.latest;
    try {
      for (const part of ['payload', 'key'] as const) {
        const source = this.subjectOf(part).schema?.source;
        if (source)
          this.comparer.add(part, 'latest', () => likelyType(compileSchema(source), paths, part), this.subjectOf(part));
      }
      if (schema === undefined) return [];
      const fields = this.seekIn(schemaTree(schema, paths));
      noteEffects(found.ofSchema, paths, fields, fields);
      found.ofConsumers = consumerFindings(schema, fields, this.scan.schemas.options.isGlue === true);
      noteSchemaTraps(found.traps, schema, fields);
      for (const { rule, within, contents } of fields) {
        const hasNoText = contents.length > 0 && !contents.some(({ mayBeText }) => mayBeText);
        if (rule.action === 'hash' && within === undefined && hasNoText) found.unhashable.add(rule.path);
      }
      return fields;
    } catch (thrown) {
      found.schemaFailure = asRefusal(thrown).problem.detail.split('\n')[0];
      return [];
    }
  }

  private noteSeen(stored: Found, fields: readonly Field[]): void {
    const { seen } = this.found;
    if (seen === undefined) return;
    const isTyped =
      this.task.latest.schema === undefined && this.decoder.readingOf(stored).shown.datum?.writer !== undefined;
    seen.hasRecords = true;
    noteSeenFields(seen, this.paths, fields, isTyped);
  }

  private subjectOf(part: RecordPart): SubjectSchemas {
    return part === 'key' ? this.task.ofKeys : this.task.latest;
  }

  /** Adds a record's own schema to the versions compared, because it may be under another subject, or under none. */
  private noteSchema(part: RecordPart, datum: Datum | null): void {
    if (datum?.writer === undefined) return;
    const { id, typeName } = datum.writer;
    const find = (): WriterSchema | undefined => {
      const found = this.scan.schemas.named(datum.name ?? id ?? '');
      const schema = typeof found === 'object' && found.id === id ? found.schema : null;
      if (schema?.family !== 'protobuf') return schema ?? undefined;
      return messagesOf(schema).find((message) => message.family === 'protobuf' && message.root.name === typeName);
    };
    this.comparer.add(part, `${datum.name ?? id} ${typeName}`, find, this.subjectOf(part));
  }

  /** Looks for the paths that are still missing, and returns the tree's fields. */
  private seekIn(tree: FieldTree): Field[] {
    const { fields, isCut } = fieldsOf(tree, this.rules);
    const { found, paths } = this;
    found.isCut ||= isCut;
    found.knowsPayload ||= tree.payload !== undefined;
    seekPaths(found.missing, paths, tree, fields);
    noteNamesakes(found.namesakes, paths, fields);
    for (const { steps } of findOldRows(fields))
      if (found.events.size < NOTED_MAX) found.events.add(JSON.stringify(steps));
    return fields;
  }

  private compare(effects: Effects, stored: Found, before: readonly Field[]): void {
    const { found, decoder } = this;
    const rewritten = this.recordIn(this.output);
    const tree = this.treeOf(rewritten) ?? {};
    const after = fieldsOf(tree, this.rules, false).fields;
    noteEffects(effects, this.paths, before, after);
    noteEmptied(found.traps, after, tree.encrypted ?? {});
    if (effects !== found.ofMatches || found.records.length >= this.task.maxRecords) return;
    const textOf = (one: Found): string => writeRecordFrame(one, decoder.readableKey(one), decoder, FORM);
    found.records.push(`{"before":${textOf(stored)},"after":${textOf(rewritten)}}`);
  }

  private noteFault({ faults }: Effects, fate: Fate): void {
    const reason = REASON_NAMES[this.output.reason];
    if (!faults.has(reason)) {
      const first = { reason, ...faultMembers(this.output.describeFault()) };
      faults.set(reason, { first, stops: fate === 'stop', records: 0 });
    }
    faults.get(reason)!.records += 1;
  }

  /** Copies the record out of its frame. The format is fixed, because a view's source is always a Kafka topic. */
  private recordIn({ bytes, frame }: Pick<FrameCursor, 'bytes' | 'frame'>): Found {
    const own = copyOf(bytes.subarray(frame.frameStart, frame.frameEnd));
    return foundOf({ partition: this.partition, offset: frame.offset, format: 'kafka', hasPayload: true, frame: own });
  }

  /** Returns undefined if a schema must be fetched first. */
  private treeOf(one: Found): FieldTree | undefined {
    const reading = this.decoder.readingOf(one).shown;
    const key = this.found.keyLookups < KEY_LOOKUPS_MAX ? reading.keyDatum : null;
    if (isPending(key)) this.found.keyLookups += 1;
    if (isPending(reading.datum) || isPending(key)) return undefined;
    this.noteSchema('payload', reading.datum);
    this.noteSchema('key', key);
    return recordTree(one.record, reading.datum, key);
  }
}

function nothingFound(paths: readonly RecordPath[], { latest, ofKeys, isPrivate }: TrialTask): TrialFound {
  return {
    missing: allMissing(paths),
    ofSchema: noEffects(),
    ofMatches: noEffects(),
    ofRejected: noEffects(),
    unhashable: new Set(),
    namesakes: new Map(),
    versions: { ...noVersions(), isCut: [latest, ofKeys].some(({ earlier }) => earlier?.isTruncated) },
    events: new Set(),
    feed: emptyFeedSample(),
    columns: { tables: new Map(), defaults: new Set(), infiniteDates: new Set() },
    knowsPayload: false,
    privateNotes: [],
    seen: isPrivate ? startSeenFields(paths) : undefined,
    traps: new Map(),
    lostTypeHeaders: new Map(),
    ofConsumers: [],
    schemaFailure: latest.failure ?? ofKeys.failure,
    isCut: false,
    keyLookups: 0,
    records: [],
  };
}
