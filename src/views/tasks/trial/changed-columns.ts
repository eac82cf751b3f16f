/**
 * Checks that the filter of an `as_table` view can evaluate the rows sampled by a trial, a dry run of the view
 * (docs/guides/copy-part-of-a-table.md). A filter can't if a tested column was added, renamed or given another type. If
 * that affects the newest rows, the view waits. If it affects only rows that are older than the view, a copy that is
 * filled from the topic is wrong until the connector takes a new snapshot.
 *
 * Records arrive in no order, so only the position of the latest row of each `Sort` is kept, and no value of a row.
 */
import type { AvroType } from '../../../engine/codec/avro/schema.js';
import type { WriterSchema } from '../../../engine/codec/codecs.js';
import { decodeJson } from '../../../engine/codec/json/decode.js';
import type { SchemaFinder } from '../../../engine/codec/schema-source.js';
import { childOf, plainOf, type Value } from '../../../engine/codec/value.js';
import { CONNECTOR_HEADER, feedOf } from '../../../core/record/change-feeds.js';
import { faultAdvice } from '../../../core/record/fault-advice.js';
import type { Path } from '../../../core/record/path.js';
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import { type Outcome, SELECTED, verdictOf } from '../../../core/record/verdict.js';
import type { LoweredFilter } from '../../../engine/filter/ir.js';
import type { Datum } from '../../../engine/filter/reference/decode-by-schema.js';
import { leafJudge } from '../../../engine/filter/reference/evaluate-leaf.js';
import type { EvaluatedRecord } from '../../../engine/filter/reference/record-values.js';
import { CHANGED, type Condition, splitConditions, UNSURE } from '../../../engine/filter/table/columns.js';
import { eventPathsOf } from '../../../engine/filter/table/conditions.js';
import { INFINITY } from '../../../engine/filter/table/infinite-times.js';
import type { RegexEngine } from '../../../engine/filter/text/regex.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note } from '../../../api/findings.js';
import { listedText } from '../../../engine/scan/plan/field-lists.js';
import { NOTED_MAX } from './effects.js';

/**
 * The categories of sampled rows:
 * - `changed`: the filter can't evaluate the row, because a tested column is missing or has another type.
 * - `passed`: the row matches, and lacks a column that the filter tests with `!has()`.
 * - `unsure`: the old row has NULL in a tested column, and the view can't tell whether that is the real value.
 * - `whole`: the filter evaluates the row without doubt. A `snapshot` row is a whole row with `op` "r".
 * - `unmarked`: the record has tested columns, but nothing shows that it is a database row.
 * - `document`: like `unmarked`, but the record lacks a tested column.
 */
type Sort = 'changed' | 'passed' | 'unsure' | 'whole' | 'snapshot' | 'unmarked' | 'document';

/** For each category: the latest row's position (timestamp, then offset), and the columns that put rows there. */
type TableSample = Partial<Record<Sort, { latest: bigint; readonly columns: Set<string> }>>;

export interface ColumnSample {
  /** By `source.table`. */
  readonly tables: Map<unknown, TableSample>;
  /** The tested columns whose default may meet a condition. */
  readonly defaults: Set<string>;
  /** The columns that have a date's `infinity`, and that the filter orders as plain numbers. */
  readonly infiniteDates: Set<string>;
}

/** A record with the table's verdict on it, as if the view were private and older than the record. */
export interface JudgedRow {
  readonly record: EvaluatedRecord;
  readonly datum: Datum | null | undefined;
  readonly judged: Outcome;
  readonly inDoubt: readonly Path[];
  readonly unguarded: readonly Path[];
}

const NEW_SNAPSHOT = 'So a rebuild needs a new snapshot ("Rebuild the copy" in docs/guides/copy-part-of-a-table.md).';

const BOTH_FORMS =
  'If the column has changed, test it as it is now and also as it was, as in region == "eu" || area == "eu", ' +
  'active in [1, true], or has(vip) && vip.';

/** Decoding a column's default needs no size limit: it is part of a schema that has already been read. */
const NO_LIMITS = { maxPayloadBytes: Infinity, maxDepth: 64 };

