/**
 * Collects what sampled records and the schema show about a topic as a change data capture feed: its format, its
 * connector, and how it writes deletes. `feed-findings.ts` turns that into advice. No value of a row is kept.
 */
import {
  type ChangeFeed,
  type Connector,
  CONNECTOR_HEADER,
  CONNECTOR_PATH,
  CONNECTORS,
  DEBEZIUM,
  feedOf,
  FLATTENED,
  type Mark,
} from '../../../core/record/change-feeds.js';
import type { CodeOf } from '../../../api/warning-codes.js';
import { KEY_HEADERS } from '../../../core/record/key-headers.js';
import { PLACEHOLDER_FORMS } from '../../../core/record/placeholder.js';
import {
  NO_OLD_ROW,
  NOT_CHANGE_EVENT,
  type Reason,
  REASON_NAMES,
  UNAVAILABLE_VALUE,
} from '../../../core/record/verdict.js';
import type { Field } from './field-tree.js';

/** A field and value that mark an event as a delete, such as `__deleted` = "true". The path starts at the payload. */
export interface LocatedMark {
  readonly path: readonly string[];
  readonly value: Mark['values'][number];
}

export interface FeedSample {
  /** A copy of an entry of CHANGE_FEEDS, as it is sent between threads. Unset if no change event was seen. */
  kind?: ChangeFeed;
  /** The path of the event in the payload: empty, or `payload` in Kafka Connect's envelope. */
  event?: readonly string[];
  /** The delete marks seen. Only for formats whose deletes carry the row where other events do. */
  deleteMarks: readonly LocatedMark[];
  /** True once a record or a schema has shown what the payloads hold. */
  knowsPayload?: boolean;
  /** Also true for flattened rows, which keep Debezium's headers. */
  isDebezium: boolean;
  connector?: Connector | undefined;
  /** True if a record names a connector that isn't in CONNECTORS. */
  isUnverified?: boolean;
  /** Where a record has an SQL statement. */
  statement?: readonly string[] | undefined;
  /** True if the filter matches a delete. */
  hasMatchingDelete?: boolean;
  tombstones: number;
  keyless: number;
  /** True if any record has a key. */
  hasKeys?: boolean;
  truncates: number;
  /** True if Debezium has left out a large column of a new row. */
  hasPlaceholder?: boolean;
  /** Updates and deletes without `before`. */
  withoutOldRow: number;
  /** The records at which `as_table` can't tell what became of a row, by the fault's reason. */
  readonly faults: Map<CodeOf<'mistake'>, number>;
}

export function isKeyHeader({ part, steps }: { part: string; steps: readonly unknown[] }): boolean {
  return part === 'headers' && KEY_HEADERS.some((name) => name === steps[0]);
}

export function emptyFeedSample(): FeedSample {
  return {
    isDebezium: false,
    deleteMarks: [],
    tombstones: 0,
    keyless: 0,
    truncates: 0,
    withoutOldRow: 0,
    faults: new Map(),
  };
}

/** Counts only the faults of `as_table`. The filter's own faults are reported by the preview that runs earlier. */
export function noteTableFault({ faults }: FeedSample, reason: Reason): void {
  if (reason !== NO_OLD_ROW && reason !== NOT_CHANGE_EVENT && reason !== UNAVAILABLE_VALUE) return;
  faults.set(REASON_NAMES[reason], (faults.get(REASON_NAMES[reason]) ?? 0) + 1);
}

/** Takes the fields of a record or of a schema. */
export function noteFeed(feed: FeedSample, fields: readonly Field[], isMatch = false): void {
  const member = (of: Field | undefined, name: string): Field | undefined =>
    of && fields.find(({ outer, steps }) => outer === of && steps.at(-1) === name);
  const [payload, headers] = ['payload', 'headers'].map((name) => fields.find(({ part }) => part === name));
  const kindOf = (one: Field | undefined): ChangeFeed | undefined =>
    feedOf((path) => path.reduce(member, one) !== undefined);
  const event = [payload, member(payload, 'payload')].find(kindOf);
  const kind = kindOf(event);
  const at = (path: readonly string[]): Field | undefined => path.reduce(member, event);
  const has = ({ path, values }: Mark): boolean => values.includes(textIn(at(path)));

  feed.knowsPayload ||= payload !== undefined;
  feed.isDebezium ||= kind === DEBEZIUM || kind === FLATTENED;
  feed.isDebezium ||= fields.some(({ part, steps }) => part === 'headers' && steps[0]?.startsWith('__debezium.'));
  feed.hasPlaceholder ||= fields.some((field) => PLACEHOLDER_FORMS.includes(textIn(field)) && !isOfOldRow(field));
  const connector = textIn(at(CONNECTOR_PATH) ?? member(headers, CONNECTOR_HEADER));
  feed.connector ??= CONNECTORS.get(connector);
  feed.isUnverified ||= connector !== '' && !CONNECTORS.has(connector);
  if (event === undefined || kind === undefined) return;
  feed.kind = kind;
  feed.event = event.steps;
  feed.statement ??= kind.statements.map(at).find(textIn)?.steps;
  const isDelete = kind.deleteMarks.some(has);
  // Rows with `__op` and without `__deleted` mostly have tombstones as their deletes.
  if (kind.deleteHasRow && (isDelete || at(kind.deleteMarks[0]!.path)))
    feed.deleteMarks = kind.deleteMarks.flatMap((mark) => placed(mark, at(mark.path)));
  feed.hasMatchingDelete ||= isMatch && isDelete;
  if (kind !== DEBEZIUM) return;
  if (textIn(at(DEBEZIUM.updateMark.path)) === 't') feed.truncates += 1;
  if ((isDelete || has(DEBEZIUM.updateMark)) && !at([DEBEZIUM.oldRow])?.isFilled) feed.withoutOldRow += 1;
}

/** Picks the form of the mark's value that fits the field's type: the string "true" or the boolean true. */
function placed({ values }: Mark, field: Field | undefined): LocatedMark[] {
  if (field === undefined) return [];
  const isText = field.contents.some(({ text, mayBeText }) => text !== undefined || mayBeText);
  return [{ path: field.steps, value: values.at(isText ? 0 : -1)! }];
}

/** Implied fields count too, because a delete's null `after` is given the fields of its `before`. */
function isOfOldRow({ image, isImplied, outer }: Field): boolean {
  return image === 'before' || isImplied || (outer !== undefined && isOfOldRow(outer));
}

function textIn(field: Field | undefined): string {
  return field?.contents[0]?.text ?? '';
}
