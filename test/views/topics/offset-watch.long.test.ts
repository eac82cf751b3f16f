/** A group whose offset on a view falls to 0 is logged and shown, against a mock cluster. Two replicas share a catalog. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { cel, type OffsetFall, Winnow } from '../../../src/client/client.js';
import { runHere } from '../../cli/run-here.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';

const PATIENT = { timeout: 60_000 };

const [[, databases]] = testDatabases();
let place: ReturnType<typeof databases.createPlace>;
let broker: AdminBroker;
let services: TestService[];
let name: string;
let tests = 0;

const start = (): Promise<TestService> =>
  serviceWith({ ...broker.env, WINNOW_CATALOG_FILE: place.file, WINNOW_CATALOG_URL: place.url });
const viewAt = (replica: number) => new Winnow({ address: services[replica]!.address }).view(name);

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders', { end: 100 });
  place = databases.createPlace();
  services = [await start(), await start()];
});
afterAll(async () => {
  await stopServices();
  broker.stop();
});
beforeEach(async () => {
  name = `eu-${++tests}`;
  await viewAt(0).create('orders', cel`region == "eu"`);
});
afterEach(() => {
  for (const kept of [broker.denied, broker.commits, broker.offsets]) kept.clear();
});

function commit(offsets: number[], group = 'billing'): void {
  broker.commits.set(group, name);
  broker.offsets.set(group, offsets);
}

async function fallAfter(offsets: number[], group?: string): Promise<OffsetFall | undefined> {
  commit(offsets, group);
  return (await viewAt(0).status()).groups[0]!.fell_to_zero;
}

const logged = () =>
  services.flatMap(({ lines }) =>
    lines.filter((line) => line['view'] === name && /fell to 0/.test(String(line['message']))),
  );

it('a fall is logged once without anybody asking, and is still known after a restart', async () => {
  const { topic_id } = await viewAt(0).status();
  const catalog = (await openCatalog({ ...place, ...DEFAULT_SETTINGS }))!;
  commit([50, 0, 7]);
  await expect.poll(() => catalog.topicNotes.groupsOf([topic_id]), PATIENT).toHaveLength(1);
  await catalog.close();
  await stopServices();
  commit([0, 0, 0]);
  services = [await start(), await start()];
  await expect.poll(logged, PATIENT).not.toEqual([]);
  const partitions = [
    { partition_id: 0, offset: 50 },
    { partition_id: 2, offset: 7 },
  ];
  for (const replica of [0, 1])
    expect((await viewAt(replica).status()).groups).toMatchObject([{ fell_to_zero: { partitions } }]);
  expect(logged()).toMatchObject([{ group: 'billing', partitions }]);
});

it('each partition is clear again once it is restored or has moved on', async () => {
  await fallAfter([50, 40, 30]);
  expect((await fallAfter([0, 0, 0]))!.command).toBe(
    `csv=$(mktemp) && printf '%s\\n' ${name},0,50 ${name},1,40 ${name},2,30 > "$csv" && kafka-consumer-groups --bootstrap-server ` +
      `${services[0]!.kafkaAddress} --group=billing --reset-offsets --from-file "$csv" --execute`,
  );
  expect((await fallAfter([50, 0, 2]))!.command).toMatch(` --topic ${name}:1 --to-offset 40 --execute`);
  expect(await fallAfter([50, 40, 2])).toBeUndefined();
});

it('a new group at 0, a step back, and a new group with the name of a deleted one are no falls', async () => {
  expect([await fallAfter([0]), await fallAfter([50]), await fallAfter([1])]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  broker.commits.clear();
  await viewAt(0).status();
  expect([await fallAfter([0]), logged()]).toEqual([undefined, []]);
});

it("offsets are not forgotten while the broker doesn't list its groups, or the view is deleted", async () => {
  await fallAfter([50]);
  broker.denied.add('ListGroups');
  expect(await viewAt(0).status()).toMatchObject({ groups: [], groups_problem: { code: 'unavailable' } });
  broker.denied.clear();
  await viewAt(0).delete();
  expect(await fallAfter([0])).toBeUndefined();
  await viewAt(0).create('orders', cel`region == "eu"`);
  expect(await fallAfter([0])).toMatchObject({ partitions: [{ partition_id: 0, offset: 50 }] });
});

it("the command quotes a group's name, whatever it holds", async () => {
  await fallAfter([50], "-a'\0");
  expect((await fallAfter([0], "-a'\0"))!.command).toContain(String.raw`--group='-a'\'''$'\x00'''`);
});

it('view show and view list tell of it, and allow for a deliberate reset', async () => {
  await fallAfter([50]);
  const { command } = (await fallAfter([0]))!;
  const run = async (...words: string[]) => (await runHere(['view', ...words, '--address', services[0]!.address])).out;
  const shown = await run('show', name);
  expect(shown).toContain('Its offset fell to 0 from 50 in partition 0. Unless someone reset it on purpose');
  expect(shown).toContain(command);
  expect(await run('list')).toContain('a group fell to 0');
});
