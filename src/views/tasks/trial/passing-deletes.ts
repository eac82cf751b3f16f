/**
 * Warns of a private view whose filter selects some rows, but passes the deletes or tombstones of all rows, as
 * `org == "acme" || payload == null` does (docs/contract/filter-check.md "Deletes and tombstones").
 *
 * It needs no sampled records. A condition that reads only what all deletes have in common is evaluated on a made-up
 * delete (a `Model`). Every other condition is assumed to fail, as it may for another tenant's row. If the filter still
 * matches, it passes every delete.
 */
import { CHANGE_FEEDS, DEBEZIUM, FLATTENED, OTHER_DELETE_MARKS } from '../../../core/record/change-feeds.js';
import type { HeaderValue } from '../../../core/record/header-value.js';
import { type Path, pathKey } from '../../../core/record/path.js';
import {
  type EvaluationLimits,
  type Leaf,
  type LoweredFilter,
  type Predicate,
  sourcesOf,
} from '../../../engine/filter/ir.js';
import type { Evaluator } from '../../../engine/filter/reference/evaluate.js';
import type { Finding } from '../../../api/filter-request.js';
import { findingAt } from '../../../api/findings.js';
import type { LocatedMark } from './feed-sample.js';
import { type IsEvent, mayMatch, namesIn, type Test, testsOf } from './private-notes.js';

type Source = ReturnType<typeof sourcesOf>[number];

/** The fields of a delete, by name. An undefined one is missing. */
type Model = Readonly<Record<string, unknown>>;

/** Whether a test holds for a record with this payload, and with the headers of a delete. */
export type HoldsFor = (test: Test, payload: Model | null) => boolean;

/** The "marks" that identify a delete on any topic, such as `op` = "d". Maxwell's `type` counts only in its feed. */
const MARKS = [...DEBEZIUM.deleteMarks, ...FLATTENED.deleteMarks, ...OTHER_DELETE_MARKS];
const MARK_HEADERS = new Map<string, HeaderValue>(
  MARKS.map(({ path, values }) => [path[0]!, { kind: 'string', value: String(values[0]) }]),
);

const { row: ROW, oldRow: OLD_ROW } = DEBEZIUM;

/** Converters differ in how they write an absent row and a flag. */
const DELETES: readonly Model[] = [
  { ...modelOf(MARKS.map(({ path, values }) => ({ path, value: values[0]! }))), [OLD_ROW]: {}, [ROW]: null },
  { ...modelOf(MARKS.map(({ path, values }) => ({ path, value: values.at(-1)! }))), [OLD_ROW]: {} },
];

const OF_TOMBSTONES =
  'The filter passes every tombstone, so readers get the keys of records that it rejects. To pass only their own, ' +
  'test the key, as in `record.key.org == "acme" && (…)`, and on a compacted topic nothing else. If the key ' +
  "doesn't tell whose a tombstone is, pass none: require a field of the payload.";
const OF_DELETES =
  'The filter passes every delete, so readers get the keys and old values of rows that it rejects. To pass only ' +
  'their own, test the key, as in `record.key.org == "acme" && (…)`, or the deleted row, as in ' +
  '`… || (op == "d" && before != null && before.org == "acme")`.';

const OF_DELETED_ROWS =
  'The filter passes every delete, so readers get the values of rows that it rejects. In this feed, a delete has its ' +
  'row where other changes have theirs. So remove the condition that asks for deletes: the test of the row passes ' +
  "the readers' own, if the database logs whole rows.";

export function modelJudge(
  { readerSchema: _reader, ...filter }: LoweredFilter,
  evaluatorOf: (filter: LoweredFilter) => Evaluator,
  limits: EvaluationLimits,
): HoldsFor {
  let evaluator: Evaluator | undefined;
  return ({ leaf, wanted }, model) => {
    evaluator ??= evaluatorOf({ ...filter, codec: 'json', schemaRefs: [] });
    const payload = model && Buffer.from(JSON.stringify(model));
    return evaluator.truthOfLeaf(leaf, evaluator.read({ headers: () => MARK_HEADERS, payload }, limits)!) === wanted;
  };
}

/**
 * `seen` are the delete marks found in the topic, if its deletes carry the row where other events do. It is undefined
 * if there was no record or schema to look at.
 */
