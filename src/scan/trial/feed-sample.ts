/** Notes what a trial's records and schema say about their topic as a change feed. It keeps no value of a row. */
import type { CodeOf } from '../../core/warning-codes.js';
import { KEY_HEADERS } from '../../core/record/key-headers.js';
import { PLACEHOLDER_FORMS } from '../../core/record/placeholder.js';
import {
  NO_OLD_ROW,
  NOT_CHANGE_EVENT,
  type Reason,
  REASON_NAMES,
  UNAVAILABLE_VALUE,
} from '../../core/record/verdict.js';
import type { Field } from './field-tree.js';

export interface FeedSample {
  /** Where Debezium's event is in the payload: at its top, or in Connect's envelope. Unset if none was seen. */
  event?: readonly string[];
  /** Also true for flattened rows, which keep Debezium's headers. */
  isDebezium: boolean;
  /** Its rows are strings, which the form `debezium` doesn't take. */
  isMongo: boolean;
  tombstones: number;
  keyless: number;
  truncates: number;
  /** True if Debezium has left out a large column. */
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
    isMongo: false,
    tombstones: 0,
    keyless: 0,
    truncates: 0,
    withoutOldRow: 0,
    faults: new Map(),
  };
}

/** Other reasons are the filter's own, which the preview before the trial reports. */
export function noteTableFault({ faults }: FeedSample, reason: Reason): void {
  if (reason !== NO_OLD_ROW && reason !== NOT_CHANGE_EVENT && reason !== UNAVAILABLE_VALUE) return;
  faults.set(REASON_NAMES[reason], (faults.get(REASON_NAMES[reason]) ?? 0) + 1);
}

/** Takes the fields of a record or of a schema. */
export function noteFeed(feed: FeedSample, fields: readonly Field[]): void {
  const member = (of: Field | undefined, name: string): Field | undefined =>
    of && fields.find(({ outer, steps }) => outer === of && steps.at(-1) === name);
  const connectorOf = (event: Field | undefined): Field | undefined => member(member(event, 'source'), 'connector');
  const payload = fields.find(({ part }) => part === 'payload');
  const event = [payload, member(payload, 'payload')].find(
    (one) => member(one, 'op') && (member(one, 'before') ?? connectorOf(one)),
  );
  feed.isDebezium ||= fields.some(({ part, steps }) => part === 'headers' && steps[0]?.startsWith('__debezium.'));
  feed.hasPlaceholder ||= fields.some(({ contents }) => PLACEHOLDER_FORMS.includes(contents[0]?.text ?? ''));
  if (event === undefined) return;
  feed.event = event.steps;
  feed.isDebezium = true;
  feed.isMongo ||= connectorOf(event)?.contents[0]?.text === 'mongodb';
  const operation = member(event, 'op')!.contents[0]?.text;
  if (operation === 't') feed.truncates += 1;
  if ((operation === 'u' || operation === 'd') && !member(event, 'before')?.isFilled) feed.withoutOldRow += 1;
}
