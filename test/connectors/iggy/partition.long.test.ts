/** How the Iggy client reads a partition: in bounded polls, from one log, and never past a record that it wasn't sent. */
import { describe, expect, it } from 'vitest';
import { identityOfStamp } from '../../../src/core/log-identity.js';
import { changeOf } from '../../../src/core/same-log.js';
import { chunksOf, logAt, NEVER, numbered, payloadsOf, standInWith, TOPIC } from '../../support/iggy/reading.js';
import { CODES, IGGY_VERSIONS, type IggyStandIn } from '../../support/iggy/stand-in.js';
import { releaseTest } from '../../support/release-test.js';
import { encodeReply } from '../../support/segment/iggy-writer.js';

const MIB = 1024 * 1024;

/** What may happen to a log of 40 records after they were read, and whether that makes it another log. */
const EVENTS: [string, boolean, (iggy: IggyStandIn) => unknown][] = [
  ['a purge', true, (iggy) => iggy.purge('fleet', 'changes')],
  ['a purge and more records than before', true, (iggy) => refill(iggy, () => iggy.purge('fleet', 'changes'))],
  ['a new topic of the same name', true, (iggy) => refill(iggy, () => iggy.createTopic('fleet', 'changes'))],
  ['the loss of a record that was read', true, (iggy) => refill(iggy, () => stored(iggy).cutAt(39))],
  ['a restart', false, (iggy) => iggy.restart()],
  ['the deletion of old records', false, (iggy) => refill(iggy, () => stored(iggy).deleteBefore(40))],
];

function stored(iggy: IggyStandIn): ReturnType<IggyStandIn['partition']> {
  return iggy.partition('fleet', 'changes');
}

function refill(iggy: IggyStandIn, empty: () => void): void {
  empty();
  stored(iggy).append(numbered(50));
}

