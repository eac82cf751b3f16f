/** What the commands say when so many records name unknown schemas that some are not looked up. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { order, orderSchema } from '../support/scan/registry-stage.js';

const GARBAGE = Array.from({ length: 300 }, (_, n) => 100_000 + n);
const LIKELY = 2;
const UNLIKELY = 900_000;
const FILE = fileNameOf(0);

const folder = newFolder();
const registry = new MockRegistry();
const run = (...words: string[]) => winnow([...words, FILE, '--schema-registry', registry.url], '', folder);

beforeAll(async () => {
  await registry.start();
  for (const id of [LIKELY, UNLIKELY]) registry.add(id, orderSchema(id));
  const ids = [...GARBAGE, UNLIKELY, LIKELY];
  writeUnder(folder, FILE, kafkaBatch({ records: ids.map((id) => ({ value: order(id, 9) })) }));
});

afterAll(async () => {
  await registry.stop();
  await removeFolders();
});

it('grep says that the registry lacks a schema only if it was asked, and a scan from that offset finds it', async () => {
  const { code, error } = await run('grep', '--count', 'qty > 5');
  expect(code).toBe(2);
  const asked = registry.requests.map(({ path }) => path).join(' ');
  const denied = [...error.matchAll(/schema (\d+), which the schema registry doesn't have/g)].map(([, id]) => id!);
  expect(denied).toContain('100000');
  expect(denied.filter((id) => !asked.includes(`/${id}`))).toEqual([]);
  expect(error).toMatch(/For \d+ of them the schema was not looked up.* "winnow scan" with --from \d+\./);
  expect(error).not.toContain('offset 301');
  const again = await run('scan', '--count', '--where', 'qty > 5', '--from', '300');
  expect(again).toMatchObject({ code: 0, out: '2\n' });
}, 60_000);
