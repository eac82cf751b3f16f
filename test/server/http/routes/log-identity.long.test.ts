/**
 * A group or continuation whose log was purged, lost its tail or was created again is told so (docs/contract/logs.md §3).
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Winnow } from '../../../../src/client/client.js';
import { encodeIggySegment, type IggyRecord } from '../../../support/segment/iggy-frames.js';
import { xxh3Of } from '../../../../src/engine/segment/checksum.js';
import { fileNameOf } from '../../../../src/engine/source/files/segment-name.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';
import { encodeBatch, encodeEarlySegment } from '../../../support/segment/iggy-writer.js';
import { layOut } from '../../../support/kafka/kafka-stores.js';

const root = mkdtempSync(join(tmpdir(), 'winnow-identity-'));
let service: TestService;
let made: Awaited<ReturnType<typeof newCatalog>>;
let topics = 0;

beforeAll(async () => {
  made = await newCatalog();
  const stores = ['own', 'iggy', 'kafka'].map((name) => {
    mkdirSync(join(root, name));
    return [`WINNOW_STORES_${name.toUpperCase()}`, join(root, name)];
  });
  service = await serviceWith(Object.fromEntries(stores), { catalog: made.catalog });
});

afterAll(async () => {
  await stopServices();
  await made.remove();
  rmSync(root, { recursive: true });
});

async function post(path: string, body: object) {
  return JSON.parse((await ask(service, { path, body: JSON.stringify(body) })).text);
}

async function groupOf(store: string, stream: string, topic: string) {
  const skips: object[] = [];
  const winnow = new Winnow({ address: `http://127.0.0.1:${service.port}`, onSkipped: (skip) => skips.push(skip) });
  const client = winnow.stream(stream).topic(topic, { store }).consumerGroup('g');
  await client.create();
  const request = { v: 1, source: { stream, topic }, partition_id: 0, store, reply: 'offsets' };
  return {
    client,
    skips,
    read: (start: unknown = 'next', count = 100) =>
      post('/v1/scan', { ...request, count, filters: [{ id: 'f', group: 'g', start }] }),
    /** Without an identity, as clients of the first release do it. */
    async ack(offset: number, log_identity?: string) {
      const { identity, policy_generation } = await client.info();
      const policy = { mode: 'unfiltered', group_id: identity.group_id, policy_generation };
      return post(`/v1/groups/${stream}/${topic}/g/acks`, { partition_id: 0, offset, log_identity, ...policy });
    },
  };
}

/** Records `from` to `to`. Each `life` of a log has other ones. */
function records(from: number, to: number, life = 1): IggyRecord[] {
  return Array.from({ length: to - from + 1 }, (_, at) => ({
    offset: from + at,
    id: BigInt(life * 1000 + from + at),
    timestamp: 1_700_000_000_000_000n + BigInt(life),
    originTimestamp: 1_700_000_000_000_000n,
    hasChecksum: true,
    payload: Buffer.from(`{"life":${life}}`),
  }));
}

