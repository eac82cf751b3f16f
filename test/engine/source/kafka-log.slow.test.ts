/**
 * What the files of a Kafka partition say of its log (docs/contract/logs.md §2): the bounds that the broker itself gave, whatever is
 * missing beside the segments, and a refusal with the file's name where guessing could show too much.
 */
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ListedLog } from '../../../src/engine/source/files/listed-partition.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { KAFKA_PARTITIONS } from '../../support/kafka/kafka-fixtures.js';
import { type LaidOutPartition, layOut } from '../../support/kafka/kafka-stores.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { listed, listing, type ListOptions } from '../../support/segment/listed-partition.js';
import { problemFrom } from '../../support/refused.js';

let store = '';
beforeEach(() => {
  store = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-kafka-log-')));
});
afterEach(() => rmSync(store, { recursive: true }));

const stores = () => new Stores({ data: { folder: store, layout: 'kafka' } });

function logOf({ topic }: Pick<LaidOutPartition, 'topic'>, options?: ListOptions): ListedLog {
  return listed(stores(), `data/${topic}/0`, options).log!;
}

const local = KAFKA_PARTITIONS.filter(({ name }) => name !== 'tiered');

describe.each(local.map((partition) => [partition.name, partition] as const))('the log of %s', (name, recorded) => {
  it('has the bounds that its broker gave', () => {
    const partition = layOut(store, name);
    const { logStart, highWatermark, lastStableOffset } = recorded;
    expect(logOf(partition, { isolation: 'uncommitted' })).toMatchObject({
      start: logStart,
      visibleEnd: highWatermark,
      topicId: expect.stringMatching(/^[\w-]{22}$/),
    });
    expect(logOf(partition)).toMatchObject({ start: logStart, visibleEnd: lastStableOffset });
  });

  it('has them also without snapshots and indexes', () => {
    const partition = layOut(store, name);
    for (const file of readdirSync(partition.folder).filter((one) => /index$|snapshot$/.test(one))) {
      if (!file.endsWith('txnindex')) rmSync(join(partition.folder, file));
    }
    expect(logOf(partition)).toMatchObject({ start: recorded.logStart, visibleEnd: recorded.lastStableOffset });
  });
});

describe('the end of what may be seen', () => {
  it('is where the broker’s checkpoint says, also if the log holds more', () => {
    const partition = layOut(store, 'above-high-watermark');
    expect(logOf(partition)).toMatchObject({ end: 20, visibleEnd: 10 });
    rmSync(join(store, 'replication-offset-checkpoint'));
    expect(logOf(partition)).toMatchObject({ end: 20, visibleEnd: 20 });
  });

  it('is the beginning of a partition that the checkpoint does not name yet', () => {
    const partition = layOut(store, 'none-two-segments');
    writeFileSync(join(store, 'replication-offset-checkpoint'), '0\n1\nplain 1 24\n');
    expect(logOf(partition)).toMatchObject({ end: 24, visibleEnd: 0 });
  });

  it('is not guessed where the checkpoint was cut', () => {
    const partition = layOut(store, 'above-high-watermark');
    writeFileSync(join(store, 'replication-offset-checkpoint'), '0\n1\nabovehw 0 1');
    expect(problemFrom(() => logOf(partition))).toMatchObject({
      code: 'source_corrupt',
      field: '/store',
      detail: expect.stringContaining('replication-offset-checkpoint of store data is cut'),
    });
  });

  it('is the start of the oldest transaction without a marker, up to the high watermark', () => {
    const partition = layOut(store, 'transactions-open-at-end');
    const [open] = listing(stores(), `data/${partition.topic}/0`).seen.transactions!.open;
    appendFileSync(join(partition.folder, '00000000000000000013.log'), commitMarker(49, open!.producerId));
    expect(logOf(partition).visibleEnd).toBe(50);
    // Before all replicas have the marker, it doesn't count.
    writeFileSync(join(store, 'replication-offset-checkpoint'), '0\n1\ntxn 0 49\n');
    expect(logOf(partition).visibleEnd).toBe(44);
  });

  it('is found in as many turns as it takes, and from where the last look ended', () => {
    const partition = layOut(store, 'transactions-open-at-end');
    const log = join(partition.folder, '00000000000000000013.log');
    const name = `data/${partition.topic}/0`;
    const whole = readFileSync(log);
    for (let offset = 49; offset < 449; offset += 1)
      appendFileSync(log, kafkaBatch({ baseOffset: offset, records: [{ value: 'x' }] }));
    const slow = listing(stores(), name, { stepMs: 20 });
    expect(slow.turns).toBeGreaterThan(3);
    expect(slow.partition).toEqual(listed(stores(), name));
    expect(listing(stores(), name, { stepMs: 20, seen: slow.seen }).turns).toBe(1);
    // What was seen of a log says nothing of another one in its place.
    writeFileSync(log, whole);
    expect(listed(stores(), name, { seen: slow.seen })).toEqual(listed(stores(), name));
  });
});

describe('a file beside the segments that can’t be read', () => {
  it.each([
    ['leader-epoch-checkpoint', 'transactions-open-at-end'],
    ['partition.metadata', 'transactions-open-at-end'],
    ['00000000000000000000.txnindex', 'transactions-open-at-end'],
  ])('is refused with its name: %s', (file, name) => {
    const partition = layOut(store, name);
    writeFileSync(join(partition.folder, file), 'no such thing');
    expect(problemFrom(() => logOf(partition))).toMatchObject({
      code: 'source_corrupt',
      detail: expect.stringContaining(`The file ${file} of partition ${partition.topic}-0 `),
    });
  });

  it('doesn’t matter where it is a snapshot: the batches say the same', () => {
    const partition = layOut(store, 'transactions-open-at-end');
    writeFileSync(join(partition.folder, '00000000000000000013.snapshot'), 'no such thing');
    expect(logOf(partition).visibleEnd).toBe(44);
  });
});

describe('records in tiered storage only', () => {
  it('are refused where a read starts there, and not where it starts later', () => {
    const { topic } = layOut(store, 'tiered');
    for (const start of ['first', 'last', { offset: 59 }, { timestamp: 0 }] as const) {
      expect(
        problemFrom(() => logOf({ topic }, { starts: [{ offset: 60 }, start] })),
        JSON.stringify(start),
      ).toMatchObject({
        code: 'unsupported',
        field: '/start',
        detail: expect.stringMatching(/^Offsets 0 to 59 .* read them through the broker\.$/),
      });
    }
    expect(logOf({ topic }, { starts: [{ offset: 60 }] })).toMatchObject({ start: 0, visibleEnd: 60 });
  });
});

/** Ends the transaction of a producer. */
function commitMarker(baseOffset: number, producerId: bigint): Uint8Array {
  const records = [{ key: '\0\0\0\x01', value: '\0\0\0\0\0\0' }];
  return kafkaBatch({ baseOffset, records, attributes: 0x30, producerId });
}
