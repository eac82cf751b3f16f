/**
 * Gives advice for consumers that maintain a table from a view of a change feed or a topic with tombstones
 * (docs/guides/copy-part-of-a-table.md). For example, a plain filter drops the update that makes a row stop matching,
 * so the consumer keeps a stale row.
 *
 * A view without a form gets `as_table_missing` whatever its filter reads. `http/check/table-findings.ts` decides
 * whether that finding applies.
 */
import { type Connector, CONNECTORS, DEBEZIUM } from '../../../core/record/change-feeds.js';
import { faultAdvice } from '../../../core/record/fault-advice.js';
import { KEY_HEADERS } from '../../../core/record/key-headers.js';
import { EXPRESSIONS } from '../../../engine/filter/dialect/dialects.js';
import { type LoweredFilter, type Predicate, sourcesOf } from '../../../engine/filter/ir.js';
import { readsWholePayload } from '../../../engine/filter/table/conditions.js';
import { payloadReadsOf } from '../../../engine/filter/term-reads.js';
import type { FieldRule, RecordRules } from '../../../engine/rewrite/field-rule.js';
import type { Finding } from '../../../api/filter-request.js';
import { findingAt, mistake, note } from '../../../api/findings.js';
import { REWRITTEN_CODECS } from '../../../engine/scan/compile/hiding.js';
import { listedText } from '../../../engine/scan/plan/field-lists.js';
import type { FeedSample } from './feed-sample.js';
import { tellsKind } from './passing-deletes.js';
import { mayMatchOperation, ruleBelow, testsOf } from './private-notes.js';
import { offerOfForm, offerOfUpsert, unstatedTableFinding } from './table-offer.js';

export interface FeedView {
  readonly filter: LoweredFilter;
  readonly rules: RecordRules;
  readonly isPrivate: boolean;
  /** True if the feed's deletes carry the row where other events do, and the filter doesn't exclude deletes. */
  readonly mayMatchDelete: boolean;
  /** True if a hint says to read the payload with `json(payload)`, as for an outbox. */
  readonly needsWholePayload: boolean;
}

const NO_TOMBSTONES =
  'The view has no tombstones, so a sink with ExtractNewRecordState needs delete.tombstone.handling.mode=tombstone.';

const UNVERIFIED =
  "The records are from a connector that Winnow doesn't know, so this view is unverified. Check in the connector's " +
  'documentation that updates and deletes have whole rows, and whether `source` can hold values of a row.';

const DROPS =
  "The view drops the records that it can't read or rewrite. If one of them changes or deletes a row, readers keep " +
  'the old row, as they do after a skip. With the fault policy `stop`, the view waits at such a record.';

export function feedFindings(feed: FeedSample, view: FeedView): Finding[] {
  const { filter, rules, isPrivate } = view;
  const ofEvents = [
    ...incompleteEventNotes(feed, rules.payload),
    ...statementNotes(feed, view),
    ...(feed.isUnverified && (isPrivate || filter.asTable) ? [note('unverified_feed', UNVERIFIED)] : []),
  ];
  if (filter.asTable === undefined) {
    const expected = withExpectedEvents(feed, filter.root);
    return [
      ...unstatedTableFindings(expected, view),
      ...ofEvents,
      ...(isPrivate ? keyHeaderFindings(expected, view) : []),
    ];
  }
  return [
    ...(filter.asTable === 'debezium' ? [oldRowNote(feed)] : upsertFindings(feed, view)),
    ...placeholderNotes(feed),
    ...faultFindings(feed),
    ...ofEvents,
    ...(filter.faultPolicy === 'drop' ? [note('stale_rows', DROPS)] : []),
  ];
}

function oldRowNote({ connector }: FeedSample): Finding {
  const sentences = ['The view needs whole old rows.', settingsOf(connector), connector?.oldRows.risk, NO_TOMBSTONES];
  return note('replica_identity', sentences.filter(Boolean).join(' '));
}

/** Names the setting that makes the database log whole old rows. With no known connector, covers each SQL database. */
function settingsOf(connector: Connector | undefined): string {
  const meant = connector ? [connector] : [...CONNECTORS.values()].filter(({ hasDocuments }) => !hasDocuments);
  return meant.flatMap(({ name, oldRows: { setting } }) => (setting ? `${name} needs ${setting}.` : [])).join(' ');
}

