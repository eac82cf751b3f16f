/** The clients that openapi-generator and oapi-codegen make from `/openapi.json`, at their defaults, work. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { segmentOf } from '../../support/scan/scan-requests.js';
import { buildGo, buildJava, JAVA_LIBRARIES, run } from './generators.js';

const BUILD_MS = 900_000;
const CALL_MS = 120_000;

interface Operation {
  readonly responses: Record<string, { content: Record<string, { schema: { $ref?: string }; example?: object }> }>;
}

const folder = newFolder();
const documentFile = join(folder, 'openapi.json');
const commands = new Map<string, string[]>();
let service: TestService;
let paths: Record<string, Record<string, Operation>>;

beforeAll(async () => {
  const segment = segmentOf(['{"kind":"a"}', '{"kind":"b"}'], (at) => ({ offset: 2 ** 32 + at }));
  writeUnder(folder, `shop/orders/0/${String(2 ** 32).padStart(20, '0')}.log`, segment);
  writeUnder(folder, 'tombstone.log', kafkaBatch({ records: [{ key: 'k', value: null, headers: [['h', null]] }] }));
  service = await serviceWith({ WINNOW_STORES_DATA: folder, WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '1 MiB' });
  const { text } = await ask(service, { method: 'GET', path: '/openapi.json' });
  ({ paths } = JSON.parse(text));
  writeFileSync(documentFile, text);
  for (const library of JAVA_LIBRARIES)
    commands.set(library, await buildJava(documentFile, join(folder, library), library));
  commands.set('go', await buildGo(documentFile, join(folder, 'go')));
}, BUILD_MS);
afterAll(async () => {
  await stopServices();
  removeFolders();
});

/** Returns the lines that a step of the client's program prints. */
async function call(client: string, ...step: string[]): Promise<string[]> {
  return (await run([...commands.get(client)!, `http://127.0.0.1:${service.port}`, ...step])).trimEnd().split('\n');
}

describe.each([...JAVA_LIBRARIES, 'go'])('the client for %s', { timeout: CALL_MS }, (client) => {
  it('scans a list of records past the offsets 2^31 and 2^32, and goes on with the continuation', async () => {
    expect(await call(client, 'list')).toEqual([
      'record 2147483649 [01] [7b7d] 1790000000000000 tenant=a,level=1',
      'record 2147483651 null [] 0 tenant=a',
      'page 2 filled 2147483652',
      'record 4294967297 null [00ff0a] 9223372036854775807 tenant=a',
      'page 1 end_of_visible 4294967298',
    ]);
  });

  it('scans bytes from an offset, with a filter that is an object', async () => {
    expect(await call(client, 'bytes')).toEqual(['offsets 4294967299 of 1 net 4294967299']);
  });

  it('reads each frame of a stream as its own type', async () => {
    const lines = await call(client, 'stream');
    expect([lines[0], ...lines.slice(1, -2).toSorted(), ...lines.slice(-2)]).toEqual([
      'begin 2',
      'match a 4294967297',
      'match a 4294967299',
      'match b 4294967298',
      'end a end_of_visible 4294967300',
      'end b end_of_visible 4294967300',
    ]);
  });

  it('reads what became of each filter and record in a sparse scan', async () => {
    expect((await call(client, 'sparse')).toSorted()).toEqual([
      'end stops fault 4294967298',
      'left_out 4294967298 too_large 2 a,none',
      'match a 4294967297',
      'match stops 4294967297',
      'others 2 4294967299',
      'refused bad invalid_request',
    ]);
  });

  it('reads the offset of a record that was dropped for its size', async () => {
    expect(await call(client, 'too-large')).toEqual(['too_large [4294967298]']);
  });

  it('gets an error, and no empty page, if it asks for one page of a scan that needs a stream', async () => {
    expect(await call(client, 'stream-as-page')).toEqual(['failed', 'failed']);
  });

  it('reads a tombstone, and a header without a value', async () => {
    expect(await call(client, 'tombstone')).toEqual(['record 0 [6b] null 1000000 h=null', 'page 1 end_of_visible 1']);
  });

  it('reads a refusal', async () => {
    expect(await call(client, 'refusal')).toEqual([
      '400 invalid_request /segments/0/records/1/offset 2147483649 false',
    ]);
  });

  it('searches a topic', async () => {
    expect(await call(client, 'search')).toEqual(['record 4294967297 {"kind":"b"}', 'end true 2']);
  });

  it("reads the service's capabilities", async () => {
    expect(await call(client, 'capabilities')).toEqual(['laser net iii cel']);
  });

  it("sends no member that wasn't set, so a view keeps its rate and its hidden fields", async () => {
    expect(await call(client, 'unset')).toEqual(['{"paused":true} {"topic":"orders"}']);
  });
});

it.each(JAVA_LIBRARIES)(
  'the client for %s loses nothing of the example reply of any route',
  { timeout: CALL_MS },
  async (client) => {
    const replies = Object.values(paths)
      .flatMap((methods) => Object.values(methods))
      .flatMap(({ responses }) => responses['200']?.content['application/json'] ?? [])
      .flatMap(({ schema, example }) => (schema.$ref ? [{ model: schema.$ref.split('/').at(-1), example }] : []));
    expect(replies.length).toBeGreaterThan(50);
    const file = join(folder, 'replies.txt');
    writeFileSync(file, replies.map(({ model, example }) => `${model} ${JSON.stringify(example)}\n`).join(''));
    const copies = (await call(client, 'copy', file)).map((line) => JSON.parse(line));
    // Gson writes no null.
    const withoutNulls = (value: unknown) => JSON.parse(JSON.stringify(value, (_key, member) => member ?? undefined));
    expect(copies).toMatchObject(replies.map(({ example }) => withoutNulls(example)));
  },
);
