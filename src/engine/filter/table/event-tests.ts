/**
 * Predicates that recognize the parts of change events from Debezium and other CDC tools (*feeds*). As predicates, they
 * run with the view's own codec and schemas, and share its parse of the payload. A *flattened* row has no envelope.
 */
import { EXPRESSION_WORK_MAX } from '../../../core/limits/expression-limits.js';
import {
  CHANGE_FEEDS,
  type ChangeFeed,
  CONNECTOR_HEADER,
  CONNECTOR_PATH,
  CONNECTORS,
  FLATTENED,
  type Mark,
} from '../../../core/record/change-feeds.js';
import { type Path, pathKey } from '../../../core/record/path.js';
import { PLACEHOLDER, PLACEHOLDER_FORMS } from '../../../core/record/placeholder.js';
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import type { CompareLeaf, Literal, Predicate, Scalar, Undecided, ValueSource } from '../ir.js';
import { readsBelow } from '../term-reads.js';
import type { Term } from '../term.js';
import { INFINITY, MINUS_INFINITY } from './infinite-times.js';

/** A `message` is from `pg_logical_emit_message`, and changes no row. The most frequent kinds come first. */
export const EVENT_KINDS = ['update', 'create', 'delete', 'truncate', 'withoutOldRow', 'message'] as const;

export type EventKind = (typeof EVENT_KINDS)[number];

const NEVER: Undecided = { missing: NO_MATCH, nullValue: NO_MATCH, incomparable: NO_MATCH, flagsMismatch: false };

/** Matches an event of one kind. The kinds exclude each other. MongoDB's events match none: their rows are strings. */
export function kindTest(kind: EventKind, event: Path): Predicate {
  const op = (...letters: string[]): Predicate => isAmong([...event, 'op'], letters);
  const has = (name: string): Predicate => isNoText([...event, name], { incomparable: MATCH });
  const lacks = (name: string): Predicate => isNoText([...event, name], { missing: MATCH, nullValue: MATCH });
  const conditions: Record<EventKind, Predicate[]> = {
    update: [op('u'), has('before'), has('after')],
    create: [op('c', 'r'), lacks('before'), has('after')],
    delete: [op('d'), has('before'), lacks('after')],
    truncate: [op('t'), lacks('before'), lacks('after')],
    withoutOldRow: [op('u', 'd'), lacks('before'), { node: 'any', children: [has('after'), lacks('after')] }],
    message: [op('m'), lacks('before'), lacks('after')],
  };
  return { node: 'all', children: conditions[kind] };
}

/** Returns the payload paths that the filter tests, and all their prefixes. Any of them may be a column. */
export function testedPaths(root: Predicate): Path[] {
  const paths = readsBelow(root).flatMap(({ part, path }) =>
    part === 'payload' ? path.map((_, at) => path.slice(0, at + 1)) : [],
  );
  const named = paths.filter((path) => path.every((step) => typeof step === 'string'));
  return [...new Map(named.map((path) => [pathKey(path), path])).values()];
}

/** Matches Debezium's placeholder for an unavailable value: as a string, in a list or map, or as bytes. */
export function placeholderTest(path: Path): Predicate {
  const bytes = new TextEncoder().encode(PLACEHOLDER);
  const first = isAmong([...path, 0], PLACEHOLDER_FORMS);
  const beginsAlike: Predicate = { ...first, literals: [{ kind: 'integer', value: BigInt(bytes[0]!) }] };
  const hasBytes: Predicate = {
    node: 'expression',
    inputs: [{ from: 'payload', path }],
    term: {
      term: 'relation',
      op: 'eq',
      left: { term: 'bytes', of: { term: 'input', index: 0 } },
      right: { term: 'constant', value: bytes },
    },
    workMax: EXPRESSION_WORK_MAX,
    text: `placeholder ${pathKey(path)}`,
  };
  const inMap = isAmong([...path, PLACEHOLDER], [PLACEHOLDER]);
  return anyOf(isAmong(path, PLACEHOLDER_FORMS), first, inMap, allOf(beginsAlike, hasBytes));
}

