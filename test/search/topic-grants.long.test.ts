/** The lists of topics and fields tell a caller nothing of the topics beyond its grants, not even that they exist. */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ask, serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { CODES, IggyStandIn } from '../support/iggy/stand-in.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { segmentOf } from '../support/scan/scan-requests.js';

const GRANTS = {
  reader: 'scan stream:shop/order* broker:shop/order* broker:iggy/* store:files/shop/order*',
  owner: 'scan stream:*/* broker:*/* store:*/* filter:admin:*/*/*',
};
/** The broker `shop` is Kafka, so its stream has that name too. */
const SOURCES = [{ broker: 'shop' }, { broker: 'iggy' }, { store: 'files' }];

const folder = newFolder();
let kafka: AdminBroker;
let iggy: IggyStandIn;
let service: TestService;

function create(stream: string, topic: string): void {
  if (stream === 'shop') kafka.add(topic, { bytes: 10 });
  iggy.createTopic(stream, topic);
  writeUnder(folder, `${stream}/${topic}/0/00000000000000000000.log`, segmentOf(['{}']));
}

beforeAll(async () => {
  [kafka, iggy] = [await AdminBroker.start(), await IggyStandIn.start()];
  iggy.createTopic('payroll', 'orders');
  create('shop', 'orders');
  const keys = Object.entries(GRANTS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  service = await serviceWith({
    WINNOW_AUTH_KEYS: keys.join(','),
    WINNOW_BROKERS_SHOP: `kafka://${kafka.address}`,
    WINNOW_BROKERS_IGGY: iggy.url(),
    WINNOW_STORES_FILES: folder,
  });
});
afterAll(async () => {
  await stopServices();
  kafka.stop();
  await iggy.close();
  removeFolders();
});

/** Returns the status and the reply, without the request's id. */
async function send(key: keyof typeof GRANTS, path: string, body?: object): Promise<string> {
  const sent = body === undefined ? { method: 'GET' } : { body: JSON.stringify(body) };
  const { status, text } = await ask(service, { path, headers: { authorization: `Bearer ${key}` }, ...sent });
  return `${status} ${JSON.stringify({ ...JSON.parse(text), request_id: undefined })}`;
}

/** `order-eu` is granted, doesn't exist, and lies one letter from `border-eu`. */
async function replies(key: keyof typeof GRANTS, log: object): Promise<string[]> {
  const all: string[] = [];
  const queries = ['', 'offsets=false', 'internal=true', 'after=shop/orders', 'topic=border-eu', 'stream=shops'];
  for (const query of queries) all.push(await send(key, `/v1/topics?source=${Object.values(log)[0]}&${query}`));
  for (const topic of ['order-eu', 'border-eu']) {
    for (const range of [{}, { partition_id: 99 }])
      all.push(await send(key, '/v1/fields', { ...log, source: { stream: 'shop', topic }, ...range }));
  }
  return all;
}

it('every reply is the same whether other topics exist or not', async () => {
  const ofAll = (key: keyof typeof GRANTS) => Promise.all(SOURCES.map((log) => replies(key, log)));
  const before = await ofAll('reader');
  for (const topic of ['border-eu', 'wages', '__own']) create('shop', topic);
  create('shops', 'orders');
  expect(await ofAll('reader')).toEqual(before);
  for (const own of before) {
    expect(own[0]!.match(/"topic":"\w+"/g)).toEqual(['"topic":"orders"']);
    expect(own.slice(-4).map((reply) => reply.slice(0, 3))).toEqual(['404', '404', '403', '403']);
  }
  for (const [list] of await ofAll('owner')) expect(list).toContain('border-eu');
});

it("a failure to list another stream's topics doesn't name that stream", async () => {
  iggy.forbidden.add(CODES.topics);
  onTestFinished(() => iggy.forbidden.clear());
  const reply = await send('reader', '/v1/topics?source=iggy');
  expect(reply).toMatch(/^503 /);
  expect(reply).not.toContain('payroll');
});

it("only a caller who manages all filters is told a broker's address", async () => {
  expect(await send('owner', '/v1/sources')).toContain(`"address":"kafka://${kafka.address}"`);
  expect(await send('reader', '/v1/sources')).not.toContain('address');
});