export function deleteFindings(
  root: Predicate,
  holdsFor: HoldsFor,
  isEvent: IsEvent,
  seen: readonly LocatedMark[] | undefined,
): Finding[] {
  const tests = testsOf(root);
  const marks = seen ?? marksMeantBy(tests);
  const ofRows = tests.filter(({ leaf }) => !sourcesOf(leaf).every((source) => tellsKind(source, leaf, marks)));
  // A filter such as `op != "r"` selects only kinds of events, so it withholds no row from its readers.
  if (ofRows.length === 0) return [];

  const inDeletedRows = marks.map(
    (mark) =>
      (test: Test): boolean =>
        sourcesOf(test.leaf).every((source) => isMark(source, [mark])) && holdsFor(test, modelOf([mark])),
  );
  const inTombstone = (test: Test): boolean =>
    sourcesOf(test.leaf).every((source) => pathOf(source) !== undefined) && holdsFor(test, null);
  const inDeletes = DELETES.map((model) => (test: Test): boolean => {
    const payload = payloadFor(test.leaf, model, isEvent);
    return payload !== undefined && holdsFor(test, payload);
  });
  const findingsOf = (hint: string, kinds: readonly ((test: Test) => boolean)[]): Finding[] => {
    const holds = kinds.find((kind) => mayMatch(root, kind));
    if (holds === undefined) return [];
    // `!has(refund)` passes tombstones too. But it only rules some records out, and asks for no delete.
    const onlyExcludes =
      ofRows.length === tests.length && tests.every((test) => holds(test) && test.leaf.node !== 'expression');
    // Without a record, the topic may have other events with a `data` and a `type`.
    const isGuess = kinds === inDeletedRows && seen === undefined;
    return [findingAt(onlyExcludes || isGuess ? 'note' : 'mistake', 'deletes_pass', hint)];
  };
  const ofDeletes = [...findingsOf(OF_DELETED_ROWS, inDeletedRows), ...findingsOf(OF_DELETES, inDeletes)];
  const told = ofDeletes.find(({ level }) => level === 'mistake') ?? ofDeletes[0];
  return [...(told ? [told] : []), ...findingsOf(OF_TOMBSTONES, [inTombstone])];
}

/** True if the filter can match a delete that has these marks and its row. */
export function mayMatchDelete(root: Predicate, holdsFor: HoldsFor, marks: readonly LocatedMark[]): boolean {
  return mayMatch(root, (test) => {
    const sources = sourcesOf(test.leaf);
    if (sources.every((source) => tellsKind(source, test.leaf, marks))) return holdsFor(test, modelOf(marks));
    return !sources.some((source) => isMark(source, marks));
  });
}

/**
 * Guesses the delete marks without a sample: those of each format whose row field, such as `data`, the filter reads.
 */
function marksMeantBy(tests: readonly Test[]): LocatedMark[] {
  const read = new Set(tests.flatMap(({ leaf }) => sourcesOf(leaf).flatMap((source) => pathOf(source)?.[0] ?? [])));
  const feeds = CHANGE_FEEDS.filter(({ row, deleteHasRow }) => deleteHasRow && row !== undefined && read.has(row));
  return feeds.flatMap(({ deleteMarks }) => deleteMarks.map(({ path, values }) => ({ path, value: values[0]! })));
}

/** True if the condition `leaf` learns from `source` only the kind of record, such as a delete, and not its owner. */
export function tellsKind(source: Source, leaf: Leaf, marks: readonly LocatedMark[] = []): boolean {
  if (source.from === 'header') return MARK_HEADERS.has(source.key);
  const path = pathOf(source);
  if (path === undefined) return false;
  const name = String(path.at(-1) ?? 'payload');
  return (
    MARK_HEADERS.has(name) || isMark(source, marks) || (isNullTest(leaf) && ['payload', OLD_ROW, ROW].includes(name))
  );
}

function isMark(source: Source, marks: readonly LocatedMark[]): boolean {
  const path = pathOf(source);
  return path !== undefined && marks.some((mark) => pathKey(mark.path) === pathKey(path));
}

/** The marks of one feed are members of one object. */
function modelOf(marks: readonly LocatedMark[]): Model {
  const members = Object.fromEntries(marks.map(({ path, value }) => [path.at(-1), value]));
  return inside(marks[0]!.path.slice(0, -1), members);
}

function inside(envelope: readonly string[], model: Model): Model {
  return envelope.reduceRight<Model>((inner, name) => ({ [name]: inner }), model);
}

function isNullTest(leaf: Leaf): boolean {
  return leaf.node === 'presence' || (leaf.node === 'compare' && leaf.literals.every(({ kind }) => kind === 'null'));
}

/** Returns a made-up delete for the condition `leaf`, or undefined if it reads fields that vary between deletes. */
function payloadFor(leaf: Leaf, model: Model, isEvent: IsEvent): Model | undefined {
  let envelope: readonly string[] = [];
  for (const source of sourcesOf(leaf)) {
    const names = namesIn(pathOf(source) ?? []);
    const image = names.findIndex((name) => name === OLD_ROW || name === ROW);
    if (names[image] !== ROW && !tellsKind(source, leaf)) return undefined;
    // If the path has neither `before` nor `after`, its last name is a delete mark such as `op`.
    envelope = names.slice(0, image < 0 ? -1 : image);
    if (image >= 0 && !isEvent(envelope, OLD_ROW)) return undefined;
  }
  return inside(envelope, model);
}

function pathOf(source: Source): Path | undefined {
  return source.from === 'payload' || source.from === 'within' ? source.path : undefined;
}
