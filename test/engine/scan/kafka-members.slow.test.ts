/**
 * What a request says of its Kafka segments that a partition's folder would tell (docs/contract/logs.md §2): with `log_start`,
 * `last_offset` and `aborted` inline segments give what a consumer of the broker gets.
 */
import { describe, expect, it } from 'vitest';
import { ABORTED_TRANSACTIONS_MAX } from '../../../src/core/limits/read-limits.js';
import { drainKafka } from '../../support/kafka/kafka-drain.js';
import { asRecorded, expectedOf, KAFKA_PARTITIONS } from '../../support/kafka/kafka-fixtures.js';
import { batchesOf } from '../../support/kafka/kafka-pages.js';
import { problemFrom } from '../../support/refused.js';
import { newRunner, scan, scanned } from '../../support/scan/scan-harness.js';
import { filterText, requestOf } from '../../support/scan/scan-requests.js';

const EVERYTHING = filterText({ expr: { not: { present: 'none' } }, fault_policy: 'pass', foreign_policy: 'pass' });
const runner = newRunner();
const walker = newRunner({ kernel: undefined });
const SEALED = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true };

function requestWith(segments: readonly object[], more: object = {}) {
  return requestOf(segments, { filters: [{ id: 'f', filter: EVERYTHING }], reply: 'offsets', count: 1000, ...more });
}

describe.each(KAFKA_PARTITIONS.map((partition) => [partition.name, partition] as const))('%s', (_name, partition) => {
  it.each(['committed', 'uncommitted'] as const)('has the records of a consumer that reads %s', (isolation) => {
    const { segments, logStart, lastStableOffset, highWatermark } = partition;
    const end = isolation === 'committed' ? lastStableOffset : highWatermark;
    const aborted = partition.aborted.map((one) => ({
      producer_id: String(one.producerId),
      first_offset: one.firstOffset,
      last_offset: one.lastOffset,
    }));
    const inputs = segments.map(({ bytes }, at) => ({
      bytes,
      sealed: at < segments.length - 1,
      log_start: logStart,
      last_offset: end - 1,
      aborted,
    }));
    for (const engine of [runner, walker]) {
      const { pages } = scanned([engine], requestWith(inputs, { isolation, reply: 'records' }));
      const records = pages.flatMap((page) => drainKafka(SEALED, batchesOf(page).bytes).records);
      expect(records.map(asRecorded)).toEqual(expectedOf(partition, isolation === 'committed'));
    }
  });
});

describe('these members', () => {
  const transaction = { producer_id: 1, first_offset: 2, last_offset: 5 };
  const segment = (more: object) => requestWith([{ format: 'kafka', bytes: new Uint8Array(0), ...more }]);

  it('are refused with their place where Kafka has no such numbers', () => {
    const refused = (change: object) =>
      problemFrom(() => scan([runner], segment({ aborted: [transaction, { ...transaction, ...change }] })));
    expect(refused({ producer_id: '9223372036854775808' })).toMatchObject({
      code: 'invalid_request',
      field: '/segments/0/aborted/1/producer_id',
    });
    expect(refused({ last_offset: 1 })).toMatchObject({ field: '/segments/0/aborted/1/last_offset' });
    expect(refused({ first_offset: '18446744073709551615' })).toMatchObject({
      field: '/segments/0/aborted/1/first_offset',
    });
  });

  it('are bounded over all segments of a scan', () => {
    const aborted = Array.from({ length: ABORTED_TRANSACTIONS_MAX / 2 + 1 }, () => transaction);
    const inputs = [0, 1].map(() => ({ format: 'kafka', bytes: new Uint8Array(0), aborted }));
    expect(problemFrom(() => scan([runner], requestWith(inputs)))).toMatchObject({
      code: 'too_large',
      limit: ABORTED_TRANSACTIONS_MAX,
    });
  });

  it('aborted is refused of other logs', () => {
    for (const format of ['iggy', 'ndjson']) {
      const request = requestWith([{ format, bytes: new Uint8Array(0), aborted: [transaction] }]);
      expect(scan([runner], request)).toMatchObject({
        problem: { code: 'invalid_request', field: '/segments/0/aborted' },
      });
    }
  });
});

describe('an empty segment', () => {
  it('is of the kind of the others where no format is named', () => {
    const { segments, expected } = KAFKA_PARTITIONS.find(({ name }) => name === 'gzip')!;
    const inputs = [
      { bytes: new Uint8Array(0) },
      { bytes: segments[0]!.bytes },
      { bytes: new Uint8Array(0), log_start: 0 },
    ];
    const pages = scanned([runner], requestWith(inputs)).pages;
    expect(pages.flatMap((page) => page.offsets)).toEqual(expected.map(({ offset }) => offset));
  });
});
