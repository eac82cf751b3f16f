/** Two services with catalogs of their own share a mock cluster. The trial must not wipe the live one's view unwarned. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { backupCatalog, restoreCatalog } from '../../../src/server/catalog/backup.js';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { type CatalogLocation, openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { cel, type View, Winnow } from '../../../src/client/client.js';
import { TopicAdmin } from '../../../src/views/topics/topic-admin.js';
import { runHere } from '../../cli/run-here.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const ADOPT = { overrule: ['other_winnow'] };
const EU = cel`region == "eu"`;

interface Side {
  readonly place: CatalogLocation;
  readonly catalog: Catalog;
  view(): View;
  run(line: string, ...more: string[]): ReturnType<typeof runHere>;
}

const [[, databases]] = testDatabases();
const sides: Side[] = [];
let broker: AdminBroker;
let live: Side;
let trial: Side;
let name: string;
let tests = 0;

async function start(place: CatalogLocation = databases.createPlace(), isTrial = false): Promise<Side> {
  const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
  const { address } = await serviceWith(broker.env, { catalog, isTrial });
  const view = () => new Winnow({ address }).view(name);
  sides.push({
    place,
    catalog,
    view,
    run: (line, ...more) => runHere([...line.split(' '), ...more, '--address', address]),
  });
  return sides.at(-1)!;
}

function file(text: string): string {
  const path = join(newFolder(), 'winnow.toml');
  writeFileSync(path, text);
  return path;
}

const refusedFor = (reason: string) => ({
  code: 2,
  error: expect.stringMatching(`${reason}[^]*billing[^]*Nothing was changed`),
});
const reasonsOf = ({ warnings = [] }: { warnings?: readonly { reason: string }[] }) =>
  warnings.map(({ reason }) => reason);

async function expectUntouched(): Promise<void> {
  expect(broker.topics.get(name)).toMatchObject({ limit: '1' });
  expect([(await live.view().status()).problems, broker.offsets.get('billing')]).toEqual([[], [0, 0, 8]]);
}

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders', { end: 10 });
  [live, trial] = [await start(), await start()];
});
afterAll(async () => {
  await stopServices();
  for (const { catalog } of sides) await catalog.close();
  broker.stop();
  removeFolders();
});
beforeEach(async () => {
  name = `eu-${++tests}`;
  await live.view().create('orders', EU);
  broker.commits.set('billing', name);
  broker.offsets.set('billing', [0, 0, 8]);
});
afterEach(() => broker.denied.clear());

describe("the name of another Winnow's view", () => {
  it('is refused by view create and apply with --strict', async () => {
    const entry = file(`[views.${name}]\ntopic = "orders"\nfilter = "true"`);
    expect(await trial.run(`view create ${name} --topic orders --where true --strict`)).toMatchObject(
      refusedFor('other_winnow'),
    );
    expect(await trial.run('apply --strict', entry)).toMatchObject(refusedFor('other_winnow'));
    await expect(trial.view().status()).rejects.toMatchObject({ code: 'not_found' });
  });

  it('is found without groups too, unless the login must leave new topics to an administrator', async () => {
    broker.denied.add('CreateTopics');
    expect(reasonsOf(await trial.view().check('orders'))).toEqual(['other_winnow']);
    broker.commits.clear();
    expect(reasonsOf(await trial.view().check('orders'))).toEqual([]);
    broker.denied.clear();
    expect(reasonsOf(await trial.view().check('orders'))).toEqual(['other_winnow']);
  });

  it('gets no advice to delete its topic if the base has fewer partitions', async () => {
    broker.add('narrow', { partitions: 1 });
    await expect(trial.view().check('narrow')).rejects.toThrow(/view of another Winnow(?!.*--delete)/);
  });

  it('can be used by a program that overrules the finding, as for a lost view', async () => {
    expect(reasonsOf(await trial.view().create('orders', EU, ADOPT))).toEqual(['other_winnow']);
    expect(await trial.view().status()).toMatchObject({ problems: [], groups: [{ group: 'billing' }] });
    const error = expect.stringContaining('other_winnow');
    expect(await trial.run(`view delete ${name} --delete-topic`)).toMatchObject({ code: 2, error });
    expect(await trial.run(`view delete ${name} --delete-topic --yes`)).toMatchObject({ code: 0, error });
    expect(broker.topics.has(name)).toBe(false);
  });
});

describe('a trial that has taken the view over', () => {
  it.each(['--delete-topic', '--give-back'])(
    'is refused %s with --strict, also once its view is deleted',
    async (option) => {
      await trial.view().create('orders', EU, ADOPT);
      expect(await trial.run(`view delete ${name} ${option} --strict`)).toMatchObject(refusedFor('other_winnow'));
      expect(await trial.run(`view delete ${name} --strict`)).toMatchObject({
        code: 0,
        out: expect.stringMatching(
          `^View ${name} is deleted. Its topic stays on the broker, because it may be the view of another Winnow.\nTo make it again as it was: .*\n$`,
        ),
      });
      expect(await trial.run(`view delete ${name} ${option} --strict`)).toMatchObject(refusedFor('other_winnow'));
      expect(reasonsOf(await trial.view().check('orders'))).toEqual(['other_winnow']);
      await expectUntouched();
    },
  );

  it('leaves the topic alone in apply --prune, even if it had once tried to lock that topic itself', async () => {
    await trial.catalog.topicNotes.noteTakeOver(broker.topics.get(name)!.id, { formerLimit: null });
    await trial.view().create('orders', EU, ADOPT);
    broker.commits.clear();
    expect(await trial.run('apply --prune', file('[filters.kept]\nfilter = "a == 1"'))).toMatchObject({ code: 0 });
    expect(await trial.view().status()).toMatchObject({ state: 'deleted' });
    await expectUntouched();
  });

  it('is found if an earlier release did that, which left no note', async () => {
    vi.spyOn(trial.catalog.topicNotes, 'noteOrigin').mockResolvedValueOnce();
    await trial.view().create('orders', EU, ADOPT);
    expect(await trial.run(`view delete ${name} --delete-topic --strict`)).toMatchObject(refusedFor('owner_unknown'));
    await expectUntouched();
  });

  it('is found if its catalog was restored from a backup of the live one', async () => {
    const [backup, place] = [join(newFolder(), 'backup'), databases.createPlace()];
    await backupCatalog(live.place, backup);
    await restoreCatalog(place, backup);
    const copy = await start(place);
    expect(await copy.run(`view delete ${name} --delete-topic --strict`)).toMatchObject(refusedFor('owner_unknown'));
    await expectUntouched();
  });
});

it('a trial that came first is refused the topic with --strict, once groups have offsets there', async () => {
  const ui = await start(undefined, true);
  name = `${name}-tried`;
  await ui.view().create('orders', EU);
  expect((await ui.view().status()).topic_warning).toBeUndefined();
  await live.view().create('orders', EU, ADOPT);
  broker.commits.set('billing', name);
  expect(await ui.run(`view delete ${name} --delete-topic --strict`)).toMatchObject(refusedFor('owner_unknown'));
  await expectUntouched();
});

it("a topic that another replica has just created isn't taken for another Winnow's", async () => {
  const replica = await start(live.place);
  name = `${name}-raced`;
  let warned;
  const { waitUntilAllAnswer } = TopicAdmin.prototype;
  // The first request waits here, between creating the topic and saving the view.
  const waiting = vi.spyOn(TopicAdmin.prototype, 'waitUntilAllAnswer').mockImplementationOnce(async function (
    ...parts
  ) {
    waiting.mockRestore();
    warned = [await replica.view().check('orders'), await replica.view().create('orders', EU)].flatMap(reasonsOf);
    return waitUntilAllAnswer.apply(this, parts);
  });
  await live.view().create('orders', EU);
  expect([warned, await live.catalog.topicNotes.isBeingCreated(name)]).toEqual([[], false]);
});

it("a replica that died before it created a topic doesn't hide the warning for long", async () => {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 121_000);
  const noted = trial.catalog.topicNotes.noteCreation(name);
  clock.mockRestore();
  await noted;
  expect(reasonsOf(await trial.view().check('orders'))).toEqual(['other_winnow']);
});

it('the catalog that made a view deletes it, creates it again and deletes its topic without a finding', async () => {
  await live.view().delete();
  expect(reasonsOf(await live.view().check('orders'))).toEqual([]);
  expect(reasonsOf(await live.view().create('orders', EU))).toEqual([]);
  const { id } = broker.topics.get(name)!;
  expect(await live.run(`view delete ${name} --delete-topic --strict`)).toMatchObject({ code: 0, error: '' });
  expect([broker.topics.has(name), await live.catalog.topicNotes.originOf(id)]).toEqual([false, undefined]);
});
