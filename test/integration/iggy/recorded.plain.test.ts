/**
 * A group reads what Iggy's own Python client wrote to a real server, through restarts and purges. The server's replies
 * are played back, unless a server's program is given to record them anew (test/fixtures/iggy/README.md).
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { cel, type ConsumerGroup, Winnow, type WinnowRecord } from '../../../src/client/client.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { FIRST_BATCHES, fleetRecords, type WrittenRecord } from '../../support/iggy/fleet-records.js';
import type { Step } from '../../support/iggy/makers-client.js';
import { chunksOf, logAt, NEVER, payloadsOf, TOPIC } from '../../support/iggy/reading.js';
import { RECORDED_VERSIONS, Recording } from '../../support/iggy/recording.js';

const MIB = 1024 * 1024;
const CHANGED = { code: 'source_changed' };
const LEFTOVERS = /after a purge of records that weren't flushed\. Then create the topic again/;

afterEach(stopServices);

function send(records: readonly WrittenRecord[]): Step {
  return ['send', 'fleet', 'changes', 0, records];
}

/** Reads and acknowledges up to the end. */
async function newRecords(group: ConsumerGroup): Promise<WinnowRecord[]> {
  const reader = group.reader().partition(0).largeRecords().build();
  const records: WinnowRecord[] = [];
  do {
    const page = await reader.tryNextPage();
    records.push(...(page?.records ?? []));
    if (page !== undefined) await reader.ackPage(page);
  } while (!reader.isAtEnd);
  await reader.close();
  return records;
}

async function newNumbers(group: ConsumerGroup): Promise<number[]> {
  return (await newRecords(group)).map((record) => record.json<{ n: number }>().n);
}

