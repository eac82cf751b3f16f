/**
 * The files that a Kafka broker keeps beside its segments (docs/contract/logs.md §2): what real ones say, and that a file which is
 * not whole says nothing.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  readLeaderEpochs,
  readOffsetCheckpoint,
  readOpenTransactions,
  readTopicId,
} from '../../../../src/engine/segment/kafka/side-files.js';

const FIXTURES = join(import.meta.dirname, '../../../fixtures/kafka');
const recorded = (name: string) => readFileSync(join(FIXTURES, name));
const recordedText = (name: string) => recorded(name).toString();

describe('a checkpoint of offsets', () => {
  const text = '0\n3\norders 1 98\norders-1 1 7\norders 11 5\n';

  it('names the offset of one partition', () => {
    const watermark = recordedText('above-high-watermark/replication-offset-checkpoint');
    expect(readOffsetCheckpoint(watermark, 'abovehw', 0)).toBe(10);
    expect(readOffsetCheckpoint(text, 'orders', 1)).toBe(98);
    expect(readOffsetCheckpoint(text, 'orders-1', 1)).toBe(7);
  });

  it('says null of a partition that it does not name', () => {
    expect(readOffsetCheckpoint(text, 'orders', 2)).toBeNull();
    expect(readOffsetCheckpoint('0\n0\n', 'orders', 2)).toBeNull();
  });

  it('reads the same with the line ends of another system', () => {
    expect(readOffsetCheckpoint(text.replaceAll('\n', '\r\n'), 'orders', 11)).toBe(5);
  });

  it('says nothing at all where it was cut anywhere, or is of another version', () => {
    for (let length = 0; length < text.length; length += 1) {
      expect(readOffsetCheckpoint(text.slice(0, length), 'orders', 1), `cut at ${length}`).toBeUndefined();
    }
    expect(readOffsetCheckpoint(text.replace('0', '1'), 'orders', 1)).toBeUndefined();
    expect(readOffsetCheckpoint('0\n1\norders 0 -1\n', 'orders', 0)).toBeUndefined();
    expect(readOffsetCheckpoint('0\n1\norders 0 9007199254740992\n', 'orders', 0)).toBeUndefined();
  });
});

describe('a checkpoint of leader epochs', () => {
  it('names the leaders and where each began', () => {
    expect(readLeaderEpochs(recordedText('leader-epochs/leader-epoch-checkpoint'))).toEqual([
      { epoch: 0, startOffset: 0 },
      { epoch: 2, startOffset: 5 },
      { epoch: 4, startOffset: 10 },
    ]);
    expect(readLeaderEpochs('0\n0\n')).toEqual([]);
  });

  it('says nothing where it is cut or its leaders are out of order', () => {
    for (const text of [
      '',
      '0\n2\n0 0\n',
      '0\n1\n0 1',
      '0\n2\n2 5\n1 7\n',
      '0\n2\n1 5\n2 4\n',
      '0\n1\n0 0 0\n',
      '0\n1\n0\n',
    ]) {
      expect(readLeaderEpochs(text), JSON.stringify(text)).toBeUndefined();
    }
  });
});

describe('a partition’s metadata', () => {
  it('names the id of its topic', () => {
    expect(readTopicId(recordedText('transactions-open-at-end/partition.metadata'))).toBe('MS9ahD_0QCGjNcZiFrVQOw');
    expect(readTopicId('version: 0\r\ntopic_id: MS9ahD_0QCGjNcZiFrVQOw\r\n')).toBe('MS9ahD_0QCGjNcZiFrVQOw');
  });

  it('says nothing where the id is cut or the version another', () => {
    for (const text of ['', 'version: 0\ntopic_id: MS9ahD', 'version: 1\ntopic_id: MS9ahD_0QCGjNcZiFrVQOw']) {
      expect(readTopicId(text)).toBeUndefined();
    }
  });
});

describe('a snapshot of producers', () => {
  const snapshot = recorded('transactions-open-at-end/00000000000000000013.snapshot');

  it('names the transactions that were open', () => {
    expect(readOpenTransactions(snapshot)).toEqual([
      { producerId: 7n, firstOffset: 0 },
      { producerId: 8n, firstOffset: 4 },
    ]);
    expect(readOpenTransactions(recorded('none-two-segments/00000000000000000012.snapshot'))).toEqual([]);
  });

  it('says nothing where any byte of it is missing or wrong', () => {
    for (let at = 0; at < snapshot.length; at += 1) {
      const changed = Uint8Array.from(snapshot);
      changed[at]! ^= 0x10;
      expect(readOpenTransactions(changed), `byte ${at}`).toBeUndefined();
      expect(readOpenTransactions(snapshot.subarray(0, at)), `cut at ${at}`).toBeUndefined();
    }
  });
});