/** On a topic that is still empty, a filter such as `after.region == "eu"` shows that change events will come. */
function withExpectedEvents(feed: FeedSample, root: Predicate): FeedSample {
  if (feed.knowsPayload) return feed;
  const paths = payloadReadsOf(root).map(({ path }) => path);
  const event = [[], ['payload']].find((start) =>
    paths.some((path) => {
      const [row, column] = path.slice(start.length);
      const isInRow = (row === DEBEZIUM.row || row === DEBEZIUM.oldRow) && column !== undefined;
      return isInRow && start.every((step, at) => path[at] === step);
    }),
  );
  return event === undefined ? feed : { ...feed, kind: DEBEZIUM, isDebezium: true, event };
}

function unstatedTableFindings(feed: FeedSample, view: FeedView): Finding[] {
  const name = feed.isDebezium ? DEBEZIUM.name : feed.kind?.name;
  if (name === undefined && feed.tombstones === 0) return [];
  const fact = name
    ? `The topic ${feed.knowsPayload ? 'has' : 'seems to be for'} ${name}'s changes`
    : 'The topic has tombstones';
  return [unstatedTableFinding(fact, offerFor(feed, view))];
}

function offerFor(feed: FeedSample, { filter, isPrivate, mayMatchDelete, needsWholePayload }: FeedView): string {
  if (feed.kind?.hasRowLists) return 'No form helps, because a record can have several rows.';
  if (REWRITTEN_CODECS.includes(filter.codec) && (needsWholePayload || readsWholePayload(filter.root)))
    return 'A form helps only with a filter that names fields, and this one needs the whole payload.';
  const upsert = offerOfUpsert(isPrivate, mayMatchDelete ? `Then also ${noDeletes(feed)}.` : '');
  const event = envelopeOf(feed);
  if (event === undefined) return upsert;
  if (feed.withoutOldRow > 0)
    return `${upsert} The form \`debezium\` needs old rows. ${settingsOf(feed.connector)}`.trimEnd();
  return `${offerOfForm('debezium')}, and test only \`${listedText('payload', [...event, DEBEZIUM.row])}\` and the key.`;
}

/** Returns the event's path in the payload, or undefined if `as_table = "debezium"` can't handle these events. */
function envelopeOf({ kind, event, connector }: FeedSample): FeedSample['event'] {
  return kind?.name === DEBEZIUM.name && !connector?.hasDocuments ? event : undefined;
}

function noDeletes({ deleteMarks: [mark] }: FeedSample): string {
  return `add \`&& ${EXPRESSIONS.writing!.fieldText(mark!.path)} != ${JSON.stringify(mark!.value)}\` to the whole filter`;
}

/** True if the filter can tell one row of a table from another. `op == "d"` and `source.table == "orders"` can't. */
function choosesRows(root: Predicate, { kind, event = [], deleteMarks }: FeedSample): boolean {
  const isBesideRows = (name: unknown): boolean =>
    kind?.row !== undefined && name !== undefined && name !== kind.row && name !== kind.oldRow;
  return testsOf(root).some(({ leaf }) =>
    sourcesOf(leaf).some((source) => {
      if (leaf.node === 'constant') return false;
      if (source.from === 'payload' && isBesideRows(source.path[event.length])) return false;
      return !tellsKind(source, leaf, deleteMarks);
    }),
  );
}

/** Warns whatever the sampled SQL statement contains, because the next may have a value that readers must not see. */
function statementNotes({ statement }: FeedSample, { rules, isPrivate }: FeedView): Finding[] {
  if (statement === undefined || !(isPrivate || rules.payload.action === 'enter')) return [];
  if (['hide', 'hash'].includes(statement.reduce(ruleBelow, rules.payload).action)) return [];
  const field = listedText('payload', statement);
  const hint =
    `The records have SQL statements in \`${field}\`, which can show hidden columns and other rows. If readers must ` +
    `not see those, list \`${field}\` in \`hide\`.`;
  return [note('statement_visible', hint)];
}