it.each(RECORDED_VERSIONS)('a group receives exactly the matches from a real Iggy %s', async (version) => {
  const iggy = new Recording(version);
  const folder = mkdtempSync(join(tmpdir(), 'winnow-'));
  onTestFinished(async () => {
    await iggy.close();
    rmSync(folder, { recursive: true });
    expect(iggy.unknown).toEqual([]);
  });
  await iggy.start();
  const create: Step[] = [
    ['create_stream', 'fleet'],
    ['create_topic', 'fleet', 'changes', 2, version === '0.9' ? { segment_size: MIB } : {}],
  ];
  const [token] = await iggy.run(
    ['create_token'],
    ['create_reader', 'reader', 'secret'],
    ...create,
    ...FIRST_BATCHES.map(send),
  );
  const [written] = (await iggy.ask()) as [{ id: string; timestamp: number }[]];
  expect(iggy.real?.flushedBytes ?? 0).toBe(0);

  // Logins.
  const address = `127.0.0.1:${iggy.port}`;
  await expect(logAt(`iggy://reader:wrong@${address}`).topics(undefined, NEVER)).rejects.toThrow(
    'refuses the credentials',
  );
  await expect(logAt(`iggy://${address}?token=wrong`).topics(undefined, NEVER)).rejects.toThrow('refuses the token');
  const log = logAt(`iggy://${address}?token=${encodeURIComponent(token as string)}`);
  expect(await log.topics(undefined, NEVER)).toEqual([{ ...TOPIC, ids: [0, 1] }]);
  expect(await log.topics(undefined, NEVER, 'other')).toEqual([]);
  const sizeBytes = (await log.listed(TOPIC))!.reduce((sum, { bytes }) => sum + bytes, 0);
  expect(await log.storage([TOPIC], NEVER)).toEqual([
    { isCompacted: false, retentionMs: -1, retentionBytes: -1, sizeBytes },
  ]);
  await expect(log.open(TOPIC, 2, NEVER)).rejects.toMatchObject({ code: 'not_found' });
  await expect(log.open({ ...TOPIC, topic: 'other' }, 0, NEVER)).rejects.toMatchObject({ code: 'not_found' });

  // Times, which records of one batch may share.
  const [sinceUs, untilUs] = [written[5]!.timestamp, written[9]!.timestamp];
  const { partitions } = await log.offsetLookup(NEVER).ranges(TOPIC, { sinceUs, untilUs });
  expect(partitions).toEqual([
    { start: 5, end: 9 },
    { start: 0, end: 0 },
  ]);

  // Typed headers of records that are only in the server's memory, for a user who may only read.
  const service = await serviceWith({
    WINNOW_BROKERS_MAIN: `iggy://reader:secret@${address}`,
    WINNOW_LIMITS_MAX_PAYLOAD_BYTES: `${2 * MIB}`,
    WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
  });
  const skipped: unknown[] = [];
  const winnow = new Winnow({ address: service.address, onSkipped: (offsets) => skipped.push(offsets) });
  const topic = winnow.stream('fleet').topic('changes', { broker: 'main' });
  const [safe, urgent] = [topic.consumerGroup('safe'), topic.consumerGroup('urgent')];
  await safe.create({ filter: cel`mode == "safe"` });
  await urgent.create({ filter: cel`headers.priority >= 8 && headers.is_lit == true` });
  const matches = await newRecords(safe);
  expect(matches.map(({ offset, id }) => [offset, id])).toEqual([0, 3, 6, 9].map((at) => [at, written[at]!.id]));
  const headers = ['battery', 'is_lit', 'priority', 'station', 'tilting'].map((key) => matches[1]!.header(key));
  expect(headers).toEqual([3.5, false, 3n, 'Tromsø', -3n]);
  expect(await newNumbers(urgent)).toEqual([8]);

  // A large record, which fills the first segment.
  await iggy.run(send(fleetRecords(12, 1, 'x'.repeat(1.5 * MIB))), send(fleetRecords(13, 3)));
  const [large, ...behind] = await newRecords(safe);
  expect([large!.json<{ note: string }>().note.length, behind.map(({ offset }) => offset)]).toEqual([1.5 * MIB, [15]]);

  // A restart.
  await iggy.restart('SIGTERM');
  await iggy.run(send(fleetRecords(16, 3)));
  expect(await newNumbers(safe)).toEqual([18]);

  // The deletion of a segment with a record that one group hasn't read.
  await iggy.restart('SIGTERM');
  await iggy.run(['delete_segments', 'fleet', 'changes', 0]);
  expect([await newNumbers(safe), await newNumbers(urgent)]).toEqual([[], [18]]);
  // 0.8 has put the next three records into that segment too.
  expect(skipped).toMatchObject([{ count: version === '0.8' ? 4 : 1 }]);

  // A purge, after which the partition grows past the group's offset.
  await iggy.run(['purge', 'fleet', 'changes'], send(fleetRecords(100, 20)));
  await expect(newRecords(safe)).rejects.toMatchObject(CHANGED);
  await safe.reset(0, 'earliest');
  expect(await newNumbers(safe)).toEqual([102, 105, 108, 111, 114, 117]);

  // A purge of records that weren't flushed, which 0.8 goes on sending.
  await iggy.run(['purge', 'fleet', 'changes']);
  await expect(newRecords(safe)).rejects.toMatchObject(CHANGED);
  await urgent.reset(0, 'earliest');
  expect(await newNumbers(urgent)).toEqual([]);

  // A new stream of the same name.
  await iggy.run(['delete_stream', 'fleet'], ...create, send(fleetRecords(200, 21)));
  await expect(newRecords(safe)).rejects.toMatchObject(CHANGED);
  expect(await newNumbers(urgent)).toEqual([208, 218]);

  // A crash, which loses records that were read.
  await iggy.restart('SIGKILL');
  await expect(newRecords(urgent)).rejects.toMatchObject(CHANGED);

  // The server sends records from before a purge in place of new ones, whether it has flushed since or not.
  const readAll = async (options = ''): Promise<number[]> => {
    const partition = await logAt(`iggy://iggy:secret@${address}${options}`).open(TOPIC, 0, NEVER);
    return payloadsOf(await chunksOf(partition)).map((payload) => (JSON.parse(payload) as { n: number }).n);
  };
  for (const count of version === '0.8' ? [18, 20, 30] : []) {
    await iggy.run(['delete_stream', 'fleet'], ...create, send(fleetRecords(300, 20)));
    await safe.reset(0, 'earliest');
    expect(await newNumbers(safe)).toHaveLength(7);
    await iggy.run(['purge', 'fleet', 'changes'], send(fleetRecords(400, count)));
    await expect(newRecords(safe)).rejects.toMatchObject(CHANGED);
    await expect(readAll()).rejects.toMatchObject({ ...CHANGED, message: expect.stringMatching(LEFTOVERS) });
    await iggy.run(['flush', 'fleet', 'changes', 0]);
    await expect(readAll()).rejects.toThrow(LEFTOVERS);
  }

  // Encryption at rest.
  await iggy.restart('SIGKILL', {
    IGGY_SYSTEM_ENCRYPTION_ENABLED: 'true',
    IGGY_SYSTEM_ENCRYPTION_KEY: btoa('k'.repeat(32)),
  });
  await iggy.run(...create, ...FIRST_BATCHES.map(send));
  const all = Array.from({ length: 12 }, (_, n) => n);
  expect(await readAll('?encrypted=true')).toEqual(all);
  if (version === '0.9') expect(await readAll()).toEqual(all);
  else await expect(readAll()).rejects.toThrow('add encrypted=true');
  const other = await serviceWith({ WINNOW_BROKERS_MAIN: `iggy://iggy:secret@${address}?encrypted=true` });
  const filter = cel`headers.priority >= 8`;
  const found = [];
  for await (const { offset } of new Winnow({ address: other.address }).search({
    broker: 'main',
    source: TOPIC,
    filter,
  }))
    found.push(offset);
  expect(found).toEqual([8, 9]);
  iggy.save();
});