describe.each([
  ['our own layout', 'own', encodeIggySegment],
  ['the folder of Iggy 0.6', 'iggy', encodeEarlySegment],
  ['the folder of Iggy 0.8', 'iggy', encodeIggySegment],
  ['the folder of Iggy 0.9', 'iggy', (run: IggyRecord[]) => encodeBatch({ records: run })],
])('in %s, a group', (_, store, encode) => {
  /** A new group over records 0 to 9. */
  async function setUp() {
    const topic = String((topics += 1));
    const folder = join(root, store, store === 'own' ? `0/${topic}/0` : `streams/0/topics/${topic}/partitions/0`);
    const replace = (...runs: IggyRecord[][]) => {
      rmSync(folder, { recursive: true, force: true });
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, fileNameOf(runs[0]?.[0]?.offset ?? 0)), Buffer.concat(runs.map((run) => encode(run))));
    };
    replace(records(0, 4), records(5, 9));
    return { replace, ...(await groupOf(store, '0', topic)) };
  }

  it.each([
    ['a purge', []],
    ['a purge and a few new records', [records(0, 2, 2)]],
    ['a purge and many new records', [records(0, 20, 2)]],
    ['a lost tail', [records(0, 4)]],
    ['a lost tail whose offsets were given again', [records(0, 4), records(5, 20, 2)]],
  ])('is refused after %s, until it is reset', async (_change, runs) => {
    const { read, ack, replace, client } = await setUp();
    const { continuation } = await read();
    await ack(9);
    const idle = await read();
    replace(...runs);
    for (const start of ['next', { offset: 10 }, { continue: continuation }, { continue: idle.continuation }]) {
      expect(await read(start)).toMatchObject({ code: 'source_changed' });
    }
    await client.reset(0, 'earliest');
    expect((await read()).offsets).toEqual(runs.flat().map(({ offset }) => offset));
  });

  it('is refused if it has only waited at the end of a log that then lost its tail', async () => {
    const { read, replace } = await setUp();
    const { continuation } = await read({ offset: 10 });
    replace(records(0, 4), records(5, 20, 2));
    expect(await read({ continue: continuation })).toMatchObject({ code: 'source_changed' });
  });

  it('is refused if the purge comes between its read and its acknowledgment', async () => {
    const { read, ack, replace } = await setUp();
    await read();
    replace(records(0, 20, 2));
    await ack(9);
    expect((await read()).detail).toMatch(/stored offset 9, .* was iggy@9=.* is now iggy@9=/);
  });

  it('takes on the identity at its first read, if its offset has none', async () => {
    const { read, ack, replace } = await setUp();
    await ack(6);
    expect((await read()).offsets).toEqual([7, 8, 9]);
    replace(records(0, 20, 2));
    expect(await read()).toMatchObject({ code: 'source_changed' });
  });

  it('is refused if the purge comes between a reset and its next read', async () => {
    const { read, replace, client } = await setUp();
    await client.reset(0, 7);
    replace(records(0, 20, 2));
    expect(await read()).toMatchObject({ code: 'source_changed' });
  });

  it('is refused at an offset that no lag explains, as the first release stored one for Iggy 0.9', async () => {
    const { read, ack } = await setUp();
    await ack(1_798_135_997_470_803);
    expect(await read()).toMatchObject({ code: 'source_changed' });
  });

  it('tells its client of offsets that retention took', async () => {
    const { ack, replace, client, skips } = await setUp();
    await ack(9);
    replace(records(30, 32));
    const stop = new AbortController();
    await client.consumer({ partitions: [0] }).run(async () => stop.abort(), stop.signal);
    expect(skips).toMatchObject([{ group: 'g', partitionId: 0, count: 20 }]);
  });

  it('goes on in a copy of its log whose records lie at other bytes', async () => {
    const { read, ack, replace } = await setUp();
    await ack(6, (await read('next', 8)).log_identity);
    replace(records(5, 9), records(10, 11));
    expect((await read()).offsets).toEqual([7, 8, 9, 10, 11]);
  });

  it('goes on if only records that it never read were lost', async () => {
    const { read, ack, replace } = await setUp();
    await ack(4, (await read('next', 5)).log_identity);
    replace(records(0, 4), records(5, 6, 2));
    expect((await read()).offsets).toEqual([5, 6]);
  });

  it('is told once how many offsets retention took', async () => {
    const { read, ack, replace } = await setUp();
    await ack(9, (await read()).log_identity);
    replace(records(30, 32));
    const page = await read('next', 2);
    expect(page).toMatchObject({ offsets: [30, 31], skipped_offsets: 20 });
    expect(await read({ continue: page.continuation })).not.toHaveProperty('skipped_offsets');
    expect(await read('first')).not.toHaveProperty('skipped_offsets');
  });

  it('is refused beyond the end, unless the files may lag behind their broker', async () => {
    const { read, ack } = await setUp();
    await ack(999);
    const refused = { code: 'source_changed', detail: expect.stringMatching(/offset 999, .* ends at offset 9\./) };
    expect(await read()).toMatchObject(store === 'own' ? refused : { stop: 'end_of_visible', frontier: 9 });
  });
});