function incompleteEventNotes(feed: FeedSample, rule: FieldRule): Finding[] {
  const event = envelopeOf(feed);
  if (event === undefined) return [];
  return [...DEBEZIUM.updateMark.path, DEBEZIUM.oldRow].flatMap((name) => {
    const { action, path } = [...event, name].reduce(ruleBelow, rule);
    if (action !== 'hide') return [];
    const field = listedText('payload', [...event, name]);
    const restore = path === '' ? `add \`${field}\` to \`keep\`` : `take \`${path}\` out of \`hide\``;
    const hint =
      name !== DEBEZIUM.oldRow
        ? `Sinks of change events fail without \`${field}\`. For such readers, ${restore}.`
        : `Debezium's JDBC sink fails at a delete without \`${field}\`, and Flink at such an update. For such readers, ` +
          `${restore}, and list \`${field}.*\` in \`hide\`, which leaves an empty row.`;
    return note('event_incomplete', hint);
  });
}

/**
 * Warns even if no sampled record changes a row's key, because such changes are rare. Debezium writes that change as a
 * delete and a create. The finding is only a note if the other key can't be that of a rejected row.
 */
function keyHeaderFindings(feed: FeedSample, { filter: { root }, rules }: FeedView): Finding[] {
  if (!feed.isDebezium || KEY_HEADERS.every((name) => ruleBelow(rules.headers, name).action === 'hide')) return [];
  const mayChangeKeys = !feed.connector?.hasDocuments && (feed.hasKeys === true || feed.keyless === 0);
  const mayShowRejected =
    mayChangeKeys && choosesRows(root, feed) && ['c', 'd'].some((op) => mayMatchOperation(root, feed.event ?? [], op));
  const paths = KEY_HEADERS.map((name) => `\`${listedText('headers', [name])}\``).join(' and ');
  const hint =
    "When a row's key changes, Debezium puts its other key in a header, and that key may be another tenant's. If " +
    `readers must not see it, list ${paths} in \`hide\`. A view with as_table removes both.`;
  return [findingAt(mayShowRejected ? 'mistake' : 'note', 'key_headers', hint)];
}

function faultFindings({ faults }: FeedSample): Finding[] {
  return Array.from(faults, ([reason, count]) =>
    mistake(
      reason,
      `The view can't tell what ${count} of the recent records do to a table. ${faultAdvice({ reason })}`,
    ),
  );
}

function placeholderNotes({ hasPlaceholder, connector }: FeedSample): Finding[] {
  if (!hasPlaceholder) return [];
  const remedy =
    (!connector?.keepsPlaceholders && settingsOf(connector)) || 'The connector needs ReselectColumnsPostProcessor.';
  const hint =
    "Debezium writes a placeholder for large columns that an update didn't change. If such an update moves a row into " +
    `the view, readers never get that value. That can be prevented: ${remedy}`;
  return [note('placeholders', hint)];
}

function upsertFindings(feed: FeedSample, { mayMatchDelete }: FeedView): Finding[] {
  const { truncates, keyless } = feed;
  const findings: Finding[] = [];
  if (truncates > 0) {
    const hint =
      'The topic has a recent truncate. It has no key, so `upsert` leaves it out, and readers keep all their rows. ' +
      'Use the form `debezium`, or empty their tables at each truncate.';
    findings.push(mistake('truncates_lost', hint));
  }
  if (mayMatchDelete) {
    const hint =
      'In this feed, a delete has its row, so it matches and arrives as a value. A reader that deletes only at a ' +
      `tombstone keeps the row. To make tombstones of deletes, ${noDeletes(feed)}.`;
    // Debezium can send a tombstone after each such delete.
    findings.push(
      findingAt(feed.hasMatchingDelete && feed.tombstones === 0 ? 'mistake' : 'note', 'deletes_kept', hint),
    );
  }
  if (keyless > truncates) findings.push(missingKeysFinding(feed));
  return findings;
}

/** A mistake only for a format that never has keys. Other producers may write keys later, or outside the sample. */
function missingKeysFinding({ keyless, hasKeys, kind }: FeedSample): Finding {
  const fact = `\`upsert\` leaves out records without a key, such as ${keyless} recent ones.`;
  if (hasKeys) return note('keys_missing', fact);
  if (!kind?.lacksKeys)
    return note(
      'keys_missing',
      `${fact} No sampled record has a key, so the view stays empty until the producer writes keys.`,
    );
  const remedy = 'Copy each row to another topic with its primary key as the key, and make the view of that topic.';
  return mistake('keys_missing', `${fact} ${kind.name} never writes a key, so the view would stay empty. ${remedy}`);
}
