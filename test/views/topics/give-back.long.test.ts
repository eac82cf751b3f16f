/** Deleting a view gives back the topic that it took over, against a mock cluster. Each test has a topic of its own. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { cel, type DeleteViewOptions, type View, Winnow } from '../../../src/client/client.js';
import { Refusal } from '../../../src/core/error-codes.js';
import { runHere } from '../../cli/run-here.js';
import { PAID } from '../../support/catalog/catalog-scene.js';
import { testDatabases } from '../../support/catalog/databases.js';
import type { Ended } from '../../support/command.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const EU = cel`region == "eu"`;

const [[, databases]] = testDatabases();
let broker: AdminBroker;
let catalog: Catalog;
let service: TestService;
let name: string;
const ADOPT = { overrule: ['topic_exists', 'other_winnow'] };
let view: View;
let tests = 0;

beforeAll(async () => {
  broker = await AdminBroker.start(2);
  broker.add('orders');
  catalog = (await openCatalog({ ...databases.createPlace(), ...DEFAULT_SETTINGS }))!;
  service = await serviceWith(broker.env, { catalog });
});
afterAll(async () => {
  await stopServices();
  await catalog.close();
  broker.stop();
  removeFolders();
});
beforeEach(() => {
  name = `retry-${++tests}`;
  view = new Winnow({ address: service.address }).view(name);
});
afterEach(() => {
  vi.restoreAllMocks();
  for (const kept of [broker.denied, broker.commits, broker.offsets, broker.running]) kept.clear();
});

async function takeOver(limit: string | null = '5000'): Promise<void> {
  broker.add(name, { limit });
  await view.create('orders', EU, ADOPT);
}

function commit(group: string, ...offsets: number[]): void {
  broker.commits.set(group, name);
  broker.offsets.set(group, offsets);
}

/** The topic's limit, and the view's state. */
async function standing(): Promise<[string | null, string]> {
  const stored = (await catalog.views('kafka')).find((one) => one.name === name);
  return [broker.topics.get(name)!.limit, stored?.state ?? 'forgotten'];
}

const reasonsOf = async (options?: DeleteViewOptions) =>
  (await view.delete(options)).warnings?.map((one) => one.reason);
const command = (...words: string[]) => runHere([...words, '--address', service.address]);

/** Applies a file that has all views but this test's. */
async function prune(): Promise<Ended> {
  const others = (await command('export')).out.replace(new RegExp(`\\[views\\.${name}\\][^[]*`), '');
  const file = join(newFolder(), 'winnow.toml');
  writeFileSync(file, others || '[filters.kept]\nfilter = "a == 1"\n');
  return command('apply', file, '--prune');
}

describe('a topic on which no group has offsets', () => {
  it.each([null, '5000'])('gets its limit %s back, however often it is taken over', async (limit) => {
    await takeOver(limit);
    expect(await view.status()).toMatchObject({ taken_over: true });
    expect(await reasonsOf()).toEqual(['topic_given_back']);
    expect(await standing()).toEqual([limit, 'forgotten']);
    broker.alter(name, { limit: '7000' });
    await view.create('orders', EU, ADOPT);
    await view.delete();
    expect(await standing()).toEqual(['7000', 'forgotten']);
  });

  it('is given back if its own consumers have only committed 0', async () => {
    await takeOver();
    commit('retrier', 0, 0, 0);
    broker.running.add('retrier');
    await view.delete();
    expect(await standing()).toEqual(['5000', 'forgotten']);
  });

  it.each([undefined, '1'])('stays locked if it was made for the view (by hand with the limit: %s)', async (limit) => {
    if (limit !== undefined) broker.add(name, { limit });
    await view.create('orders', EU, ADOPT);
    expect(await reasonsOf()).toBeUndefined();
    expect(await standing()).toEqual(['1', 'deleted']);
  });

  it('is given back if the first try to create the view died after locking it', async () => {
    broker.add(name, { limit: '5000' });
    const down = new Refusal({ code: 'catalog_unavailable', detail: 'Down.', retryable: false });
    vi.spyOn(catalog, 'apply').mockImplementationOnce(() => {
      broker.denied.add('IncrementalAlterConfigs');
      return Promise.reject(down);
    });
    await expect(view.create('orders', EU, ADOPT)).rejects.toThrow('Down.');
    expect(await standing()).toEqual(['1', 'forgotten']);
    broker.denied.clear();
    await view.create('orders', EU, ADOPT);
    await view.delete();
    expect(await standing()).toEqual(['5000', 'forgotten']);
  });

  it('is not mistaken for a later topic of its name', async () => {
    await takeOver();
    broker.add(name, { limit: '1' });
    await view.delete({ giveBack: true });
    expect(await standing()).toEqual(['1', 'forgotten']);
  });

  it('is given back by apply --prune', async () => {
    await takeOver();
    expect(await prune()).toMatchObject({ code: 0 });
    expect(await standing()).toEqual(['5000', 'forgotten']);
  });
});

