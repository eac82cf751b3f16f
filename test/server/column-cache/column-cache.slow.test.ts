/** What the column cache keeps and deletes, in memory and in a folder. */
import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { BLOCKS_KEPT_MAX, SWEEP_PERIOD_MS } from '../../../src/server/column-cache/limits.js';
import { blockFileName } from '../../../src/server/column-cache/block-file.js';
import { LruList } from '../../../src/server/column-cache/lru-list.js';
import { blockName, newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { eventually } from '../../support/http-service.js';
import { cacheWith, specOf } from '../../support/scan/column-cache-stage.js';

const NOTHING = { used: [], wanted: [], stale: [], recordsSkipped: 0, bytesSkipped: 0 };

afterEach(() => {
  vi.useRealTimers();
  removeFolders();
});

describe.each(['memory', 'folder'])('with room for four blocks in %s, the column cache', (mode) => {
  const open = () =>
    cacheWith(
      mode === 'memory'
        ? { WINNOW_COLUMNS_MEMORY_MAX: '17 KiB' }
        : { WINNOW_COLUMNS_FOLDER: newFolder(), WINNOW_COLUMNS_FOLDER_MAX: '17 KiB' },
    );

  it('displaces the block that was used longest ago, and none for one that can never fit', async () => {
    const { cache, keep, has } = open();
    const kept = (): string => [...'abcdef'].filter((path) => has(path)).join('');
    for (const path of 'abcd') await keep(path);
    cache.note(specOf('a'), { ...NOTHING, used: [blockName('a')] });
    await keep('e');
    expect(await keep('f', 0, 20_000)).toBe('full');
    expect(kept()).toBe('acde');
    await keep('c', 0, 7000);
    expect(kept()).toBe('ace');
    expect(cache.status()).toMatchObject({ mode, blocks: 3 });
  });

  it('deletes the blocks of gone and changed files at the next sweep', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const { cache, keep, has, root } = open();
    for (const path of 'abc') await keep(path);
    cache.start();
    await eventually(() => vi.getTimerCount() === 1);
    rmSync(join(root, 'a'));
    appendFileSync(join(root, 'b'), 'more');
    vi.advanceTimersByTime(SWEEP_PERIOD_MS);
    await eventually(() => vi.getTimerCount() === 1);
    expect([has('a'), has('b'), has('c')]).toEqual([false, false, true]);
    await cache.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  it('deletes all blocks of a stale segment, and then tells the workers', async () => {
    const { cache, keep, has, view, warnings } = open();
    await Promise.all([keep('a', 0), keep('a', 1), keep('b')]);
    cache.note(specOf('a'), { ...NOTHING, stale: [blockName('a').segmentKey] });
    await eventually(() => view().blocks.epoch === 1);
    expect([has('a', 0), has('a', 1), has('b')]).toEqual([false, false, true]);
    expect(warnings).toHaveLength(1);
  });

  it('drops a topic by the folder of its files, including a block that is being written', async () => {
    const { cache, keep, has } = open();
    const paths = ['shop/cards/0/a', 'shop/orders/0/a', 'bank/cards/0/a'];
    for (const path of paths) void keep(path);
    expect(await cache.drop({ stream: 'shop', topic: 'cards' })).toMatchObject({ segments: 1 });
    expect(paths.map((path) => has(path))).toEqual([false, true, true]);
  });
});

it('keeps a bounded number of blocks, however small they are', () => {
  const lru = new LruList(Infinity);
  const origin = { stream: '', topic: '', store: '', path: '', fileVersion: '' };
  for (let index = 0; index < BLOCKS_KEPT_MAX; index++) lru.add({ segmentKey: 'a', index }, 1, origin);
  expect(lru.displacedBy({ segmentKey: 'b', index: 0 }, 1, Infinity)).toMatchObject([{ index: 0 }]);
});

describe('the folder', () => {
  function open() {
    const env = { WINNOW_COLUMNS_FOLDER: newFolder() };
    const stage = cacheWith(env);
    const folder = join(env.WINNOW_COLUMNS_FOLDER, 'winnow-blocks');
    const restart = async (more: Record<string, string> = {}) => {
      const next = cacheWith({ ...env, ...more }, stage.root);
      await next.cache.sweep();
      return next;
    };
    return { ...stage, folder, restart, fileOf: (path: string) => join(folder, blockFileName(blockName(path))) };
  }

  it('is made private and cleared of our leftovers at the start, and keeps the files of others', async () => {
    const { keep, folder, fileOf, restart } = open();
    await keep('a');
    chmodSync(folder, 0o777);
    for (const file of [`${fileOf('a')}.part`, fileOf('b'), join(folder, 'x.block'), join(folder, 'x.part')])
      writeFileSync(file, 'x');
    const { cache } = await restart();
    expect([folder, fileOf('a')].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
    expect(await cache.drop({})).toEqual({ segments: 1, blocks: 1, bytes: 4096 });
    expect(readdirSync(folder).sort()).toEqual(['x.block', 'x.part']);
  });

  it('gives no block for a file that is cut, changed or renamed', async () => {
    const { keep, has, fileOf } = open();
    await keep('a', 0, 8);
    const whole = readFileSync(fileOf('a'));
    const isRead = (bytes: Uint8Array, path = 'a'): boolean => {
      rmSync(fileOf(path), { force: true });
      writeFileSync(fileOf(path), bytes);
      return has(path);
    };
    const damaged = [...whole].flatMap((byte, at) => [whole.subarray(0, at), whole.with(at, byte ^ 1)]);
    expect(damaged.filter((bytes) => isRead(bytes))).toEqual([]);
    expect([isRead(whole), isRead(whole, 'b')]).toEqual([true, false]);
  });

  it.each([
    [{}, 6],
    [{ WINNOW_COLUMNS_FOLDER_MAX: '16 KiB' }, 4],
    [{ WINNOW_COLUMNS_FORBIDDEN_TOPICS: 'shop/c' }, 5],
    [{ WINNOW_COLUMNS_ENABLED: 'false' }, 0],
  ])('after a restart with %o has %i of 6 blocks', async (env, blocks) => {
    const { keep, folder, restart } = open();
    for (const topic of 'abcdef') await keep(`shop/${topic}/0/file`);
    expect((await restart(env)).cache.status().blocks).toBe(blocks);
    expect(readdirSync(folder)).toHaveLength(blocks);
  });

  it('causes one warning while it is broken, and is used again afterwards', async () => {
    const { cache, keep, folder, warnings } = open();
    rmSync(folder, { recursive: true });
    writeFileSync(folder, '');
    expect([await keep('a'), await keep('b')]).toEqual(['failed', 'failed']);
    expect([cache.status().bytes, warnings.length]).toEqual([0, 1]);
    rmSync(folder);
    expect(await keep('a')).toBe(4096);
  });

  it('makes a drop fail until its files are really gone', async () => {
    const { cache, keep, folder, fileOf } = open();
    await keep('a');
    rmSync(fileOf('a'));
    mkdirSync(fileOf('a'));
    await expect(cache.drop({})).rejects.toMatchObject({ code: 'unavailable' });
    rmSync(fileOf('a'), { recursive: true });
    writeFileSync(fileOf('a'), 'values');
    await cache.drop({});
    expect(readdirSync(folder)).toEqual([]);
  });

  it('takes no more while 16 MiB wait for the disk', async () => {
    const { keep } = open();
    const results = await Promise.all([keep('a', 0, 8 << 20), keep('b', 0, 8 << 20), keep('c')]);
    expect(results).toEqual([expect.any(Number), expect.any(Number), 'failed']);
  });

  it('gives way to memory if it is a link', async () => {
    const { folder, restart } = open();
    rmSync(folder, { recursive: true });
    symlinkSync(newFolder(), folder);
    const { cache, warnings } = await restart();
    expect([cache.status().mode, warnings.length]).toEqual(['memory', 1]);
  });
});

describe('a forbidden topic', () => {
  it.each([
    ['shop/cards', 'shop/cards/0', 'shop/cards2/0'],
    ['data/cards-eu', 'cards-eu-12', 'cards-12'],
    ['data/cards', 'cards-1.5f3a-delete', 'orders-1.5f3a-delete'],
    ['1/2', 'streams/1/topics/2/partitions/3', 'streams/2/topics/1/partitions/3'],
  ])('%s is recognised in %s, through a link and through another store', (pattern, folder, other) => {
    const root = newFolder();
    symlinkSync(writeUnder(root, `${folder}/file`, ''), join(root, 'link'));
    writeUnder(root, `${other}/file`, '');
    const { view } = cacheWith(
      { WINNOW_COLUMNS_FORBIDDEN_TOPICS: pattern, WINNOW_STORES_INNER: join(root, folder) },
      root,
    );
    const specs = [specOf(`${folder}/file`), specOf('link'), specOf('file', 'inner'), specOf(`${other}/file`)];
    expect(specs.map((spec) => view().isAllowed(spec, 0))).toEqual([false, false, false, true]);
  });

  it('must be written with its stream', () => {
    expect(() => cacheWith({ WINNOW_COLUMNS_FORBIDDEN_TOPICS: 'cards' })).toThrow('expected STREAM/TOPIC');
  });
});