const DOCUMENT_CONNECTORS = [...CONNECTORS].flatMap(([name, { hasDocuments }]) => (hasDocuments ? name : []));

const FEED_ROWS = [[], ['payload']].flatMap((event) => CHANGE_FEEDS.flatMap((feed) => rowsOf(feed, event)));

/** Returns the path of the row that `path` leads into: a feed's row such as `after`, or else the flattened row. */
export function rowOf(path: readonly (Path[number] | null)[]): Path {
  const event = path[0] === 'payload' && path.length > 1 ? ['payload'] : [];
  return FEED_ROWS.find((row) => path.length > row.length && row.every((step, at) => path[at] === step)) ?? event;
}

/** The paths of a feed's new and old row. Maxwell's `old` doesn't count, because it has only the changed columns. */
function rowsOf({ row, oldRow, oldRows, hasRowLists }: ChangeFeed, event: Path): Path[] {
  const names = [row, oldRows === undefined ? oldRow : undefined].filter((name) => name !== undefined);
  return names.map((name) => [...event, name, ...(hasRowLists ? [0] : [])]);
}

/**
 * Matches if a column is absent under all of these names, and is not just a NULL that the producer has left out of an
 * update's new row. It is such a NULL if the old row has the column, and the new row has no column that could be its
 * new name. A column that is absent from an old row always matches, because an old row may hold only the key.
 */
export function lostColumnTest(names: readonly Path[]): Predicate {
  const row = names[0]!.slice(0, -1);
  const event = row[0] === 'payload' ? ['payload'] : [];
  const feed = CHANGE_FEEDS.find((one) => rowsOf(one, event).some((path) => pathKey(path) === pathKey(row)));
  if (feed?.oldRow === undefined || row[event.length] !== feed.row) return absenceTest(names);
  const oldRow = row.with(event.length, feed.oldRow);
  const reasons = [absenceTest(names.map((name) => [...oldRow, name.at(-1)!]))];
  // An old row with only the changed columns always lacks some columns of the new row.
  if (feed.oldRows?.extent !== 'changed') reasons.push(addedColumnTest(row, oldRow));
  return allOf(absenceTest(names), anyOf(...reasons));
}

/** Matches if `row` has a column that `oldRow` lacks. */
function addedColumnTest(row: Path, oldRow: Path): Predicate {
  const isInOldRow: Term = { term: 'in', item: { term: 'variable', level: 0 }, of: { term: 'input', index: 1 } };
  const where: Term = { term: 'not', of: isInOldRow };
  return {
    node: 'expression',
    inputs: [row, oldRow].map((path) => ({ from: 'payload', path })),
    term: { term: 'quantify', quantifier: 'exists', level: 0, of: { term: 'input', index: 0 }, where },
    workMax: EXPRESSION_WORK_MAX,
    text: `added column ${pathKey(row)}`,
  };
}

/** Matches a delete event that looks like a row with a marker, such as `{"__deleted": true}`. */
export function deleteTest(event: Path): Predicate {
  const hasMark = ({ path, values }: Mark): Predicate => isAmong([...event, ...path], values);
  const feeds = CHANGE_FEEDS.filter(({ deleteHasRow }) => deleteHasRow);
  return anyOf(
    ...feeds.map((feed) => allOf(anyOf(...feed.deleteMarks.map(hasMark)), anyOf(...signTests(feed, event)))),
  );
}

function signTests({ signs }: ChangeFeed, event: Path): Predicate[] {
  const has = (path: Path): Predicate => isPresent({ from: 'payload', path: [...event, ...path] });
  return signs.map((paths) => allOf(...paths.map(has)));
}

/**
 * Matches if the record has signs that `row` is a database row, rather than a document from MongoDB or an outbox. With
 * `withNulls`, the feed must also write NULL columns. With `hasRowSchema`, a flattened row needs no other sign.
 */
