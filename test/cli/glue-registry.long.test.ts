/** `winnow grep` on Glue's records, and on records that only begin like them. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { type Ended, winnow } from '../support/command.js';
import { glueFrame } from '../support/glue-frames.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { GLUE_RECORDED, MockGlue } from '../support/mock-glue.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const glue = new MockGlue();
const folder = newFolder();

beforeAll(() => glue.start());
beforeEach(() => void vi.stubEnv('AWS_ENDPOINT_URL_GLUE', glue.endpoint));
afterEach(() => void vi.unstubAllEnvs());
afterAll(async () => {
  await glue.stop();
  removeFolders();
});

function grep(...payloads: string[]): Promise<Ended> {
  writeUnder(folder, 'orders', kafkaBatch({ records: payloads.map((hex) => ({ value: Buffer.from(hex, 'hex') })) }));
  return winnow(['grep', '--count', 'status == "PAID"', 'orders', '--schema-registry', glue.url], '', folder);
}

it.each([
  ['an id that Glue lacks', `0300${'11'.repeat(16)}02`, /Glue has no schema[^]*the account of Winnow's AWS keys/],
  ["Confluent's prefix", '000000000702', /schema 7.*is AWS Glue[^]*in place of Glue/],
])('%s is reported with its cause and a remedy', async (_, payload, told) => {
  expect(await grep(payload)).toMatchObject({ code: 2, error: expect.stringMatching(told) });
});

it("AWS's library loads only when a record names a schema", async () => {
  vi.stubEnv('NODE_DEBUG', 'module');
  vi.stubEnv('NODE_DISABLE_COMPILE_CACHE', '1');
  const loadsLibrary = async (payload: string): Promise<boolean> => {
    const { out, error } = await grep(payload);
    expect(out).toBe('1\n');
    return error.includes('aws-sdk-');
  };
  expect(await loadsLibrary(Buffer.from('{"status":"PAID"}').toString('hex'))).toBe(false);
  expect(await loadsLibrary(GLUE_RECORDED.records[0]!.hex)).toBe(true);
});

const textSchema = (name: string): string =>
  JSON.stringify({ type: 'record', name: 'R', fields: [{ name, type: 'string' }] });
const USER = glue.add('users', 'AVRO', textSchema('user'));
const TIER_IN_AVRO = glue.add('tiers', 'AVRO', textSchema('tier'));
const TIER_IN_JSON = glue.add('tiers-json', 'JSON', '{}');
const TIER_IN_PROTOBUF = glue.add('tiers-proto', 'PROTOBUF', 'message T { optional string tier = 1; } message A {}');

/** The users a and b end as `gold`, c as `free`, and d is deleted. */
function writeTiers(isCompressed: boolean): void {
  const record = (user: string, id: string, body: string | null) => ({
    key: glueFrame(USER, Buffer.from(`\x02${user}`), isCompressed),
    value: body === null ? null : glueFrame(id, Buffer.from(body), isCompressed),
  });
  const records = [
    record('a', TIER_IN_AVRO, '\x08free'),
    record('b', TIER_IN_AVRO, '\x08gold'),
    record('d', TIER_IN_JSON, '{"tier":"free"}'),
    record('c', TIER_IN_JSON, '{"tier":"free"}'),
    record('a', TIER_IN_PROTOBUF, '\x01\x0a\x04gold'),
    record('d', TIER_IN_JSON, null),
  ];
  writeUnder(folder, `tiers-0/${fileNameOf(0)}`, kafkaBatch({ records }));
}

it.each([
  ['plain frames', false],
  ['frames with zlib', true],
])('--count-by and --latest read the payloads and keys of %s', async (_, isCompressed) => {
  writeTiers(isCompressed);
  const run = (words: string): Promise<Ended> =>
    winnow(['grep', ...words.split(' '), 'tiers-0', '--schema-registry', glue.url], '', folder);
  expect(await run('tier!="" --count-by tier')).toMatchObject({ code: 0, out: '3\tfree\n2\tgold\n' });
  expect(await run('true --latest --count-by record.key.user,tier')).toEqual({
    code: 0,
    out: '1\ta\tgold\n1\tb\tgold\n1\tc\tfree\n',
    error: '',
  });
});

it.each([
  ['a little-endian 3', `03000000${'07'.repeat(20)}`],
  ['the byte 03', `03${'61'.repeat(20)}`],
  ["Glue's frame with Avro", GLUE_RECORDED.records[0]!.hex],
  ["Glue's frame with zlib", glueFrame(USER, Buffer.of(0), true).toString('hex')],
])('without Glue, a fast search reports %s as a bad record', async (_, hex) => {
  writeUnder(folder, 'binary', kafkaBatch({ records: [{ value: '{}' }, { value: Buffer.from(hex, 'hex') }] }));
  expect(await winnow(['grep', '--fast', 'status == "LOST"', 'binary'], '', folder)).toMatchObject({ code: 2 });
});