describe.each(IGGY_VERSIONS)('a partition of Iggy %s', (version) => {
  const prefixBytes = version === '0.10' ? 40 : 16;

  async function opened(payloads: readonly string[]) {
    const iggy = await standInWith({ version }, payloads);
    const log = logAt(iggy.url());
    return { iggy, log, partition: await log.open(TOPIC, 0, NEVER) };
  }

  it.each([0, 1, 2, 100])('is read to its end with %i records, by reading commands alone', async (count) => {
    const { iggy, partition } = await opened(numbered(count));
    expect(payloadsOf(await chunksOf(partition))).toEqual(numbered(count));
    expect([await partition.end(NEVER), await partition.nearLast(NEVER)]).toEqual([count, Math.max(0, count - 1)]);
    expect(Object.values(CODES)).toEqual(expect.arrayContaining(iggy.requests.map(({ code }) => code)));
    await expect(partition.read(count + 1, 1, NEVER)).rejects.toMatchObject({ code: 'source_changed' });
  });

  it('is not found under a name or number that does not exist', async () => {
    const { log } = await opened([]);
    await expect(log.open(TOPIC, 2, NEVER)).rejects.toMatchObject({ problem: { code: 'not_found', limit: 1 } });
    for (const topic of ['other', '', 'é'.repeat(128)])
      await expect(log.open({ ...TOPIC, topic }, 0, NEVER)).rejects.toMatchObject({ code: 'not_found' });
  });

  it('tells which records were deleted, also if none is left', async () => {
    const { iggy, partition } = await opened(numbered(10));
    stored(iggy).deleteBefore(4);
    expect(await partition.read(1, MIB, NEVER)).toMatchObject({ logStart: 4, firstOffset: 4, nextOffset: 10 });
    stored(iggy).append(numbered(5));
    stored(iggy).deleteBefore(15);
    expect(await partition.read(10, MIB, NEVER)).toMatchObject({ logStart: 15, nextOffset: 15, end: 15 });
  });

  it.each(EVENTS)('after %s, tells a running scan of a change: %s', async (_, isChange, happen) => {
    const { iggy, partition } = await opened(numbered(40));
    await chunksOf(partition);
    await happen(iggy);
    const outcome = await partition.read(40, MIB, NEVER).catch((thrown: unknown) => thrown);
    expect(outcome).toMatchObject(isChange ? { code: 'source_changed' } : { firstOffset: 40 });
  });

  it.each(EVENTS)('after %s, tells a stored offset of a change: %s', async (_, isChange, happen) => {
    const { iggy, log, partition } = await opened(numbered(40));
    const { stamps } = await partition.stateFor([{ offset: 39, log_identity: null }], [], NEVER);
    const place = { offset: 39, log_identity: identityOfStamp(stamps![0]!) };
    await happen(iggy);
    const state = await (await log.open(TOPIC, 0, NEVER)).stateFor([place], [], NEVER);
    expect(changeOf(state, place) !== undefined).toBe(isChange);
    // The first read after the check notices too.
    expect(
      await partition.read(40, MIB, NEVER).then(
        () => false,
        () => true,
      ),
    ).toBe(isChange);
  });

  it('tells of a deleted stream as a change', async () => {
    const { iggy, partition } = await opened(numbered(3));
    iggy.deleteStream('fleet');
    await expect(partition.read(0, MIB, NEVER)).rejects.toMatchObject({ code: 'source_changed' });
  });

  it('ends earlier, without a change, if the server loses only records that were not read', async () => {
    const { iggy, partition } = await opened(numbered(40));
    const { nextOffset } = await partition.read(0, 1, NEVER);
    stored(iggy).cutAt(30);
    await iggy.restart();
    expect(payloadsOf(await chunksOf(partition, nextOffset))).toEqual(numbered(30).slice(nextOffset));
  });

  it.each<[string, (iggy: IggyStandIn) => Uint8Array]>([
    ['is empty and says 0', () => encodeReply(prefixBytes, 0, 0, 0, new Uint8Array(0))],
    ['is empty', (iggy) => stored(iggy).poll(0, 0)],
    ['is short', (iggy) => stored(iggy).poll(0, 1)],
    ['begins too late', (iggy) => stored(iggy).poll(5, 1)],
  ])('loses no record to a poll that %s', async (_, reply) => {
    const { iggy, partition } = await opened(numbered(20));
    iggy.onRequest = () => {
      iggy.onRequest = undefined;
      return reply(iggy);
    };
    expect(payloadsOf(await chunksOf(partition))).toEqual(numbered(20));
  });

  it('delivers no records that a poll still returns after a purge', async () => {
    const { iggy, log } = await opened(numbered(3));
    const left = encodeReply(prefixBytes, 0, 0, 1, stored(iggy).poll(0, 1).subarray(prefixBytes));
    iggy.purge('fleet', 'changes');
    iggy.onRequest = ({ code }) => (code === CODES.poll ? left : undefined);
    expect(payloadsOf(await chunksOf(await log.open(TOPIC, 0, NEVER)))).toEqual([]);
  });

  it('finds the first of the records that share a time, and takes no empty poll for "none"', async () => {
    const { iggy, partition } = await opened([]);
    const start = 1_800_000_000_000_000;
    for (const step of [0, 0, 10, 10, 10, 10, 20])
      stored(iggy).append([{ payload: 'r', timestamp: BigInt(start + step) }]);
    const found = await Promise.all([-start, 0, 1, 10, 20, 21].map((step) => partition.offsetAt(start + step, NEVER)));
    expect(found).toEqual([0, 0, 2, 2, 6, -1]);
    const failing = iggy.requests.length + 2;
    iggy.onRequest = () => (iggy.requests.length === failing ? stored(iggy).poll(0, 0) : undefined);
    expect(await partition.offsetAt(start + 1, NEVER)).toBe(2);
  });

  releaseTest('starts with a small poll, and then reads ordinary records in large ones', async () => {
    const { partition } = await opened(numbered(30_000, 'x'.repeat(300)));
    const counts = (await chunksOf(partition)).map(({ firstOffset, nextOffset }) => nextOffset - firstOffset);
    expect([counts[0], Math.max(...counts)]).toEqual([16, 8192]);
    expect(counts.length).toBeLessThan(9);
  });

  releaseTest('asks for fewer records when they suddenly become large', async () => {
    const payloads = [...numbered(2000), ...numbered(24, 'x'.repeat(MIB)), ...numbered(2000)];
    const chunks = await chunksOf((await opened(payloads)).partition);
    expect(payloadsOf(chunks).join() === payloads.join()).toBe(true);
    expect(Math.max(...chunks.map(({ bytes }) => bytes.length))).toBeLessThanOrEqual(16 * MIB);
  });

  releaseTest('names a record that is too large, and goes on behind it as advised', async () => {
    const { iggy, partition } = await opened(['before']);
    stored(iggy).append([{ payload: new Uint8Array(69 * MIB) }, 'after']);
    const detail = expect.stringMatching(/^Record 1 of partition 0 of topic fleet\/changes .* Go on at offset 2/);
    await expect(chunksOf(partition)).rejects.toMatchObject({ problem: { code: 'too_large', detail } });
    expect(payloadsOf(await chunksOf(partition, 2))).toEqual(['after']);
  });
});

