/**
 * Groups and filters administered through the client, against a whole service: what it sends is understood, what comes back is
 * what its types say, and a retry after a lost reply changes nothing twice.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { laser, Winnow, WinnowError, type WinnowOptions } from '../../src/client/client.js';
import { type FleetService, fleetService } from '../support/client/fleet-service.js';

let fleet: FleetService;

beforeAll(async () => {
  fleet = await fleetService();
});
afterAll(() => fleet.stop());

const on = (field: string) => ({ filter: laser.laserText({ codec: 'json', expr: laser.present(field) }) });

function client(more: Partial<WinnowOptions> = {}): Winnow {
  return new Winnow({ address: fleet.service.address, ...more });
}

function groupOf(winnow: Winnow, name: string, generation = '') {
  return winnow.stream('fleet').topic('telemetry', { store: 'data', generation }).consumerGroup(name);
}

describe('a group', () => {
  it('is made once, told about and deleted', async () => {
    const group = groupOf(client(), 'Früh/spät 100%');
    const { warnings: _, ...made } = await group.create({ filter: on('mode') });
    expect(made).toMatchObject({ group: 'Früh/spät 100%', binding: { revision: 1 } });
    expect(await group.create({ filter: on('mode') })).toEqual(made);
    expect(await group.info()).toEqual(made);
    expect(await group.offsets()).toEqual(new Map());
    await group.delete({ expectedIdentity: made.identity });
    await expect(group.info()).rejects.toMatchObject({ name: 'ServiceError', code: 'not_found' });
  });

  it('is reached by its id, for as long as it has it', async () => {
    const winnow = client();
    const named = groupOf(winnow, 'numbered');
    const { identity } = await named.create({ filter: on('satellite') });
    const group = winnow.stream('fleet').topic('telemetry', { store: 'data' }).consumerGroupId(identity.group_id);
    expect(await group.info()).toEqual(await named.info());
    expect(await group.filter().get()).toEqual(await named.filter().get());
    const reader = group.reader().partition(0).count(2).build();
    const page = (await reader.nextPage())!;
    await reader.ackPage(page);
    expect([page.offsets, await group.offsets()]).toEqual([[0, 1], new Map([[0, 1]])]);
    await named.delete();
    await named.create();
    // Another group by the same name.
    await expect(group.info()).rejects.toMatchObject({ code: 'not_found' });
    await expect(reader.nextPage()).rejects.toMatchObject({ name: 'PolicyChangedError' });
    reader.rejoin();
    await expect(reader.nextPage()).rejects.toMatchObject({ code: 'not_found' });
  });

  it('goes on where it is reset to; readers of before join again', async () => {
    const group = groupOf(client(), 'reset');
    await group.create();
    const reader = group.reader().partition(0).count(2).build();
    const page = (await reader.nextPage())!;
    await reader.ackPage(page);
    expect((await group.reset(0, 5)).reset).toEqual({ partition_id: 0, stored_before: 1, stored_offset: 4 });
    await expect(reader.nextPage()).rejects.toMatchObject({ name: 'PolicyChangedError' });
    reader.rejoin();
    expect((await reader.nextPage())!.offsets).toEqual([5, 6]);
    expect((await group.reset(0, 'latest')).reset).toMatchObject({ stored_offset: 6 });
    // The records of the partition are of this millisecond.
    expect((await group.reset(0, new Date(1_700_000_000_000))).reset).not.toHaveProperty('stored_offset');
    expect((await group.reset(0, new Date(1_700_000_000_001))).reset).toMatchObject({ stored_offset: 6 });
    expect((await group.reset(0, 'earliest')).reset).toEqual({ partition_id: 0, stored_before: 6 });
    await expect(group.reset(0, new Date(NaN))).rejects.toThrow(RangeError);
  });

  it('is not created if its filter is refused', async () => {
    const group = groupOf(client(), 'none');
    const refused = { name: 'ServiceError', code: 'invalid_request' };
    await expect(group.create({ filter: { filter: { v: 1 } } })).rejects.toMatchObject(refused);
    await expect(group.filter().configureWith(999, 1, { create: true })).rejects.toMatchObject({ code: 'not_found' });
    await expect(group.info()).rejects.toMatchObject({ code: 'not_found' });
  });

  it('is created with its filter in one change, for its generation', async () => {
    const { warnings: _, ...created } = await groupOf(client(), 'whole', 'g7').create({
      filter: on('mode'),
      operationId: '801',
    });
    expect(created).toMatchObject({ identity: { source_generation: 'g7' }, binding: { revision: 1 } });
    expect(await groupOf(client(), 'whole', 'g7').create({ filter: on('mode'), operationId: '801' })).toEqual(created);
  });

  it('has its filter replaced under a consumer, which goes on from the stored offset after rejoin()', async () => {
    const group = groupOf(client(), 'swapped');
    const where = (filter: string) => ({ dialect: 'cel', filter, fault_policy: 'drop' }) as const;
    const { changed_at } = await group.create({ filter: where('record.offset < 4') });
    const consumer = group.consumer({ partitions: [0], batchLength: 2, commit: 'each' });
    const seen: number[] = [];
    const stopped = consumer.run(async ({ offset }) => {
      seen.push(offset);
      if (offset === 2)
        await group.filter().configure(where('record.offset != 3'), { replace: true, ifChangedAt: changed_at });
    });
    await expect(stopped).rejects.toMatchObject({
      name: 'PolicyChangedError',
      message: expect.stringContaining('rejoin()'),
    });
    consumer.rejoin();
    for await (const { offset } of consumer) if (seen.push(offset) === 5) break;
    await consumer.close();
    expect(seen).toEqual([0, 1, 2, 2, 4]);
    const late = group.filter().configure(where('true'), { replace: true, ifChangedAt: changed_at });
    await expect(late).rejects.toThrow('If-Match');
  });

  it('says that it is there where only its filter is refused', async () => {
    const group = groupOf(client(), 'half');
    await group.create();
    const failed = await group.create({ filter: { filter: { v: 1 } } }).catch((error: unknown) => error);
    const { identity } = await group.info();
    expect(failed).toMatchObject({ name: 'ConsumerGroupSetupError', code: 'invalid_request', identity });
    expect((failed as Error).cause).toBeInstanceOf(WinnowError);
  });

  it('is called unfiltered after a refused filter only if it had none', async () => {
    const group = groupOf(client(), 'twice');
    await group.create();
    await expect(group.create({ filter: { filter: { v: 1 } } })).rejects.toThrow('but reads unfiltered');
    await group.create({ filter: on('mode') });
    await expect(group.create({ filter: on('battery') })).rejects.toThrow('but already has a filter');
    await expect(group.create({ filter: { filter: { v: 1 } } })).rejects.toThrow('but keeps its earlier filter');
  });

  it('reports a conflict if its UUID was used for another change', async () => {
    const group = groupOf(client(), 'reused-uuid');
    const operationId = crypto.randomUUID();
    await group.create({ operationId });
    await expect(group.create({ filter: on('mode'), operationId })).rejects.toMatchObject({ code: 'conflict' });
  });

  it('has a filter that is configured, revised, paused, tried, released and deleted', async () => {
    const filter = groupOf(client(), 'life').filter();
    await groupOf(client(), 'life').create();
    await expect(filter.get()).rejects.toMatchObject({ code: 'not_found' });
    const { binding, identity } = await filter.configureAs('4711', on('mode'));
    expect((await filter.get()).revision).toMatchObject({ revision: 1, enabled: true, digest: binding!.digest });
    expect(await filter.configure(on('mode'), { expectedIdentity: identity })).toMatchObject({ binding });
    expect(await filter.revise(1, on('battery'))).toMatchObject({ revision: 2 });
    expect((await filter.revisions()).map(({ revision }) => revision)).toEqual([2, 1]);
    expect(await filter.setRevisionEnabled(1, false)).toMatchObject({ revision: 1, enabled: false });
    const record = {
      payload_text: '{"mode":"safe"}',
      headers: [{ key: 'a', value: { kind: 'uint', value: 2n ** 63n } }],
    };
    expect((await filter.test(record)).explanation.verdict).toBe('selected');
    const segments = [{ format: 'iggy' as const, store: 'data', path: 'fleet/telemetry/0/00000000000000000000.log' }];
    expect(await filter.preview({ segments, max_examined: 3 })).toMatchObject({ examined: 3, matched: 2 });
    expect(await filter.release()).not.toHaveProperty('binding');
    await filter.delete();
    await expect(filter.get()).rejects.toMatchObject({ code: 'not_found' });
  });
});

describe('a saved filter', () => {
  it('is registered, described, found, bound, archived and dropped', async () => {
    const winnow = client();
    const { filters } = winnow;
    expect(await filters.validate(on('mode'))).toMatchObject({ paths: ['mode'] });
    expect((await filters.test(on('mode'), { payload: new Uint8Array([0x7b, 0x7d]) })).explanation.verdict).toBe(
      'rejected',
    );
    const { id } = await filters.register({ name: 'shared-modes', description: 'a', ...on('mode') });
    await filters.describe(id, 'b');
    await filters.revise(id, 1, on('battery'));
    expect(await filters.one(id)).toMatchObject({ name: 'shared-modes', description: 'b', revision: 2 });
    expect(await filters.list({ name_contains: 'shared', state: 'active' })).toMatchObject([{ id }]);
    expect(await filters.revisions(id, { page_size: 1, before_id: 2 })).toMatchObject([{ revision: 1 }]);
    await groupOf(winnow, 'sharing').create();
    expect(await groupOf(winnow, 'sharing').filter().configureWith(id, 2)).toMatchObject({ binding: { revision: 2 } });
    await filters.revise(id, 2, on('battery'));
    expect(await groupOf(winnow, 'sharing').filter().rebind(id, 3)).toMatchObject({ binding: { revision: 3 } });
    expect(await filters.archive(id)).toMatchObject({ state: 'archived' });
    await expect(filters.drop(id)).rejects.toMatchObject({ code: 'conflict' });
    expect(await filters.drop(id, { unused: false })).toMatchObject({ state: 'dropped', group_count: 1 });
  });
});

describe('a change', () => {
  it('whose reply is lost is made once, under one operation id', async () => {
    const ids: (string | null)[] = [];
    const losing: typeof fetch = async (url, init) => {
      ids.push(new Headers(init?.headers).get('idempotency-key'));
      const reply = await fetch(url, init);
      if (ids.length < 3) throw new TypeError('terminated');
      return reply;
    };
    const timer = { nowMs: () => 0, sleep: (_: number, signal?: AbortSignal) => asSoonAs(signal) };
    const { id } = await client({ fetch: losing, timer }).filters.register({ name: 'once', ...on('mode') });
    expect([ids.length, new Set(ids).size]).toEqual([3, 1]);
    const again = client().filters.register({ name: 'once', ...on('mode') }, { operationId: ids[0]! });
    expect((await again).id).toBe(id);
    expect(await client().operation(ids[0]!)).toMatchObject({ status: 'applied', result: { id } });
  });

  it('that was rejected is not made again', async () => {
    const codes: string[] = [];
    const winnow = client({ onRetry: ({ code }) => void codes.push(code) });
    await winnow.filters.register({ name: 'taken', ...on('mode') });
    await expect(winnow.filters.register({ name: 'taken', ...on('mode') })).rejects.toMatchObject({ code: 'conflict' });
    expect(codes).toEqual([]);
  });
});

/** Back-off ends at once; the watch over a silent service, which has a signal, only with it. */
function asSoonAs(signal: AbortSignal | undefined): Promise<void> {
  return signal === undefined
    ? Promise.resolve()
    : new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
}
