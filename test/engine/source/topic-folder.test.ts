/** Finding a topic's partitions in each layout of a store. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Stores } from '../../../src/engine/source/files/store.js';

it.each(['1/5/', '5-', 'streams/1/topics/5/partitions/'])(
  'finds the partitions %sN and nothing beside them',
  (prefix) => {
    const folder = mkdtempSync(join(tmpdir(), 'winnow-topic-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    for (const name of ['10', '2', '03', '4-0', '6.abc-delete', '4294967296']) {
      mkdirSync(join(folder, prefix + name), { recursive: true });
      writeFileSync(join(folder, prefix + name, '00000000000000000000.log'), '');
    }
    const stores = new Stores({ data: { folder, stream: '1' } });
    expect(stores.partitionIds('data', { stream: '1', topic: '5' }, '/store')).toEqual([2, 10]);
    expect(stores.partitionIds('data', { stream: '1', topic: '6' }, '/store')).toEqual([]);
  },
);