export function databaseRowTest(row: Path, withNulls: boolean, hasRowSchema = false): Predicate {
  const event = row[0] === 'payload' ? ['payload'] : [];
  const has = (path: Path): Predicate => isPresent({ from: 'payload', path: [...event, ...path] });
  if (row.length > event.length) {
    const feeds = CHANGE_FEEDS.filter((feed) => rowsOf(feed, event).some((one) => pathKey(one) === pathKey(row)));
    return allOf(
      objectTest(row),
      anyOf(...feeds.flatMap((feed) => (withNulls && feed.absentMeansNull ? [] : signTests(feed, event)))),
    );
  }
  const connector = { from: 'header', key: CONNECTOR_HEADER } as const;
  const signs = [...signTests(FLATTENED, event), isPresent(connector)];
  if (event.length > 0) signs.push(isAmong(['schema', 'type'], ['struct']));
  // MongoDB's documents have `_id`, and the outbox router adds the header `id`.
  const others = [has(['_id']), isPresent({ from: 'header', key: 'id' }), has(CONNECTOR_PATH)];
  others.push({ ...isAmong([], DOCUMENT_CONNECTORS), source: connector });
  if (!hasRowSchema) others.push(olderMongoTest(event));
  return allOf(objectTest(row), ...(hasRowSchema ? [] : [anyOf(...signs)]), { node: 'not', child: anyOf(...others) });
}

/** Members of `source` that SQL connectors have and MongoDB's lacks. Flattening may add them as fields or headers. */
const SQL_SOURCE_NAMES = ['table', 'schema', 'lsn', 'txId', 'file', 'pos', 'gtid', 'scn', 'change_lsn', 'commit_lsn'];

/**
 * Recognizes a document from older releases of MongoDB's transform, which write `id` for `_id`, and `__deleted` as a
 * boolean. A SQL row may have both too, after a cast. Taking that row for a document would delete it when a column is
 * renamed. So `id` must be as long as an ObjectId, and the record must have no sign of a SQL row.
 */
function olderMongoTest(event: Path): Predicate {
  const names = SQL_SOURCE_NAMES.flatMap((name) => [`__${name}`, `__source_${name}`]);
  const sqlSigns = [
    ...names.map((name) => isPresent({ from: 'payload', path: [...event, name] })),
    ...[...names, CONNECTOR_HEADER].map((key) => isPresent({ from: 'header', key })),
  ];
  if (event.length > 0) sqlSigns.push(patternTest(['schema', 'name'], String.raw`\.Value$`));
  const hasBooleanMark = isAmong([...event, '__deleted'], [true, false]);
  return allOf(isObjectId([...event, 'id']), hasBooleanMark, { node: 'not', child: anyOf(...sqlSigns) });
}

export function objectTest(path: Path): Predicate {
  return otherTypeTest(path, ['string', 'double', 'boolean']);
}

export function absenceTest(paths: readonly Path[]): Predicate {
  return allOf(
    ...paths.map((path): Predicate => ({
      node: 'presence',
      source: { from: 'payload', path },
      wanted: false,
      countsZero: true,
    })),
  );
}

/** Connect's JSON has these texts in a column of numbers. */
const NOT_FINITE = ['NaN', 'Infinity', '-Infinity'];

const INFINITE_TIMES = [INFINITY, MINUS_INFINITY].flatMap((one) => [
  ...one.texts,
  ...one.counts,
  one.millis,
  ...one.days,
]);

/** Matches PostgreSQL's `infinity` or `-infinity`. In the path, `null` stands for any element of a list. */
export function infiniteTimeTest(path: readonly (Path[number] | null)[]): Predicate {
  const listAt = path.indexOf(null);
  if (listAt < 0) return isAmong(path as Path, INFINITE_TIMES);
  const testBelow = (of: Term, at: number, level: number): Term => {
    const step = path[at];
    if (step === undefined)
      return { term: 'among', item: of, among: INFINITE_TIMES.map((value) => ({ term: 'constant', value })) };
    if (step !== null) return testBelow({ term: 'member', of, key: { term: 'constant', value: step } }, at + 1, level);
    const where = testBelow({ term: 'variable', level }, at + 1, level + 1);
    return { term: 'quantify', quantifier: 'exists', level, of, where };
  };
  return {
    node: 'expression',
    inputs: [{ from: 'payload', path: path.slice(0, listAt) as Path }],
    term: testBelow({ term: 'input', index: 0 }, listAt, 0),
    workMax: EXPRESSION_WORK_MAX,
    text: `infinite time ${JSON.stringify(path)}`,
  };
}