/** Returns a function that adds one sampled record to a `ColumnSample`. */
export function columnNoter(
  { root, asTable }: LoweredFilter,
  schemas: SchemaFinder<WriterSchema>,
  regex: RegexEngine,
): (sample: ColumnSample, row: JudgedRow) => void {
  const { conditions } = splitConditions(root, asTable === 'debezium');
  const event = eventPathsOf(root)[0]!;
  const tested = conditions.flatMap(({ columns }) => columns);
  const askedAbsent = conditions.flatMap(({ test, presenceTested }) => (test.node === 'not' ? presenceTested : []));
  const ordered = conditions.flatMap(orderedColumns);
  return ({ tables, defaults, infiniteDates }, { record, datum, judged, inDoubt, unguarded }) => {
    if (datum?.decoded.ok !== true) return;
    const { value } = datum.decoded;
    for (const column of ordered) {
      const stored = plainOf(valueAt(value, column) ?? null);
      if (INFINITY.days.some((days) => days < 0n && days === stored)) infiniteDates.add(nameOf(column));
    }
    const name = String(valueAt(value, [...event, 'source', 'table']));
    if (!tables.has(name) && tables.size >= NOTED_MAX) return;
    const table = tables.get(name) ?? tables.set(name, {}).get(name)!;
    const mark = (sort: Sort, columns: readonly Path[] = []): void => {
      const place = ((record.timeNanos ?? 0n) << 64n) | (record.offset ?? 0n);
      const seen = (table[sort] ??= { latest: place, columns: new Set() });
      if (place > seen.latest) seen.latest = place;
      for (const column of columns) seen.columns.add(nameOf(column));
    };
    const isKnown = (column: Path): boolean =>
      valueAt(value, column) !== undefined || datum.writer?.describe?.(column).kind === 'value';
    const lacking = askedAbsent.filter((column) => !isKnown(column) && valueAt(value, column.slice(0, -1)));
    // Beside its row, a feed's event has members such as Canal's `type`, which are no columns.
    const hasOwnMembers = feedOf((path) => valueAt(value, [...event, ...path]) !== undefined)?.row !== undefined;
    for (const column of unguarded)
      if (!hasOwnMembers || column.length > event.length + 1) mark(isKnown(column) ? 'unmarked' : 'document', [column]);
    if (judged === CHANGED || judged === UNSURE) return mark(judged === CHANGED ? 'changed' : 'unsure', inDoubt);
    if (lacking.length > 0 && verdictOf(judged) === SELECTED) return mark('passed', lacking);
    if (inDoubt.length + lacking.length > 0 || ![...tested, ...askedAbsent].some(isKnown)) return;
    mark('whole');
    if (valueAt(value, [...event, 'op']) === 'r') mark('snapshot');
    for (const condition of conditions)
      for (const column of condition.columns) {
        const fallback = connectDefault(value, column) ?? avroDefault(schemas, datum, column);
        if (fallback !== undefined && mayMeet(condition, fallback, regex)) defaults.add(nameOf(column));
      }
  };
}

/** Returns the column of a condition such as `due > 20454`. */
function orderedColumns({ test, columns }: Condition): readonly Path[] {
  const leaf = test.node === 'not' ? test.child : test;
  return leaf.node === 'compare' && ['lt', 'lte', 'gt', 'gte'].includes(leaf.op) ? columns : [];
}

export function columnFindings({ tables, defaults, infiniteDates }: ColumnSample, isPrivate: boolean): Finding[] {
  const findings = [...infiniteDates].map(infiniteDateNote);
  const hasWhole = [...tables.values()].some(({ whole }) => whole);
  for (const { changed, passed, unsure, whole, snapshot, unmarked, document } of tables.values()) {
    const usual = [...(unmarked?.columns ?? [])].filter((column) => document?.columns.has(column) !== true);
    // No note if a newer record is marked as a database row: the producer has then followed the note's advice.
    if (usual.length > 0 && unmarked!.latest >= (whole?.latest ?? -1n))
      findings.push(unmarkedNote(listed({ columns: new Set(usual) })));
    const isAfter = (one: TableSample[Sort], other: TableSample[Sort]): boolean => one!.latest > (other?.latest ?? -1n);
    if (unsure) {
      const fact = `The view can't tell what recent updates do to a table, because their old row has NULL in ${listed(unsure)}.`;
      findings.push(mistake('old_row_unsure', `${fact} ${faultAdvice({ reason: 'old_row_unsure' })}`));
    }
    if (isPrivate && passed && whole && isAfter(whole, passed) && isAfter(passed, snapshot)) {
      const fact = `Older rows lack ${listed(passed)}, and the filter passes them whatever they have there now.`;
      findings.push(note('older_rows', `${fact} Unless that is NULL, require the column instead. ${NEW_SNAPSHOT}`));
    }
    if (changed === undefined || !isAfter(changed, snapshot)) continue;
    const lack = `lack ${listed(changed)}, or have another type there than the filter tests`;
    if (whole === undefined && hasWhole) {
      const hint = `The rows of another table in the topic ${lack}. The view can't tell that from a rename, and would wait at the next such row. Add a condition on source.table.`;
      findings.push(mistake('column_changed', hint));
    } else if (isAfter(changed, whole)) {
      const hint = `The newest rows ${lack}. The view would wait at such a row. ${BOTH_FORMS}`;
      findings.push(mistake('column_changed', hint));
    } else {
      const hasDefault = [...changed.columns].some((column) => defaults.has(column));
      const hint = `Older rows ${lack}. A reader waits at such a row if the row is newer than the view. Otherwise its table lacks each such row that hasn't changed since${hasDefault ? ", although the column's default may match" : ''}. ${NEW_SNAPSHOT} ${BOTH_FORMS}`;
      findings.push((hasDefault ? mistake : note)('older_rows', hint));
    }
  }
  return [...new Map(findings.map((one) => [one.hint, one])).values()];
}