describe('in the folder of Kafka, a group', () => {
  it('is refused once the topic has another id, until it is reset', async () => {
    const { folder, topic } = layOut(join(root, 'kafka'), 'transactions-open-at-end');
    const { read, ack, client } = await groupOf('kafka', 'kafka', topic);
    const page = await read('next', 2);
    await ack(page.safe_ack_offset);
    writeFileSync(join(folder, 'partition.metadata'), 'version: 0\ntopic_id: vPeOCWypqUOSepEvx0cbog');
    for (const start of ['next', { continue: page.continuation }]) {
      expect((await read(start)).detail).toContain(`was ${page.log_identity} and is now kafka=vPeOCWypqUOSepEvx0cbog`);
    }
    // Offset 48 is the last one on disk. It can't be seen yet, but it is not beyond the end.
    await client.reset(0, 49);
    expect(await read()).toMatchObject({ stop: 'end_of_visible' });
    await client.reset(0, 50);
    expect(await read()).toMatchObject({ code: 'source_changed' });
  });

  it('is told how many offsets were deleted, and is refused once all files are gone', async () => {
    const { topic, folder } = layOut(join(root, 'kafka'), 'deleted-records');
    const { read, ack } = await groupOf('kafka', 'kafka', topic);
    await ack(1);
    const page = await read();
    expect(page.skipped_offsets).toBe(page.offsets[0] - 2);
    rmSync(folder, { recursive: true });
    mkdirSync(folder);
    expect(await read()).toMatchObject({ code: 'source_changed' });
  });
});

describe('in the folder of an Iggy that has crashed and left a gap, a group', () => {
  const AFTER_GAP = 65_537;

  /** A new group over records 0 to 9. */
  async function setUp() {
    const topic = String((topics += 1));
    const folder = join(root, `iggy/streams/0/topics/${topic}/partitions/0`);
    // The server's journal also has files that end in `.log`.
    mkdirSync(join(folder, 'prepares-1'), { recursive: true });
    writeFileSync(join(folder, 'prepares-1/segment-0-0.log'), encodeBatch({ records: records(0, 20, 2) }));
    const write = (from: number, to: number) =>
      writeFileSync(join(folder, fileNameOf(from)), to < from ? '' : encodeBatch({ records: records(from, to) }));
    const anchor = (lastOffset: number, checksumChange = 0n) => {
      const numbers = BigUint64Array.of(0n, BigInt(AFTER_GAP), 0n, BigInt(lastOffset), 0n);
      const bytes = Buffer.from(numbers.buffer);
      bytes.write('IGGYANCH');
      numbers[4] = xxh3Of(bytes, 0, 32) ^ checksumChange;
      writeFileSync(join(folder, fileNameOf(AFTER_GAP, 'anchor')), bytes);
    };
    write(0, 9);
    return { write, anchor, ...(await groupOf('iggy', '0', topic)) };
  }

  it('waits before the gap, and goes on behind it', async () => {
    const { write, anchor, read, ack } = await setUp();
    anchor(9);
    write(AFTER_GAP, 0);
    const before = await read();
    expect(before).toMatchObject({ matched: 10, safe_ack_offset: 9 });
    await ack(9);
    write(AFTER_GAP, AFTER_GAP + 1);
    for (const start of ['next', { continue: before.continuation }, { offset: 10 }, { offset: 5000 }])
      expect((await read(start)).offsets).toEqual([AFTER_GAP, AFTER_GAP + 1]);
    expect((await read({ offset: 8 })).offsets).toEqual([8, 9, AFTER_GAP, AFTER_GAP + 1]);
    const { continuation } = await read({ offset: 9 }, 1);
    expect((await read({ continue: continuation }, 1)).offsets).toEqual([AFTER_GAP]);
  });

  it('is refused if it has read a record that the crash lost', async () => {
    const { write, anchor, read, ack } = await setUp();
    await read();
    await ack(9);
    write(0, 4);
    anchor(4);
    write(AFTER_GAP, AFTER_GAP);
    expect(await read()).toMatchObject({
      code: 'source_changed',
      detail: expect.stringMatching(/9 is gone after a crash/),
    });
  });

  it.each<[string, [number, bigint?] | undefined]>([
    ['is missing', undefined],
    ['names a later record than the last', [12]],
    ['has a wrong checksum', [9, 1n]],
  ])('stops at the gap if the anchor %s', async (_, given) => {
    const { write, anchor, read } = await setUp();
    if (given !== undefined) anchor(...given);
    write(AFTER_GAP, AFTER_GAP);
    const { safe_ack_offset: acknowledged, continuation } = await read();
    expect(acknowledged).toBe(9);
    const detail = expect.stringMatching(/An offset is missing/);
    expect(await read({ continue: continuation })).toMatchObject({ code: 'source_corrupt', detail });
  });
});
