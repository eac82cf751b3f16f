/** What a pass makes of records that are large, or that cost it its worker (docs/contract/kafka-progress.md). */
import { gzipSync } from 'node:zlib';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { refuse } from '../../../../src/core/error-codes.js';
import { FETCH_FILTER_BACKOFF_MS_MAX } from '../../../../src/core/limits/fetch-filter-limits.js';
import { BATCH_BYTES_MAX, PAYLOAD_BYTES_MAX as LIMIT } from '../../../../src/core/limits/limits.js';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { FetchedSchemas } from '../../../../src/server/run/fetched-schemas.js';
import { Output } from '../../../../src/engine/scan/output.js';
import type { DefineRequest } from '../../../../src/engine/scan/plan/plan-filter.js';
import { planSchemas } from '../../../../src/engine/scan/plan/plan-schemas.js';
import { type Asked, FakeRegistry, FilterStage, recordsOf } from '../../../support/kafka/fetch-filter-stage.js';
import { kafkaBatch, kafkaMessage, varint } from '../../../support/kafka/kafka-writer.js';
import { offsetsIn } from '../../../support/kafka/kafkajs-batches.js';
import { SteppingClock, WIDE_BOUNDS } from '../../../support/scan/scan-harness.js';

const ONE = '{"n":1}';
const hex = (digits: string): Buffer => Buffer.from(digits, 'hex');
const uint32 = (value: number): string => value.toString(16).padStart(8, '0');
const padded = (size: number, ...head: Uint8Array[]): Buffer => {
  const payload = Buffer.alloc(size, '-');
  payload.set(Buffer.concat(head));
  return payload;
};
const json = (size: number): string => `{"s":"${'-'.repeat(size - 14)}","n":1}`;

function batchOf(baseOffset: number, ...values: (string | Uint8Array)[]): Uint8Array {
  return kafkaBatch({ baseOffset, records: values.map((value) => ({ value })), codec: [1, gzipSync] });
}

const AVRO = '{"type":"record","name":"R","fields":[{"name":"n","type":"int"},{"name":"s","type":"string"}]}';
/** The descriptor set of `message R { optional int32 n = 1; optional string s = 2; }`. */
const PROTOBUF = {
  descriptor_set: hex('0a1e0a017222190a015212090a016e18012001280512090a0173180220012809'),
  message_type: 'R',
};
const base128 = (value: number): Uint8Array =>
  Uint8Array.of(value | 128, (value >> 7) | 128, (value >> 14) | 128, value >> 21);

/** Each payload has this size, and `n` is 1. */
test.each<[string, (size: number) => string | Uint8Array, object?]>([
  ['auto', json],
  ['json', json],
  ['text', (size) => padded(size, Buffer.from('1'))],
  ['cbor', (size) => padded(size, hex(`a2616e0161737a${uint32(size - 11)}`))],
  ['msgpack', (size) => padded(size, hex(`82a16e01a173db${uint32(size - 11)}`))],
  ['avro', (size) => padded(size, hex('02'), varint(size - 5)), { schema: AVRO }],
  ['protobuf', (size) => padded(size, hex('080112'), base128(size - 7)), PROTOBUF],
])('a payload in %s is judged up to the limit', async (codec, payloadOf, schema) => {
  const schemas = (schema ? [{ id: 7, source: { kind: codec, ...schema } }] : []) as Parameters<typeof planSchemas>[0];
  const lookUp = async () => ({ ...planSchemas(schemas)[0]!, isFetched: true as const });
  const fetched = new FetchedSchemas(Object.assign(new FakeRegistry(), { lookUp }), [], new SteppingClock(0));
  const stage = new FilterStage({ fetched });
  const records = Buffer.concat([batchOf(0, payloadOf(LIMIT)), batchOf(1, payloadOf(LIMIT + 1))]);
  // The stage's two engines take turns.
  for (const [partition, n] of [1, 1, 2, 2].entries()) {
    const filter_text = codec === 'text' ? `payload.startsWith("${n}")` : `n == ${n}`;
    const filter = { dialect: 'cel', filter_text, codec, ...(schema && { schemas, schema_refs: [7] }) };
    const { fault, counts } = await stage.filter({ entry: stage.group(filter as DefineRequest), records, partition });
    expect([fault, counts.matched]).toMatchObject([{ offset: 1, reason: 'too_large' }, Number(n === 1)]);
    expect(counts.leftOut).toEqual({});
  }
});

