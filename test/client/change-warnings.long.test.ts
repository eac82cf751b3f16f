/** A change tells of a likely mistake, also to a program that ignores what it returns. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../src/client/client.js';
import { serviceWith, stopServices } from '../support/http-service.js';
import { encodeIggySegment } from '../support/segment/iggy-frames.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-warnings-'));
const filter = cel`n > 1`;
let address: string;

beforeAll(async () => {
  const partition = join(folder, 'store/shop/orders/0');
  mkdirSync(partition, { recursive: true });
  const segment = encodeIggySegment([{ offset: 0, payload: Buffer.from('{"n":2}') }]);
  writeFileSync(join(partition, '00000000000000000000.log'), segment);
  ({ address } = await serviceWith({
    WINNOW_STORES_DATA: join(folder, 'store'),
    WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
  }));
});

afterAll(() => stopServices().finally(() => rmSync(folder, { recursive: true })));

it('prints that the topic of a new group is misspelt, if the caller overrules that', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const group = new Winnow({ address }).stream('shop').topic('ordrs').consumerGroup('printed');
  expect(await group.create({ filter, overrule: ['topic_missing'] })).toMatchObject({
    binding: {},
    warnings: [{ reason: 'topic_missing' }],
  });
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/^winnow: topic_missing: .* Did you mean orders\?/)]]);
});

it.each([
  ['shop', 'orders', []],
  ['shop', 'ordrs', ['topic_missing']],
  ['shp', 'orders', ['stream_missing']],
])('gives onWarning the mistakes in %s/%s, with a filter and without', async (stream, name, reasons) => {
  const heard: string[] = [];
  const topic = new Winnow({ address, onWarning: ({ reason }) => heard.push(reason) }).stream(stream).topic(name);
  await topic.consumerGroup('filtered').create({ filter, overrule: reasons });
  await topic.consumerGroup('unfiltered').create();
  expect(heard).toEqual([...reasons, ...reasons]);
});

it('creates a group, and claims no mistake, while its broker is silent', async () => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  const service = await serviceWith({
    WINNOW_BROKERS_MAIN: `iggy://me:secret@127.0.0.1:${(silent.address() as AddressInfo).port}`,
    WINNOW_CATALOG_FILE: join(folder, 'silent.db'),
  });
  const group = new Winnow({ address: service.address }).stream('shop').topic('orders').consumerGroup('g');
  expect((await group.create({ filter })).warnings).toMatchObject([{ level: 'unchecked' }]);
});
