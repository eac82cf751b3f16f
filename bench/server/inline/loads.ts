/**
 * Scans of one inline segment. Each returns one page with the 5 % of the orders that match, unless it has the messages
 * and filters of subscribers.ts.
 */
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { kafkaBatch } from '../../../test/support/kafka/kafka-writer.js';
import { CODECS } from '../../../test/support/kafka/producer-codecs.js';
import { celOf, expectOrders, selectShare, shareOf } from '../costs/selection.js';
import { orderAt, ORDERS } from '../../../test/support/datasets/orders.js';
import { scanRequest } from '../../engine/macro/scan-client.js';
import { checkMatches, createScan, type Subscribers } from './subscribers.js';

export interface InlineLoad extends Partial<Subscribers> {
  readonly name: string;
  readonly records: number;
  /** Of one round. A count, not a time, so that a busy machine warms the code as much as an idle one. */
  readonly requests: number;
  readonly warmUpRounds: number;
  /** Replaces `requests` for the sides that would take too long for as many. */
  readonly fewerRequests?: { readonly 'other build'?: number; readonly go?: number };
  /** How often each side has its turn in a round. By default, a turn has 20 requests. */
  readonly turns?: number;
  readonly batchRecords?: number;
  readonly callers?: number;
  readonly isJson?: boolean;
  readonly isZstd?: boolean;
  readonly isTls?: boolean;
  /** The member that has the payloads, if the segment is a list of records. Otherwise it has Kafka's batches. */
  readonly list?: 'payload' | 'payload_text';
  /** Sends the list as a batch on a channel. Only a greedy shard does. */
  readonly isOnChannel?: boolean;
  /** Gives each record a key, a time and two headers. */
  readonly hasHeaders?: boolean;
  /** Turns `verify_checksums` off. */
  readonly isUnchecked?: boolean;
  /** Sends all forms to one service, because two services differ by more than a checksum costs. */
  readonly sharesServer?: boolean;
}

/** The time is in milliseconds. */
type SentRecord =
  | { value: Buffer; key: Buffer; timestamp: number; headers: [string, string][] }
  | { value: Buffer; key?: never; timestamp?: never; headers?: never };

/** About 16 kB, a Java producer's default `batch.size`. */
const BATCH_RECORDS = 28;
const SHARE = shareOf(5);
export const SHARE_FILTER: object = { id: 'share', dialect: 'cel', filter_text: celOf(SHARE) };

// A round must span several full collections of garbage, or the median of the rounds would leave their cost out.
export const SMALL = { records: BATCH_RECORDS, requests: 800, warmUpRounds: 5 };
export const MEDIUM = { records: 16 * BATCH_RECORDS, requests: 1000, warmUpRounds: 3 };
// V8 is still compiling during the first 600 requests, which adds a twelfth to their CPU time.
export const LARGE = { records: 256 * BATCH_RECORDS, requests: 100, warmUpRounds: 6 };

const ONE_FILTER = { records: 10, filters: 1, isJson: true, warmUpRounds: 3, turns: 4 };
const MANY_FILTERS = { ...ONE_FILTER, filters: 1000 };

export const LOADS: readonly InlineLoad[] = [
  { name: 'MessagePack 16 kB', ...SMALL },
  { name: 'MessagePack 256 kB', ...MEDIUM },
  { name: 'MessagePack 4 MB', ...LARGE },
  { name: 'JSON 16 kB', ...SMALL, isJson: true },
  { name: 'JSON 256 kB', ...MEDIUM, isJson: true },
  { name: 'JSON 4 MB', ...LARGE, isJson: true },
  { name: '4 MB in one batch', ...LARGE, batchRecords: LARGE.records },
  { name: '4 MB before zstd', ...LARGE, isZstd: true },
  { name: '4 MB, four callers', ...LARGE, callers: 4 },
  {
    name: '10 records, 1,000 filters, sparse',
    ...MANY_FILTERS,
    isSparse: true,
    requests: 400,
    fewerRequests: { go: 40 },
  },
  {
    name: '1,000 records, 1,000 filters, sparse',
    ...MANY_FILTERS,
    records: 1000,
    isSparse: true,
    requests: 80,
    fewerRequests: { go: 1 },
  },
  {
    name: '10 records, 1,000 filters, one is new',
    ...MANY_FILTERS,
    hasNewFilter: true,
    requests: 12,
    warmUpRounds: 2,
    fewerRequests: { 'other build': 3 },
  },
  {
    name: '1,000 records in JSON, one filter',
    ...ONE_FILTER,
    records: 1000,
    requests: 100,
    fewerRequests: { go: 8 },
  },
  { name: '10 records, 1,000 filters, full reply', ...MANY_FILTERS, requests: 16, fewerRequests: { 'other build': 8 } },
  {
    name: '10 records, one filter, 16 callers',
    ...ONE_FILTER,
    callers: 16,
    requests: 1000,
    fewerRequests: { go: 400 },
  },
];

