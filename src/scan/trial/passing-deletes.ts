/**
 * Finds a private view whose filter chooses rows, but passes the deletes or tombstones of all rows, as in
 * `org == "acme" || payload == null` (docs/contract/filter-check.md "Deletes and tombstones").
 *
 * It needs no sample. A test that reads only what all deletes have in common is run on a model of one. Every other test
 * is taken to fail, as it may for another tenant's row. If the filter still matches, it passes every delete.
 */
import type { HeaderValue } from '../../core/record/header-value.js';
import type { Path } from '../../core/record/path.js';
import { type EvaluationLimits, type Leaf, type LoweredFilter, sourcesOf } from '../../filter/ir.js';
import type { Evaluator } from '../../filter/oracle/evaluate.js';
import type { Finding } from '../../wire/filter-request.js';
import { findingAt } from '../../wire/findings.js';
import { type IsEvent, mayMatch, namesIn, type Test, testsOf } from './private-notes.js';

type Source = ReturnType<typeof sourcesOf>[number];

/** The fields of a delete, by name. An undefined one is missing. */
type Model = Readonly<Record<string, unknown>>;

/** How a delete is marked by Debezium, also flattened, and by GoldenGate, AWS DMS and MongoDB's change streams. */
const MARKS = { op: 'd', __op: 'd', __deleted: 'true', op_type: 'D', Op: 'D', operationType: 'delete' };
const MARK_HEADERS = new Map<string, HeaderValue>(
  Object.entries(MARKS).map(([name, value]) => [name, { kind: 'string', value }]),
);

/** Converters differ in how they write an absent row and a flag. */
const DELETES: readonly Model[] = [
  { ...MARKS, before: {}, after: null },
  { ...MARKS, before: {}, after: undefined, __deleted: true },
];

const OF_TOMBSTONES =
  'The filter passes every tombstone, so readers get the keys of records that it rejects. To pass only their own, ' +
  'test the key, as in `record.key.org == "acme" && (…)`, and on a compacted topic nothing else. If the key ' +
  "doesn't tell whose a tombstone is, pass none: require a field of the payload.";
const OF_DELETES =
  'The filter passes every delete, so readers get the keys and old values of rows that it rejects. To pass only ' +
  'their own, test the key, as in `record.key.org == "acme" && (…)`, or the deleted row, as in ' +
  '`… || (op == "d" && before != null && before.org == "acme")`.';

export function deleteFindings(
  { readerSchema: _reader, ...filter }: LoweredFilter,
  evaluatorOf: (filter: LoweredFilter) => Evaluator,
  limits: EvaluationLimits,
  isEvent: IsEvent,
): Finding[] {
  const tests = testsOf(filter.root);
  const ofRows = tests.filter(({ leaf }) => !sourcesOf(leaf).every((source) => tellsKind(source, leaf)));
  // A filter such as `op != "r"` keeps no row from its readers.
  if (ofRows.length === 0) return [];
  const evaluator = evaluatorOf({ ...filter, codec: 'json', schemaRefs: [] });
  const holdsFor = ({ leaf, wanted }: Test, payload: Uint8Array | null): boolean =>
    evaluator.truthOfLeaf(leaf, evaluator.read({ headers: () => MARK_HEADERS, payload }, limits)!) === wanted;

  const inTombstone = (test: Test): boolean =>
    sourcesOf(test.leaf).every((source) => pathOf(source) !== undefined) && holdsFor(test, null);
  const inDeletes = DELETES.map((model) => (test: Test): boolean => {
    const payload = payloadFor(test.leaf, model, isEvent);
    return payload !== undefined && holdsFor(test, payload);
  });
  const findingsOf = (hint: string, kinds: readonly ((test: Test) => boolean)[]): Finding[] => {
    const holds = kinds.find((kind) => mayMatch(filter.root, kind));
    if (holds === undefined) return [];
    // `!has(refund)` passes tombstones too. But it only rules some records out, and asks for no delete.
    const onlyExcludes =
      ofRows.length === tests.length && tests.every((test) => holds(test) && test.leaf.node !== 'expression');
    return [findingAt(onlyExcludes ? 'note' : 'mistake', 'deletes_pass', hint)];
  };
  return [...findingsOf(OF_DELETES, inDeletes), ...findingsOf(OF_TOMBSTONES, [inTombstone])];
}

/** True if the leaf learns from this source only which kind of record it has, and not whose. */
export function tellsKind(source: Source, leaf: Leaf): boolean {
  if (source.from === 'header') return MARK_HEADERS.has(source.key);
  const path = pathOf(source);
  if (path === undefined) return false;
  const name = path.at(-1) ?? 'payload';
  return Object.hasOwn(MARKS, name) || (isNullTest(leaf) && ['payload', 'before', 'after'].includes(String(name)));
}

function isNullTest(leaf: Leaf): boolean {
  return leaf.node === 'presence' || (leaf.node === 'compare' && leaf.literals.every(({ kind }) => kind === 'null'));
}

/** Returns a delete with the fields that the leaf reads, or undefined if those differ from one delete to the next. */
function payloadFor(leaf: Leaf, model: Model, isEvent: IsEvent): Uint8Array | undefined {
  let envelope: readonly string[] = [];
  for (const source of sourcesOf(leaf)) {
    const names = namesIn(pathOf(source) ?? []);
    const image = names.findIndex((name) => name === 'before' || name === 'after');
    if (names[image] !== 'after' && !tellsKind(source, leaf)) return undefined;
    // Without an image, the last name is a mark.
    envelope = names.slice(0, image < 0 ? -1 : image);
    if (image >= 0 && !isEvent(envelope)) return undefined;
  }
  return Buffer.from(JSON.stringify(envelope.reduceRight<Model>((inner, name) => ({ [name]: inner }), model)));
}

function pathOf(source: Source): Path | undefined {
  return source.from === 'payload' || source.from === 'within' ? source.path : undefined;
}