/** A note and not a mistake, because the column may be a plain integer that happens to have this value. */
function infiniteDateNote(column: string): Finding {
  const hint =
    `A row has a negative number in \`${column}\` that Debezium writes for PostgreSQL's date \`infinity\`. A ` +
    'comparison with a number puts that row before every date. If the column is a date, compare it as a time: ' +
    `multiply it by 86400 inside timestamp(), as in timestamp(after.due * 86400) > timestamp("2027-01-01T00:00:00Z").`;
  return note('infinite_date', hint);
}

function unmarkedNote(columns: string): Finding {
  const hint =
    `The records count as documents, so one without ${columns} becomes a tombstone. If they are a database's rows, ` +
    `a rename would empty the readers' tables. To prevent that, have the producer add the header ${CONNECTOR_HEADER} ` +
    "with the kind of database, such as postgresql. Connect's InsertHeader can do that. " +
    'If the field is optional, test it with has().';
  return note('unmarked_rows', hint);
}

/** For a sample of the topic's oldest rows. These are only notes, because a snapshot may have followed the rows. */
export function oldestRowNotes({ tables }: ColumnSample, isPrivate: boolean): Finding[] {
  const columns = [...tables.values()].flatMap(({ changed, passed }) => [
    ...(changed?.columns ?? []),
    ...((isPrivate && passed?.columns) || []),
  ]);
  if (columns.length === 0) return [];
  const fact = `The topic's oldest rows lack ${listed({ columns: new Set(columns) })}, or have another type there.`;
  return [
    note(
      'older_rows',
      `${fact} Unless a snapshot came later, a table that is filled from them is wrong. ${NEW_SNAPSHOT}`,
    ),
  ];
}

function listed({ columns }: { readonly columns: ReadonlySet<string> }): string {
  return [...columns].map((name) => `\`${name}\``).join(' or ');
}

/** Returns the column's name alone, because the filter names only the new row but is also run on the old row. */
function nameOf(column: Path): string {
  return listedText('payload', column.slice(-1).map(String));
}

function valueAt(value: Value | undefined, path: Path): Value | undefined {
  return path.reduce(childOf, value);
}

function mayMeet({ test }: Condition, value: Value, regex: RegexEngine): boolean {
  const leaf = test.node === 'not' ? test.child : test;
  if (leaf.node !== 'compare' && leaf.node !== 'text') return true;
  const judgement = leafJudge(leaf, regex)(value);
  return typeof judgement === 'object' && judgement.truth === (leaf === test ? MATCH : NO_MATCH);
}

/** Returns the column's default from the `schema` of a Kafka Connect JSON envelope. */
function connectDefault(value: Value, column: Path): Value | undefined {
  const field = column.slice(1).reduce<Value | undefined>(
    (struct, name) => {
      const fields = childOf(struct, 'fields');
      return Array.isArray(fields) ? fields.find((one) => childOf(one, 'field') === name) : undefined;
    },
    childOf(value, 'schema'),
  );
  return childOf(field, 'default') ?? undefined;
}

function avroDefault(schemas: SchemaFinder<WriterSchema>, { name, writer }: Datum, column: Path): Value | undefined {
  const found = writer && schemas.named(name ?? writer.id ?? '');
  if (typeof found !== 'object' || found.schema?.family !== 'avro') return undefined;
  let [type, text]: [AvroType | undefined, string?] = [found.schema.root];
  for (const step of column) {
    const branches: readonly (AvroType | undefined)[] = type?.kind === 'union' ? type.branches : [type];
    const field = branches
      .flatMap((one) => (one?.kind === 'record' ? one.fields : []))
      .find((one) => one.name === step);
    [type, text] = [field?.type, field?.defaultText];
  }
  const decoded = text === undefined ? undefined : decodeJson(Buffer.from(text), NO_LIMITS);
  return (decoded?.ok ? decoded.value : undefined) ?? undefined;
}