export function typeOf({ isJson }: InlineLoad): string {
  return isJson ? 'application/json' : 'application/msgpack';
}

export function replyTypeOf(load: InlineLoad): string {
  return (load.filters ?? 1) > 1 ? 'application/x-ndjson' : typeOf(load);
}

/** `sequence` is the request's number. Only a load with `hasNewFilter` depends on it. */
export function bodyOf(load: InlineLoad, sequence = 0): Uint8Array {
  if (hasSubscribers(load)) return Buffer.from(JSON.stringify(createScan(load, sequence)));
  if (load.isOnChannel) return encodeMsgpack(listOf(load, 'payload'));
  const request = scanRequest({
    pages: 1,
    filters: [SHARE_FILTER],
    segments: [load.list === undefined ? batchesOf(load) : listOf(load, load.list)],
  });
  return load.isJson ? Buffer.from(JSON.stringify(request)) : encodeMsgpack(request);
}

/** Throws unless each page has exactly the matching orders. */
export function checkPages(load: InlineLoad, pages: readonly Buffer[]): void {
  if (hasSubscribers(load)) return checkMatches(load, pages);
  const { records, isJson } = load;
  const expected = selectShare(SHARE, records);
  if (expected.count === 0) throw new Error('No order matches, so an empty page would pass.');
  for (const page of pages) expectOrders(isJson ? payloadsIn(page) : [page], expected);
}

export function hasSubscribers(load: InlineLoad): load is InlineLoad & Subscribers {
  return load.filters !== undefined;
}

function batchesOf(load: InlineLoad): object {
  const { records, batchRecords = BATCH_RECORDS, isZstd, isUnchecked } = load;
  const all = recordsOf(load);
  const codec = isZstd ? { codec: CODECS.zstd } : {};
  const batches: Uint8Array[] = [];
  for (let baseOffset = 0; baseOffset < records; baseOffset += batchRecords)
    batches.push(kafkaBatch({ baseOffset, records: all.slice(baseOffset, baseOffset + batchRecords), ...codec }));
  const bytes = bytesFor(load, Buffer.concat(batches));
  return { format: 'kafka', bytes, ...(isUnchecked && { verify_checksums: false }) };
}

function listOf(load: InlineLoad, member: string): object {
  const records = recordsOf(load).map(({ value, key, timestamp, headers }, offset) => ({
    offset,
    [member]: member === 'payload' ? bytesFor(load, value) : value.toString(),
    ...(headers && {
      key: bytesFor(load, key),
      timestamp: 1000 * timestamp,
      headers: headers.map(([name, text]) => ({ key: name, value: { kind: 'string', value: text } })),
    }),
  }));
  return { records };
}

function recordsOf({ records, hasHeaders }: InlineLoad): SentRecord[] {
  return Array.from({ length: records }, (_, index) => {
    const value = Buffer.from(ORDERS.record(index).payload);
    if (!hasHeaders) return { value };
    const { id, trace_id: traceId, created_at: time } = orderAt(index);
    const headers = Object.entries({ type: 'order.created', trace_id: traceId });
    return { value, key: Buffer.from(id), timestamp: Date.parse(time), headers };
  });
}

function bytesFor({ isJson }: InlineLoad, bytes: Buffer): Buffer | string {
  return isJson ? bytes.toString('base64') : bytes;
}

function payloadsIn(page: Buffer): Buffer[] {
  const { records } = JSON.parse(page.toString()) as { records: { payload: string }[] };
  return records.map(({ payload }) => Buffer.from(payload, 'base64'));
}
