/** Scans of one inline segment, which each return one page with the 5 % of the orders that match. */
import { encodeMsgpack } from '../../src/wire/msgpack.js';
import { kafkaBatch } from '../../test/support/kafka/kafka-writer.js';
import { CODECS } from '../../test/support/kafka/producer-codecs.js';
import { celOf, expectOrders, selectShare, shareOf } from '../costs/selection.js';
import { orderAt, ORDERS } from '../datasets/orders.js';
import { scanRequest } from '../macro/scan-client.js';

export interface InlineLoad {
  readonly name: string;
  readonly records: number;
  /** Of one round. A count, not a time, so that a busy machine warms the code as much as an idle one. */
  readonly requests: number;
  readonly warmUpRounds: number;
  readonly batchRecords?: number;
  readonly callers?: number;
  readonly isJson?: boolean;
  readonly isZstd?: boolean;
  readonly isTls?: boolean;
  /** The member that has the payloads, if the segment is a list of records. Otherwise it has Kafka's batches. */
  readonly list?: 'payload' | 'payload_text';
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

// A round must span several full collections of garbage, or the median of the rounds would leave their cost out.
export const SMALL = { records: BATCH_RECORDS, requests: 800, warmUpRounds: 5 };
export const MEDIUM = { records: 16 * BATCH_RECORDS, requests: 1000, warmUpRounds: 3 };
// V8 is still compiling during the first 600 requests, which adds a twelfth to their CPU time.
export const LARGE = { records: 256 * BATCH_RECORDS, requests: 100, warmUpRounds: 6 };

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
];

export function typeOf({ isJson }: InlineLoad): string {
  return isJson ? 'application/json' : 'application/msgpack';
}

export function bodyOf(load: InlineLoad): Uint8Array {
  const request = scanRequest({
    pages: 1,
    filters: [{ id: 'share', dialect: 'cel', filter_text: celOf(SHARE) }],
    segments: [load.list === undefined ? batchesOf(load) : listOf(load, load.list)],
  });
  return load.isJson ? Buffer.from(JSON.stringify(request)) : encodeMsgpack(request);
}

/** Throws unless each page has exactly the matching orders. */
export function checkPages({ records, isJson }: InlineLoad, pages: readonly Buffer[]): void {
  const expected = selectShare(SHARE, records);
  if (expected.count === 0) throw new Error('No order matches, so an empty page would pass.');
  for (const page of pages) expectOrders(isJson ? payloadsIn(page) : [page], expected);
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
