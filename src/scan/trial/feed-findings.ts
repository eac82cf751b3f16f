/**
 * Says what a view means for readers that keep a table (docs/guides/copy-part-of-a-table.md).
 *
 * Invariant: a view without `as_table` gets only notes here, because its readers may want events and keep no table.
 */
import type { TableForm } from '../../core/options/filter-options.js';
import { faultAdvice } from '../../core/record/fault-advice.js';
import { KEY_HEADERS } from '../../core/record/key-headers.js';
import { RECORD_KEY_HEADER } from '../../core/record/record-marks.js';
import { type LoweredFilter, type Predicate, sourcesOf } from '../../filter/ir.js';
import type { FieldRule, RecordRules } from '../../rewrite/field-rule.js';
import type { Finding } from '../../wire/filter-request.js';
import { mistake, note } from '../../wire/findings.js';
import { listedText } from '../plan/field-lists.js';
import type { FeedSample } from './feed-sample.js';
import { tellsKind } from './passing-deletes.js';
import { ruleBelow, testsOf } from './private-notes.js';

export interface FeedView {
  readonly filter: LoweredFilter;
  readonly rules: RecordRules;
  readonly isPrivate: boolean;
}

const NEEDS_OLD_ROWS =
  'The view needs whole old rows. In PostgreSQL, check that the table has REPLICA IDENTITY FULL. Without that, an update ' +
  "stops the view, and a delete has invented values, so it is lost or reaches another view. Winnow can't tell those " +
  'from real ones.';

const DROPS =
  "The view drops the records that it can't read or rewrite. If one of them changes or deletes a row, readers keep " +
  'the old row, as they do after a skip. With the fault policy `stop`, the view waits at such a record.';

export function feedFindings(feed: FeedSample, view: FeedView): Finding[] {
  const { filter, rules, isPrivate } = view;
  const ofLists = incompleteEventNotes(feed, rules.payload);
  if (filter.asTable === undefined)
    return [...staleRowNotes(feed, view), ...ofLists, ...(isPrivate ? keyHeaderNotes(feed, rules.headers) : [])];
  return [
    ...(filter.asTable === 'debezium' ? [note('replica_identity', NEEDS_OLD_ROWS)] : upsertFindings(feed)),
    ...faultFindings(feed),
    ...ofLists,
    ...(filter.faultPolicy === 'drop' ? [note('stale_rows', DROPS)] : []),
  ];
}

function staleRowNotes(feed: FeedSample, { filter, isPrivate }: FeedView): Finding[] {
  if (!(feed.isDebezium || feed.tombstones > 0) || !choosesRows(filter.root, feed.event)) return [];
  const fact =
    `The topic has ${feed.isDebezium ? "Debezium's changes" : 'tombstones'}, and the filter chooses rows by more than ` +
    'their key. A reader that keeps a table can be left with rows that were deleted or no longer match.';
  return [note('stale_rows', `${fact} For such readers, ${offerFor(feed, isPrivate)}`)];
}

function offerFor({ event, isMongo, withoutOldRow }: FeedSample, isPrivate: boolean): string {
  const option = (form: TableForm): string => `as_table = "${form}" (--as-table ${form})`;
  const scope = isPrivate ? ' Its tombstones show keys, so the filter must also test record.key.' : '';
  const upsert = `add ${option('upsert')}, if they delete a row at a tombstone.${scope}`;
  if (event === undefined || isMongo) return upsert;
  if (withoutOldRow > 0) return `${upsert} The form \`debezium\` needs old rows, which take REPLICA IDENTITY FULL.`;
  return `add ${option('debezium')}, and test only \`${listedText('payload', [...event, 'after'])}\` and the key.`;
}

/** A row never changes its key, its partition or its table, and a test such as `op == "d"` chooses events. */
function choosesRows(root: Predicate, event: FeedSample['event']): boolean {
  return testsOf(root).some(({ leaf }) =>
    sourcesOf(leaf).some((source) => {
      if (leaf.node === 'constant' || source.from === 'key' || source.from === 'record') return false;
      if (source.from === 'header' && source.key === RECORD_KEY_HEADER) return false;
      if (source.from === 'payload' && event && source.path[event.length] === 'source') return false;
      return !tellsKind(source, leaf);
    }),
  );
}

function incompleteEventNotes({ event, isMongo }: FeedSample, rule: FieldRule): Finding[] {
  if (event === undefined || isMongo) return [];
  return ['op', 'before'].flatMap((name) => {
    const { action, path } = [...event, name].reduce(ruleBelow, rule);
    if (action !== 'hide') return [];
    const field = listedText('payload', [...event, name]);
    const restore = path === '' ? `add \`${field}\` to \`keep\`` : `take \`${path}\` out of \`hide\``;
    const hint =
      name === 'op'
        ? `Sinks of change events fail without \`${field}\`. For such readers, ${restore}.`
        : `Debezium's JDBC sink fails at a delete without \`${field}\`, and Flink at such an update. For such readers, ` +
          `${restore}, and list \`${field}.*\` in \`hide\`, which leaves an empty row.`;
    return note('event_incomplete', hint);
  });
}

/** A key change is rare, so the sample needs none. */
function keyHeaderNotes({ isDebezium }: FeedSample, headers: FieldRule): Finding[] {
  if (!isDebezium || KEY_HEADERS.every((name) => ruleBelow(headers, name).action === 'hide')) return [];
  const paths = KEY_HEADERS.map((name) => `\`${listedText('headers', [name])}\``).join(' and ');
  const hint =
    "When a row's key changes, Debezium puts its other key in a header, and that key may be another tenant's. If " +
    `readers must not see it, list ${paths} in \`hide\`. A view with as_table removes both.`;
  return [note('key_headers', hint)];
}

function faultFindings({ faults }: FeedSample): Finding[] {
  return Array.from(faults, ([reason, count]) =>
    mistake(
      reason,
      `The view can't tell what ${count} of the recent records do to a table. ${faultAdvice({ reason })}`,
    ),
  );
}

function upsertFindings({ truncates, keyless, hasPlaceholder }: FeedSample): Finding[] {
  const findings: Finding[] = [];
  if (truncates > 0) {
    const hint =
      'The topic has a recent truncate. It has no key, so `upsert` leaves it out, and readers keep all their rows. ' +
      'Use the form `debezium`, or empty their tables at each truncate.';
    findings.push(mistake('truncates_lost', hint));
  }
  if (hasPlaceholder === true) {
    const hint =
      "Debezium writes a placeholder for large columns that an update didn't change. If such an update moves a row into " +
      'the view, readers never get that value. To prevent that, run ALTER TABLE … REPLICA IDENTITY FULL.';
    findings.push(note('placeholders', hint));
  }
  if (keyless > truncates)
    findings.push(note('keys_missing', `\`upsert\` leaves out records without a key, such as ${keyless} recent ones.`));
  return findings;
}