describe('a topic on which groups have offsets', () => {
  beforeEach(async () => {
    await takeOver();
    commit('billing', 50, 0, 7);
  });

  it('stays as it is until the command that is named moves them to 0 and gives it back', async () => {
    const { out } = await command('view', 'delete', name);
    expect(out).toContain('the offsets of the group billing');
    expect((await command('view', 'show', name)).out).toContain(`winnow view delete ${name} --give-back`);
    expect([await standing(), broker.offsets.get('billing')]).toEqual([
      ['1', 'deleted'],
      [50, 0, 7],
    ]);
    const given = await command(.../run: winnow (.*)$/m.exec(out)![1]!.split(' '));
    expect(given.out).toContain('It is read from offset 0 by the group billing.');
    expect([await standing(), broker.offsets.get('billing')]).toEqual([
      ['5000', 'forgotten'],
      [0, 0, 0],
    ]);
    const partitions = [
      { partition_id: 0, offset: 50 },
      { partition_id: 2, offset: 7 },
    ];
    expect(service.lines).toContainEqual(expect.objectContaining({ view: name, group: 'billing', partitions }));
  });

  it('stays locked after apply --prune, which names that command too', async () => {
    const { out, error } = await prune();
    expect(out + error).toContain(`run: winnow view delete ${name} --give-back`);
    expect(await standing()).toEqual(['1', 'deleted']);
  });

  it('keeps its former limit in mind while the view is deleted and created again', async () => {
    await view.delete();
    await view.create('orders', EU, ADOPT);
    broker.commits.clear();
    await view.delete();
    expect(await standing()).toEqual(['5000', 'forgotten']);
  });

  it('stays locked for a group that has fallen to 0, whose offsets can still be restored', async () => {
    await view.status();
    commit('billing', 0, 0, 0);
    await view.status();
    expect(await reasonsOf()).toEqual(['topic_kept']);
  });

  it.each([
    ['a consumer runs', () => broker.running.add('billing'), 'Stop the consumers of the group billing'],
    ['the login may not unlock it', () => broker.denied.add('IncrementalAlterConfigs'), 'max.message.bytes=5000'],
    ["the groups can't be listed", () => broker.denied.add('ListGroups'), "doesn't list its groups"],
  ])('is refused without any change if %s', async (_, harm, advice) => {
    harm();
    const path = `/v1/views/${name}?give_back=true`;
    expect((await ask(service, { method: 'DELETE', path, body: '{"operation_id":"9"}' })).text).toContain(advice);
    expect([await standing(), broker.offsets.get('billing')]).toEqual([
      ['1', 'active'],
      [50, 0, 7],
    ]);
  });

  it("stays locked if a group can't be moved, and is given back once someone else has done that", async () => {
    broker.denied.add('OffsetCommit');
    const advice = `--topic ${name} --group=billing --reset-offsets --to-offset 0 --execute`;
    await expect(view.delete({ giveBack: true })).rejects.toThrow(advice);
    expect(await standing()).toEqual(['1', 'deleted']);
    commit('billing', 0, 0, 0);
    await view.delete({ giveBack: true });
    expect(await standing()).toEqual(['5000', 'forgotten']);
  });
});

describe('after a failure', () => {
  beforeEach(() => takeOver());

  it.each(['IncrementalAlterConfigs', 'ListGroups'] as const)(
    'of %s the view is deleted all the same, and a second deletion does the rest',
    async (request) => {
      broker.denied.add(request);
      expect(await reasonsOf()).toEqual(['topic_kept']);
      expect(await standing()).toEqual(['1', 'deleted']);
      broker.denied.clear();
      expect(await reasonsOf()).toEqual(['topic_given_back']);
    },
  );

  it('a limit that an administrator has set by hand stays', async () => {
    broker.denied.add('IncrementalAlterConfigs');
    await view.delete();
    broker.alter(name, { limit: '9000', end: 1 });
    expect((await view.status()).problems).toMatchObject([{ detail: expect.stringMatching(/--give-back$/) }]);
    await view.delete({ giveBack: true });
    expect(await standing()).toEqual(['9000', 'forgotten']);
  });

  it('a retry says again that the topic is given back, and leaves a view that was created since', async () => {
    const retry = () => reasonsOf({ giveBack: true, operationId: '81' });
    expect([await retry(), await retry()]).toEqual([['topic_given_back'], ['topic_given_back']]);
    await view.create('orders', EU, ADOPT);
    commit('billing', 5);
    await view.delete();
    await retry();
    expect([await standing(), broker.offsets.get('billing')]).toEqual([['1', 'deleted'], [5]]);
  });

  it('a view that is created again halfway keeps a locked topic', async () => {
    const { base_id, topic_id } = await view.status();
    const apply = catalog.apply.bind(catalog);
    vi.spyOn(catalog, 'apply').mockImplementation(async (operation, ...more) => {
      if ('forget' in operation.mutation) {
        const mutation = { kind: 'put_view', stream: 'kafka', name, topic: 'orders', base_id, topic_id } as const;
        await apply(
          { operation_id: '82', caller: 'other', mutation: { ...mutation, use: { definition: PAID } } },
          () => {},
        );
      }
      return apply(operation, ...more);
    });
    await expect(view.delete({ giveBack: true })).rejects.toThrow('created again meanwhile');
    expect(await standing()).toEqual(['1', 'active']);
  });
});

it("a topic that an earlier release took over gets the broker's default limit", async () => {
  // Such a release has locked the topic, and has left no notes.
  vi.spyOn(catalog.topicNotes, 'noteOrigin').mockResolvedValue();
  await takeOver('0');
  const { out } = await command('view', 'delete', name);
  await command(.../instead: winnow (.*)$/m.exec(out)![1]!.split(' '));
  expect(await standing()).toEqual([null, 'forgotten']);
});

it("a topic can't be both deleted and given back", async () => {
  await takeOver();
  await expect(view.delete({ deleteTopic: true, giveBack: true })).rejects.toMatchObject({ code: 'invalid_request' });
  expect(await standing()).toEqual(['1', 'active']);
});