export function retypedTest(path: Path, kinds: readonly Literal['kind'][]): Predicate {
  return allOf(otherTypeTest(path, kinds), { node: 'not', child: isAmong(path, NOT_FINITE) });
}

/** Matches a value that isn't null, and can't be compared with a literal of any of these kinds. */
function otherTypeTest(path: Path, kinds: readonly Literal['kind'][]): Predicate {
  const undecided: Undecided = { ...NEVER, incomparable: MATCH, notANumber: NO_MATCH };
  const tests = kinds.flatMap((kind) => {
    const literal: Literal =
      kind === 'string'
        ? { kind, value: '' }
        : kind === 'boolean'
          ? { kind, value: false }
          : { kind: 'double', value: 0 };
    // No value that can be compared is both equal and unequal.
    return (['eq', 'ne'] as const).map((op): Predicate => ({
      ...isAmong(path, []),
      op,
      literals: [literal],
      numbers: 'doubles',
      undecided,
    }));
  });
  return allOf(...tests);
}

export function patternTest(path: Path, pattern: string): Predicate {
  const source = { from: 'payload', path } as const;
  return { node: 'text', source, kind: 'regex', pattern, caseInsensitive: false, undecided: NEVER };
}

/** One quick test for a string column. It matches a placeholder, a value of another type, or an absent column. */
export function oddTextTest(path: Path): Predicate {
  return { ...isAmong(path, PLACEHOLDER_FORMS), undecided: { ...NEVER, missing: MATCH, incomparable: MATCH } };
}

/** Matches an update of a connector that leaves unchanged large values out of the old row. */
export function sparseOldRowTest(event: Path): Predicate {
  const names = [...CONNECTORS].flatMap(([name, { oldRows }]) => (oldRows.extent === 'without_large' ? name : []));
  return allOf(isAmong([...event, ...CONNECTOR_PATH], names), isAmong([...event, 'op'], ['u']));
}

/** Matches if `sparseOldRowTest` does, and the column is NULL in `before` but a string or bytes in `after`. */
export function maybeUnchangedTest(column: Path): Predicate {
  const isLarge = otherTypeTest(column.with(column.length - 2, 'after'), ['double', 'boolean']);
  return allOf(isNoText(column, { nullValue: MATCH }), sparseOldRowTest(column.slice(0, -2)), isLarge);
}

function allOf(...children: Predicate[]): Predicate {
  return { node: 'all', children };
}

function anyOf(...children: Predicate[]): Predicate {
  return { node: 'any', children };
}

/** The hexadecimal text of MongoDB's default id has this many characters. */
const OBJECT_ID_LENGTH = 24;

function isObjectId(path: Path): Predicate {
  const [source, pattern] = [{ from: 'payload', path } as const, '?'.repeat(OBJECT_ID_LENGTH)];
  return { node: 'text', source, kind: 'glob', pattern, caseInsensitive: false, undecided: NEVER };
}

function isPresent(source: ValueSource): Predicate {
  return { node: 'presence', source, wanted: true, countsZero: true };
}

/** Matches only the cases set in `undecided` (missing, null, not a string): the test `< ""` fails for every string. */
function isNoText(path: Path, undecided: Partial<Undecided>): Predicate {
  return { ...isAmong(path, ['']), op: 'lt', undecided: { ...NEVER, ...undecided } };
}

function isAmong(path: Path, values: readonly (string | boolean | bigint)[]): CompareLeaf {
  const literals = values.map((value): Scalar => {
    if (typeof value === 'string') return { kind: 'string', value };
    return typeof value === 'boolean' ? { kind: 'boolean', value } : { kind: 'integer', value };
  });
  return { node: 'compare', source: { from: 'payload', path }, op: 'in', literals, numbers: 'exact', undecided: NEVER };
}