describe.each(['0.9', '0.10'] as const)('a partition in which a crash of Iggy %s has left a gap', (version) => {
  const START_US = 1_800_000_000_000_000;

  /** It has the records 0 to 2, and 65,537 to 65,539. Each is 10 µs after the last. */
  async function crashed() {
    const iggy = await standInWith({ version });
    for (const [n, payload] of numbered(6).entries()) {
      if (n === 3) stored(iggy).skipTo(65_537);
      stored(iggy).append([{ payload, timestamp: BigInt(START_US + 10 * n) }]);
    }
    return { iggy, partition: await logAt(iggy.url()).open(TOPIC, 0, NEVER) };
  }

  it.each([0, 2, 3, 1000, 65_537])('is read from offset %i, and no record counts as deleted', async (offset) => {
    const chunks = await chunksOf((await crashed()).partition, offset);
    expect(payloadsOf(chunks)).toEqual(numbered(6).slice(Math.min(offset, 3)));
    expect(chunks.filter(({ logStart }) => logStart > 0)).toEqual([]);
  });

  it("finds a time on either side, also if the server's guess is too late", async () => {
    const { iggy, partition } = await crashed();
    // The kind of start is the fourteenth byte from the end.
    iggy.onRequest = ({ code, body }) =>
      code === CODES.poll && body.at(-14) === 2 ? stored(iggy).poll(65_539, 1) : undefined;
    const found = await Promise.all([0, 5, 20, 25, 40].map((step) => partition.offsetAt(START_US + step, NEVER)));
    expect(found).toEqual([0, 1, 2, 65_537, 65_538]);
  });

  it('is read to an end that lies past its last record, and on from there', async () => {
    const iggy = await standInWith({ version }, numbered(3));
    stored(iggy).skipTo(7);
    const log = logAt(iggy.url());
    const partition = await log.open(TOPIC, 0, NEVER);
    const chunks = await chunksOf(partition);
    expect(payloadsOf(chunks)).toEqual(numbered(3));
    expect(chunks.at(-1)).toMatchObject({ nextOffset: 7, logStart: 0 });
    expect(await partition.nearLast(NEVER)).toBe(2);
    expect(await partition.stateFor([{ offset: 6, log_identity: null }], [], NEVER)).toMatchObject({ lost: [6] });
    const { partitions } = await log.offsetLookup(NEVER).ranges(TOPIC, { sinceUs: 1, wantsIdentity: true });
    expect(partitions[0]).toMatchObject({ start: 0, end: 7, identity: expect.stringContaining('iggy@2=') });
    refill(iggy, () => stored(iggy).skipTo(65_537));
    expect(await partition.read(7, MIB, NEVER)).toMatchObject({ firstOffset: 65_537, logStart: 0 });
  });

  it('does not take records that the server fails to send for a second gap at its end', async () => {
    const { iggy, partition } = await crashed();
    let failures = 0;
    iggy.onRequest = ({ code, body }) => {
      const isFailing = code === CODES.poll && body.readBigUInt64LE(body.length - 13) === 65_538n && failures++ < 2;
      return isFailing ? stored(iggy).poll(0, 0) : undefined;
    };
    expect(payloadsOf(await chunksOf(partition, 65_538))).toEqual(numbered(6).slice(4));
  });

  it.each([
    [10, undefined],
    [9, 'record 9 is gone after a crash'],
  ])('tells a reader of 10 records of a change only if it had one that is lost: %i are left', async (left, change) => {
    const iggy = await standInWith({ version }, numbered(10));
    const partition = await logAt(iggy.url()).open(TOPIC, 0, NEVER);
    const { stamps } = await partition.stateFor([{ offset: 9, log_identity: null }], [], NEVER);
    const place = { offset: 9, log_identity: identityOfStamp(stamps![0]!) };
    stored(iggy).cutAt(left);
    refill(iggy, () => stored(iggy).skipTo(65_537));
    expect(changeOf(await partition.stateFor([place], [], NEVER), place)).toBe(change);
    const outcome = await partition.read(10, MIB, NEVER).catch((thrown: unknown) => thrown);
    expect(outcome).toMatchObject(change === undefined ? { firstOffset: 65_537 } : { code: 'source_changed' });
  });
});

it('keeps the identity of a log whose records are the same on 0.9 and on 0.10', async () => {
  const identities = [];
  for (const version of ['0.9', '0.10'] as const) {
    const iggy = await standInWith({ version });
    stored(iggy).append([{ payload: 'r', id: 0x1234n, timestamp: 1_800_000_000_000_000n }]);
    const partition = await logAt(iggy.url()).open(TOPIC, 0, NEVER);
    const { stamps } = await partition.stateFor([{ offset: 0, log_identity: null }], [], NEVER);
    identities.push(identityOfStamp(stamps![0]!));
  }
  expect(identities).toEqual(Array(2).fill('iggy@0=00001234-1800000000000000/0'));
});
