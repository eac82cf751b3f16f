/** A reader against a whole service: every start, what stops a partition, and policies that change while it reads. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, type ConsumerGroup, laser, type Start, Winnow } from '../../src/client/client.js';
import { type FleetService, fleetService } from '../support/client/fleet-service.js';

let fleet: FleetService;
const retries: string[] = [];

beforeAll(async () => {
  fleet = await fleetService();
});
afterAll(() => fleet.stop());

function groupNamed(name: string, generation = ''): ConsumerGroup {
  const winnow = new Winnow({ address: fleet.service.address, onRetry: ({ code }) => void retries.push(code) });
  return winnow.stream('fleet').topic('telemetry', { store: 'data', generation }).consumerGroup(name);
}

const onMode = { filter: laser.laserText({ codec: 'json', expr: laser.present('mode') }) };

it('begins where it is told', async () => {
  const group = groupNamed('starts');
  await group.create();
  const from = async (start: Start): Promise<readonly number[] | undefined> => {
    await using reader = group.reader().partition(0).start(start).build();
    return (await reader.nextPage())?.offsets;
  };
  expect(await from({ kind: 'next' })).toEqual([0, 1, 2, 3, 4, 5, 6]);
  expect(await from({ kind: 'last' })).toEqual([6]);
  expect(await from({ kind: 'offset', offset: 5 })).toEqual([5, 6]);
  expect(await from({ kind: 'timestamp', micros: 1_700_000_000_000_004n })).toEqual([4, 5, 6]);
  expect(await group.offsets()).toEqual(new Map());
});

it('delivers what is before a payload that cannot be judged, and stores no further', async () => {
  const group = groupNamed('faulty');
  await group.create({ filter: onMode });
  const reader = group.reader().partition(0).build();
  const page = (await reader.nextPage())!;
  expect(page.offsets).toEqual([0, 2]);
  await reader.ackPage(page);
  await expect(reader.nextPage()).rejects.toMatchObject({ name: 'FilterFaultError', partitionId: 0, offset: 3 });
  expect(await group.offsets()).toEqual(new Map([[0, 2]]));
});

it('says which record is too large for a page', async () => {
  const group = groupNamed('large');
  await group.create();
  const reader = group.reader().partition(0).maxReplyBytes(20).build();
  await expect(reader.nextPage()).rejects.toMatchObject({ code: 'too_large', reason: 'oversized_record', offset: 0 });
});

it('goes on under another policy only after joining again', async () => {
  const group = groupNamed('changing');
  await group.create();
  const reader = group.reader().partition(0).count(1).build();
  const [first, second] = [(await reader.nextPage())!, (await reader.nextPage())!];
  await reader.ackPage(first);
  await group.filter().configure(onMode);
  const changed = { name: 'PolicyChangedError', code: 'conflict' };
  await expect(reader.ackPage(second)).rejects.toMatchObject(changed);
  await expect(reader.nextPage()).rejects.toMatchObject(changed);
  reader.rejoin();
  expect(await reader.nextPage()).toMatchObject({ offsets: [2], policy: { mode: 'filtered' } });
});

it('goes on without joining again when only validate changes, and passes the record that stopped it', async () => {
  const group = groupNamed('faster');
  const filter = cel`mode == "nominal"`;
  await group.create({ filter });
  const reader = group.reader().partition(0).idleInterval(1).build();
  const page = (await reader.nextPage())!;
  await expect(reader.nextPage()).rejects.toMatchObject({ name: 'FilterFaultError', offset: 3 });
  await group.filter().configure({ ...filter, validate: 'candidates' });
  await reader.ackPage(page);
  expect([page.offsets, (await reader.nextPage())!.offsets]).toEqual([[2], [5]]);
});

it('waits while the revision is paused, and is never told that there is nothing', async () => {
  const group = groupNamed('paused');
  await group.create({ filter: onMode });
  await group.filter().setRevisionEnabled(1, false);
  const reader = group.reader().partition(0).idleInterval(1).build();
  await expect(reader.nextPage({ timeoutMs: 1 })).rejects.toMatchObject({ code: 'revision_disabled', retryable: true });
  expect(retries).toContain('revision_disabled');
  await group.filter().setRevisionEnabled(1, true);
  expect((await reader.nextPage())!.offsets).toEqual([0, 2]);
});

it('is refused for a group that nobody made, and for one of another source generation', async () => {
  await groupNamed('old').create();
  const reading = (group: ConsumerGroup) => group.reader().partition(0).build().nextPage();
  await expect(reading(groupNamed('nobody'))).rejects.toMatchObject({ code: 'not_found' });
  await expect(reading(groupNamed('old', 'g2'))).rejects.toMatchObject({ code: 'source_changed' });
});
