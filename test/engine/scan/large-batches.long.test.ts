/** Scans of Kafka batches whose sizes are near the bounds of the kernel's memory, against the obvious evaluator. */
import { createHash } from 'node:crypto';
import { afterEach, expect, it, vi } from 'vitest';
import { SELECTED, verdictOf } from '../../../src/core/record/verdict.js';
import { BatchRecords } from '../../../src/engine/segment/kafka/batch-records.js';
import { RECORDS_AT } from '../../../src/engine/segment/kafka/layout.js';
import { COMPRESSORS } from '../../support/compressors.js';
import { oracleOf, storedRecord } from '../../support/filter/oracle.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newKernel } from '../../support/kernel.js';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';

const kernel = newKernel();
const runner = newRunner({ kernel });
const [ORDINARY, STORED_MAX, UNPACKED_MAX] = [1088 * 1024, kernel.packed.length, kernel.batches.unpacked.length];
const CODECS = { gzip: 1, snappy: 2, lz4: 3, zstd: 4 };

const expr = { pred: { field: 'score', op: 'lt', value: { kind: 'int', value: 2 } } };
const filter = JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr });
const oracle = oracleOf(filter);

const KEY_BYTES = 16_000;
const NOISE = createHash('shake128', { outputLength: 2 * STORED_MAX }).digest();
const ZEROS = Buffer.alloc(NOISE.length);

/** Returns records whose plain batch has exactly `bytes`. Their keys are cut from `filler`, and the last one matches. */
function recordsOf(bytes: number, filler: Buffer): { key: Buffer; value: string }[] {
  const count = Math.floor(bytes / (KEY_BYTES + 100));
  const records = Array.from({ length: count }, (_, at) => ({
    key: filler.subarray(at * KEY_BYTES, (at + 1) * KEY_BYTES),
    value: JSON.stringify({ score: (count - 1 - at) % 7 }),
  }));
  records[0]!.key = filler.subarray(-(KEY_BYTES + bytes - kafkaBatch({ records }).length));
  return records;
}

/** Scans such a batch between two small ones. Returns its stored size, and whether the kernel converted its records. */
function scanBatch(bytes: number, filler: Buffer, name?: keyof typeof CODECS) {
  const records = recordsOf(bytes, filler);
  const small = [{ value: '{"score":0}' }];
  const batch = kafkaBatch({ baseOffset: 1, records, ...(name && { codec: [CODECS[name], COMPRESSORS[name]] }) });
  const after = kafkaBatch({ baseOffset: 1 + records.length, records: small });
  const log = Buffer.concat([kafkaBatch({ records: small }), batch, after]);
  const request = requestOf([{ format: 'kafka', bytes: log }], {
    filters: [{ id: 'f', filter }],
    reply: 'offsets',
    count: 1000,
  });
  const readInJavaScript = vi.spyOn(BatchRecords.prototype, 'next');
  const { pages } = scanned([runner], request);
  const offsets = [...small, ...records, ...small].flatMap(({ value }, offset) =>
    verdictOf(oracle.evaluate(storedRecord(Buffer.alloc(0), Buffer.from(value)), { maxPayloadBytes: 100 })) === SELECTED
      ? [offset]
      : [],
  );
  expect(pages).toMatchObject([{ offsets, examined: records.length + 2, stop: 'end_of_visible' }]);
  return { storedBytes: batch.length, isInKernel: readInJavaScript.mock.calls.length < records.length };
}

afterEach(() => vi.restoreAllMocks());

it.each([ORDINARY, STORED_MAX].flatMap((bound) => [bound + 1, bound, bound - 1]))(
  'a plain batch of %i bytes gives its matches, in the kernel if it fits',
  (bytes) => {
    expect(scanBatch(bytes, NOISE)).toEqual({ storedBytes: bytes, isInKernel: bytes <= STORED_MAX });
  },
);

for (const name of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
  it.each([ORDINARY, STORED_MAX].flatMap((bound) => [[bound, 1] as const, [bound, -1] as const]))(
    `a ${name} batch that is stored in about %i bytes gives its matches, on side %i of that`,
    (bound, side) => {
      const { storedBytes, isInKernel } = scanBatch(bound + side * 20_000, NOISE, name);
      expect([Math.sign(storedBytes - bound), isInKernel]).toEqual([side, bound < UNPACKED_MAX]);
    },
  );

  it.each([UNPACKED_MAX + 1, UNPACKED_MAX])(`a ${name} batch that unpacks to %i bytes gives its matches`, (bytes) => {
    expect(scanBatch(RECORDS_AT + bytes, ZEROS, name).isInKernel).toBe(bytes <= UNPACKED_MAX);
  });
}
