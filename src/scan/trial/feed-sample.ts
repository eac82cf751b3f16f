/** Notes what a trial's records and schema say about their topic as a change feed. It keeps no value of a row. */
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
  /** Updates and deletes without `before`. */
  withoutOldRow: number;
  /** Payloads that could be read, and are no change event. */
  others: number;
}

/** When a row's key changes, its delete has the new key in the first, and its create the old key in the second. */
export const KEY_HEADERS: readonly string[] = ['__debezium.newkey', '__debezium.oldkey'];

export function isKeyHeader({ part, steps }: { part: string; steps: readonly unknown[] }): boolean {
  return part === 'headers' && KEY_HEADERS.some((name) => name === steps[0]);
}

export function emptyFeedSample(): FeedSample {
  return { isDebezium: false, isMongo: false, tombstones: 0, keyless: 0, truncates: 0, withoutOldRow: 0, others: 0 };
}

/** Takes the fields of a record or of a schema. Returns true if they are a change event's. */
export function noteFeed(feed: FeedSample, fields: readonly Field[]): boolean {
  const member = (of: Field | undefined, name: string): Field | undefined =>
    of && fields.find(({ outer, steps }) => outer === of && steps.at(-1) === name);
  const connectorOf = (event: Field | undefined): Field | undefined => member(member(event, 'source'), 'connector');
  const payload = fields.find(({ part }) => part === 'payload');
  const event = [payload, member(payload, 'payload')].find(
    (one) => member(one, 'op') && (member(one, 'before') ?? connectorOf(one)),
  );
  feed.isDebezium ||= fields.some(({ part, steps }) => part === 'headers' && steps[0]?.startsWith('__debezium.'));
  if (event === undefined) return false;
  feed.event = event.steps;
  feed.isDebezium = true;
  feed.isMongo ||= connectorOf(event)?.contents[0]?.text === 'mongodb';
  const operation = member(event, 'op')!.contents[0]?.text;
  if (operation === 't') feed.truncates += 1;
  if ((operation === 'u' || operation === 'd') && !member(event, 'before')?.isFilled) feed.withoutOldRow += 1;
  return true;
}
