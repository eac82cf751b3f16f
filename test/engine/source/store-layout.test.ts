/**
 * Where a partition lies under a store (docs/reference/configuration.md "Stores"): the layouts of Kafka, Iggy and our
 * own, what looks like another's, and what a broker keeps there and nobody may read.
 */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { StoreRoot } from '../../../src/core/store-root.js';
import type { ListedPartition } from '../../../src/engine/source/files/listed-partition.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { listed } from '../../support/segment/listed-partition.js';
import { problemFrom } from '../../support/refused.js';

const FIRST = '00000000000000000000.log';

let folder = '';
beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-layout-')));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Makes files, with the folders above them. */
function files(...paths: string[]): void {
  for (const path of paths) {
    mkdirSync(join(folder, dirname(path)), { recursive: true });
    writeFileSync(join(folder, path), '');
  }
}

/** `STREAM/TOPIC/PARTITION` in the store `data`. */
function list(name: string, more: Partial<StoreRoot> = {}): ListedPartition {
  return listed(new Stores({ data: { folder, ...more } }), name);
}

describe('the layout of a store', () => {
  it('is Kafka’s where a broker left its files, or only partitions', () => {
    files(`orders-0/${FIRST}`, `orders-3/${FIRST}`);
    expect(list('data/orders/3')).toMatchObject({ layout: 'kafka', folder: 'orders-3', segments: [{ baseOffset: 0 }] });
    files('meta.properties');
    expect(list('data/orders/0')).toMatchObject({ layout: 'kafka', folder: 'orders-0' });
  });

  it('is Iggy’s where streams have topics', () => {
    files(`streams/0/topics/12/partitions/1/${FIRST}`, 'state/log');
    expect(list('0/12/1')).toMatchObject({ layout: 'iggy', folder: 'streams/0/topics/12/partitions/1' });
    expect(problemFrom(() => list('shop/orders/1'))).toMatchObject({
      code: 'not_found',
      detail: expect.stringContaining(
        'streams/shop/topics/orders/partitions/1. Iggy stores streams and topics by their ids',
      ),
    });
  });

  it('is our own for look-alikes of a broker’s', () => {
    files(`orders-3/t/0/${FIRST}`, `streams/0/1/${FIRST}`, `streams/topics/2/${FIRST}`);
    expect(list('orders-3/t/0')).toMatchObject({ layout: 'winnow', folder: 'orders-3/t/0' });
    expect(list('streams/0/1')).toMatchObject({ layout: 'winnow' });
    expect(list('streams/topics/2')).toMatchObject({ layout: 'winnow' });
    expect(problemFrom(() => list('data/orders/3')).detail).toContain('has no folder data/orders/3');
  });

  it('is our own where the partition is there, whatever else lies beside it', () => {
    files(`s/t/0/${FIRST}`, `backup-2/${FIRST}`);
    expect(list('s/t/0')).toMatchObject({ layout: 'winnow' });
  });

  it('is the configured one, also while the folder is empty', () => {
    expect(problemFrom(() => list('data/orders/3')).detail).toContain('has no folder data/orders/3');
    expect(problemFrom(() => list('data/orders/3', { layout: 'kafka' })).detail).toContain('has no folder orders-3');
    expect(problemFrom(() => list('1/2/3', { layout: 'iggy' })).detail).toContain('streams/1/topics/2/partitions/3');
  });
});

describe('a partition of Kafka', () => {
  beforeEach(() => files('meta.properties'));

  it('belongs to the topic that its folder names, up to the last hyphen', () => {
    files(`orders-3/${FIRST}`, 'orders-3-0/00000000000000000007.log');
    expect(list('data/orders/3')).toMatchObject({ folder: 'orders-3', segments: [{ baseOffset: 0 }] });
    expect(list('data/orders-3/0')).toMatchObject({ folder: 'orders-3-0', segments: [{ baseOffset: 7 }] });
    expect(problemFrom(() => list('data/orders-3/3')).code).toBe('not_found');
  });

  it('is found in one stream only: the store’s name, or the configured one', () => {
    files(`orders-0/${FIRST}`);
    expect(problemFrom(() => list('shop/orders/0'))).toMatchObject({
      code: 'not_found',
      field: '/source/stream',
      given: 'shop',
      detail: expect.stringContaining('"data"'),
    });
    expect(list('shop/orders/0', { layout: 'kafka', stream: 'shop' }).folder).toBe('orders-0');
    expect(problemFrom(() => list('data/orders/0', { layout: 'kafka', stream: 'shop' })).code).toBe('not_found');
  });

  it('has no deleted or cleaned segments, and no folder that is being deleted or moved', () => {
    const other = ['deleted', 'cleaned'].map((ending) => `orders-0/00000000000000000005.log.${ending}`);
    files(`orders-0/${FIRST}`, ...other, 'orders-0/00000000000000000005.log.deleted.log');
    expect(list('data/orders/0').segments).toMatchObject([{ baseOffset: 0, length: 0 }]);
    files('orders-0/00000000000000000005.log.swap');
    expect(problemFrom(() => list('data/orders/0')).code).toBe('unavailable');
    for (const ending of ['delete', 'future', 'stray']) files(`gone-1.0f3a-${ending}/${FIRST}`);
    expect(problemFrom(() => list('data/gone/1'))).toMatchObject({
      code: 'not_found',
      detail: 'No such partition: store data has no folder gone-1.',
    });
  });
});