test.each(['n == N', 'n + 1 == N + 1'])('500 filters like %s share one pass over a large record', async (text) => {
  const stage = new FilterStage({ bounds: { ...WIDE_BOUNDS, timeMaxMs: 10 } });
  const entries = Array.from({ length: 500 }, (_, n) => stage.group(text.replace('N', `${n}`)));
  for (const entry of entries) await stage.filter({ entry, records: batchOf(0, ONE) });
  // The record takes the time of ten tasks.
  onRecord(() => (stage.clock.ms += 100));
  const [records, tasksBefore] = [batchOf(1, json(LIMIT / 4)), stage.tasks.length];
  for (const [n, entry] of entries.entries()) {
    const { lastOffset, counts } = await stage.filter({ entry, records, from: 1 });
    expect([lastOffset, counts.matched]).toEqual([1, Number(n === 1)]);
  }
  expect(stage.tasks.length - tasksBefore).toBe(1);
});

test('a reader that waits at a large record needs no worker, until another record has its offset', async () => {
  const stage = new FilterStage();
  const asked = { entry: stage.group('n == 1'), records: batchOf(0, json(LIMIT + 1)) };
  for (let round = 0; round < 3; round++) expect((await stage.filter(asked)).fault).toMatchObject({ offset: 0 });
  expect(stage.tasks).toHaveLength(1);
  expect(await offsetsIn(await stage.filter({ ...asked, records: batchOf(0, ONE) }))).toEqual([0]);
});

test.each([
  ['a batch behind a gap', 5, (value: Buffer) => batchOf(5, value)],
  [
    'a message of magic 1',
    1,
    (value: Buffer) => kafkaMessage(1, 5, { value: gzipSync(kafkaMessage(1, 0, { value })) }, 1),
  ],
])('%s that is too large to unpack can be skipped', async (_, offset, pack) => {
  const stage = new FilterStage();
  const records = Buffer.concat([batchOf(0, ONE), pack(Buffer.alloc(BATCH_BYTES_MAX)), batchOf(6, ONE)]);
  const asked = { entry: stage.group('n == 1'), records };
  expect(await stage.filter(asked)).toMatchObject({ lastKept: 0, fault: { offset, reason: 'oversized_batch' } });
  expect(await offsetsIn(await stage.filter({ ...asked, skips: [offset] }))).toEqual([0, 6]);
});

/** Calls `act` with the offset of each match, while its pass judges it. */
function onRecord(act: (offset: number) => unknown): void {
  // oxlint-disable-next-line typescript/unbound-method
  const { take } = Output.prototype;
  const spy = vi.spyOn(Output.prototype, 'take').mockImplementation(function (this: Output, outcome, bytes, frame) {
    if (verdictOf(outcome) === SELECTED) act(frame.offset);
    return take.call(this, outcome, bytes, frame);
  });
  onTestFinished(() => spy.mockRestore());
}

describe('under the policy drop, a pass that fails', () => {
  const records = batchOf(0, ONE, ONE, ONE, ONE, ONE);

  function open(failsAt: (offset: number) => boolean) {
    const stage = new FilterStage();
    const entry = stage.group({ dialect: 'cel', filter_text: 'n == 1', fault_policy: 'drop' });
    onRecord((offset) => failsAt(offset) && refuse('too_large', 'A payload has too many values.'));
    const readAll = async (more: Partial<Asked> = {}): Promise<number[]> => {
      const got: number[] = [];
      for (let from = 0; from < 5; stage.clock.ms += FETCH_FILTER_BACKOFF_MS_MAX) {
        const [result] = await stage.filterAll({ entry, records, from, ...more });
        if ('problem' in result!) continue;
        got.push(...(await offsetsIn(recordsOf(result))));
        from = result!.lastOffset + 1;
      }
      return got;
    };
    return { stage, readAll };
  }

  test('again and again at some records leaves out only those, and only for that filter', async () => {
    let costly = [1, 3];
    const { stage, readAll } = open((offset) => costly.includes(offset));
    expect(await readAll()).toEqual([0, 2, 4]);
    costly = [];
    const entry = stage.group({ dialect: 'cel', filter_text: 'n > 0', fault_policy: 'drop' });
    for (const more of [{ entry }, { partition: 1 }, { records: batchOf(0, ONE, ONE, ONE, ONE, json(20)) }])
      expect(await readAll(more)).toHaveLength(5);
  });

  test('at another record each time leaves out none', async () => {
    const failures = [0, 1, 2, 3, 4];
    const { readAll } = open((offset) => offset === failures[0] && failures.shift() !== undefined);
    expect(await readAll()).toHaveLength(5);
  });

  test('outside any record leaves out none', async () => {
    const { stage, readAll } = open(() => false);
    stage.onTask = () => stage.tasks.length < 10;
    expect(await readAll()).toHaveLength(5);
  });
});
