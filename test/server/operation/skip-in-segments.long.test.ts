/** The advice for a stuck group works if the group reads `segments`, which the service can't find again. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runHere } from '../../cli/run-here.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';

const BYTES = Buffer.from('{"a":1}\n{"a":\n{"a":1}\n').toString('base64');

let service: TestService;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  service = await serviceWith({}, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
});

const run = (command: string) => runHere([...command.split(' '), '--address', service.address]);
const follow = (text: string) => run(/: winnow (group (skip|ack) .*)/.exec(text)![1]!);

async function read(group: string): Promise<object> {
  const scan = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, reply: 'offsets' };
  const segments = [{ format: 'ndjson', base_offset: 0, bytes: BYTES }];
  const body = JSON.stringify({ ...scan, segments, filters: [{ id: 'f', group, start: 'next' }] });
  const reply = JSON.parse((await ask(service, { body })).text);
  return reply.pages?.[0] ?? reply;
}

async function adviceFor(group: string): Promise<string> {
  await run(`group create s t ${group} --where a==1`);
  expect(await read(group)).toMatchObject({ offsets: [0], fault: { offset: 1 } });
  return (await run(`group show s t ${group}`)).out;
}

it('a skip passes the record once those before it are acknowledged, and no other', async () => {
  const advice = await adviceFor('done');
  await run('group ack s t done --partition 0 --offset 0');
  expect(await run('group skip s t done --partition 0 --offset 2')).toMatchObject({ code: 2 });
  expect(await follow(advice)).toMatchObject({ code: 0 });
  expect(await read('done')).toMatchObject({ offsets: [2] });
});

it('a skip that could lose a match is refused, with a command that works', async () => {
  const { code, error } = await follow(await adviceFor('behind'));
  expect(code).toBe(2);
  expect(await read('behind')).toMatchObject({ offsets: [0] });
  expect(await follow(error)).toMatchObject({ code: 0 });
  expect(await read('behind')).toMatchObject({ offsets: [2] });
});
