/** Every engine agrees with the oracle on topics that mix codecs, frames and schemas at random. */
import { expect, it } from 'vitest';
import type { FilterOptions } from '../../../../src/engine/filter/dialect/compiled-filter.js';
import { loweredIn } from '../../../support/filter/languages.js';
import {
  agreedIn,
  bytesOf,
  candidatesIn,
  guidOf,
  hexGuid,
  hexId,
  SHOP,
  type TopicRecord,
  type World,
} from '../../../support/filter/mixed-topic.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { glueFrame } from '../../../support/glue-frames.js';
import { Seeded } from '../../../support/random/seeded.js';

/** A schema, what follows its name, and a datum. */
const DATUMS: readonly (readonly [id: number, message: string, datum: string])[] = [
  [1, '', '0e 02 61'],
  [1, '', '00 06 `abc`'],
  [2, '', '0e 02 62'],
  [3, '00', '0807 120161'],
  [3, '0202', '1007'],
  [3, '08 0a06 `Refund`', '1007'],
  [3, '00', ''],
  [4, '', '`{"qty":7,"tag":"a"}`'],
  [4, '', '` {"qty":2,"tag":"\\u0061","l":[1]}`'],
  [4, '', '`{"qty":NaN,"tag":"b"}`'],
  [4, '', '`[7]`'],
  [5, '', '02 0e'],
  [6, '', '02 ff'],
  [7, '', '00'],
  [8, '', '`2`'],
  [99, '', '0e'],
];

const TEXTS = [
  'qty == 7',
  'qty > 5 && tag != "b"',
  'qty < 5 || tag == "b"',
  'tag == "a"',
  'tag.startsWith("a") && qty >= 0',
  'size == 7',
  'qty + 1 == 8 || l.exists(x, x == 1)',
  'size(payload) == 2',
  'payload == null',
  'record.schema == "shop.Order"',
  'record.schema_id >= 3',
  'has(record.schema_id) && tag == "a"',
  'record.key.qty == 7',
  'has(record.key.tag) && tag == "a"',
  'record.key.tag == tag',
  'search("7")',
  'search("abc") || qty == 2',
];

const OPTIONS: readonly Partial<FilterOptions>[] = [
  { codec: 'json' },
  { codec: 'text' },
  { codec: 'avro' },
  { codec: 'protobuf' },
  { codec: 'avro', schemaRefs: [1] },
  { codec: 'avro', schemaRefs: [2] },
  { codec: 'avro', schemaRefs: [1, 3, 6] },
  { codec: 'protobuf', schemaRefs: [3] },
  { schemaRefs: [1] },
  { schemaRefs: [8] },
  { schemaRefs: [2, 3, 5] },
  { readerSchema: 8 },
];

const WORLDS: readonly World[] = [
  { registry: SHOP },
  { registry: SHOP },
  { registry: SHOP, isGlue: true },
  { registry: SHOP, isGlue: true, folder: SHOP },
  { folder: SHOP },
  {},
];

/** Returns the bytes and the headers of a payload or a key. */
function framed(random: Seeded, part: 'value' | 'key', idBytes: number): [string, NonNullable<TopicRecord['headers']>] {
  const [own, message, datum] = random.pick(DATUMS);
  const id = random.chance(0.9) ? own : random.pick(DATUMS)[0];
  const name = (bytes: number) =>
    damaged(random, `${random.chance(0.7) ? `00${hexId(id, bytes)}` : `01${hexGuid(id)}`} ${message}`);
  const headers: [string, string | number][] = [];
  if (random.chance(0.2)) headers.push([`__${part}_schema_id`, name(4)]);
  if (random.chance(0.1)) headers.push([`apicurio.${part}.${random.pick(['globalId', 'contentId'])}`, hexId(id, 8)]);
  if (random.chance(0.1))
    headers.push([`apicurio.protobuf.type${part === 'key' ? '.key' : ''}`, random.pick(['`Refund`', '`und`'])]);
  if (part === 'value' && random.chance(0.1)) headers.push(['agdx.sid', id]);
  if (part === 'value' && random.chance(0.05)) headers.push(['agdx.ct', random.pick([0, 1, 5, 6])]);
  const hasPrefix = random.chance(headers.length === 0 ? 0.6 : 0.2);
  if (hasPrefix && random.chance(0.35)) {
    const index = own !== 3 ? '' : message === '00' ? '00' : '01';
    const frame = glueFrame(guidOf(id), bytesOf(damaged(random, index + datum)), random.chance(0.4));
    return [damaged(random, damaged(random, frame.toString('hex'))), headers];
  }
  return [`${hasPrefix ? name(idBytes) : ''} ${damaged(random, datum)}`, headers];
}

function damaged(random: Seeded, written: string): string {
  const bytes = bytesOf(written);
  if (random.chance(0.05)) bytes[random.below(bytes.length + 1)] = random.below(256);
  return bytes.subarray(0, random.chance(0.05) ? random.below(bytes.length + 1) : undefined).toString('hex');
}

function randomRecord(random: Seeded, idBytes: number): TopicRecord {
  const [payload, headers] = framed(random, 'value', idBytes);
  const [key, more] = framed(random, 'key', idBytes);
  return {
    payload: random.chance(0.03) ? null : payload,
    headers: [...headers, ...more],
    ...(random.chance(0.6) && { key }),
  };
}

it('judges random mixed topics like the oracle', FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(25));
  const seen = new Set<string>();
  for (let round = fuzzScale(400, 5000); round > 0; round--) {
    const idBytes = random.chance(0.2) ? 8 : 4;
    const world: World = { ...random.pick(WORLDS), idBytes };
    const choices = (world.folder ?? world.registry) ? OPTIONS : OPTIONS.slice(0, 2);
    const texts = random.chance(0.4) ? TEXTS.slice(0, 5) : random.chance(0.2) ? TEXTS.slice(3, 5) : TEXTS;
    const filters = Array.from({ length: 1 + random.below(10) }, () => {
      const options = random.chance(0.4) ? {} : random.pick(choices);
      return loweredIn('cel', random.pick(texts), { ...options, foreignPolicy: random.pick(['reject', 'pass']) });
    });
    if (choices === OPTIONS && random.chance(0.3)) {
      filters.push(
        loweredIn('iii', '{"input.qty":{"$eq":7}}', { document: 'input', ...random.pick([{}, OPTIONS[4]]) }),
      );
    }
    const records = Array.from({ length: 40 }, () => randomRecord(random, idBytes));
    for (const verdict of agreedIn(world, filters, records).verdicts.flat()) seen.add(verdict);
  }
  const reasons = ['malformed', 'missing_schema', 'unknown_schema', 'schema_mismatch', 'schema_not_allowed'];
  expect([...seen]).toEqual(expect.arrayContaining(['selected', 'rejected', ...reasons.map((one) => `fault ${one}`)]));
});

const TENANT_FIELDS = [
  'tag',
  'qty',
  'headers.org',
  'int(headers.org)',
  'record.key',
  'record.key.tag',
  'record.key.qty',
  'decoded(record.key)',
  'bigEndian(record.key)',
];
const TENANT_TEXTS = ['"a"', '"b"', '"abc"', '"7"', '""'];
const TENANT_INTEGERS = ['7', '2', '0', '-1', '9007199254740993', '18446744073709551615u'];
const TENANT_CONDITIONS = [
  ...TEXTS,
  'tag > 5',
  'tag.matches("a")',
  'headers.op.matches("a")',
  'headers.op == "a"',
  'headers.op in ["a", "7"]',
  'headers.op > 5',
  'record.key.matches("a")',
  'record.key.qty > 5 || headers.op == "a"',
];
const PLAIN_VALUES = [
  '`a`',
  '`abc`',
  '`7`',
  '`"a"`',
  '',
  'ff',
  hexId(7, 8),
  '0020000000000001',
  '`{"qty":7.0,"tag":null}`',
  '`{"qty":9007199254740993,"tag":7}`',
  '`{"qty":18446744073709551615}`',
  '`{"qty":"7","tag":"abc"}`',
  '`{"tag":"abc"}`',
];

/** Makes "abc" too long for a regex. */
const SHORT_REGEX = { ...cachedRegexEngine, subjectBytesMax: 2 };

/** Returns filters that differ only in the literals of one equality. */
function tenantTexts(random: Seeded): string[] {
  const field = random.pick(TENANT_FIELDS);
  const isInteger = /^(int|bigEndian)/.test(field) || (field !== 'record.key' && random.chance(0.5));
  const values = isInteger ? TENANT_INTEGERS : TENANT_TEXTS;
  const rest = Array.from({ length: random.below(3) }, () => `(${random.pick(TENANT_CONDITIONS)})`);
  const place = random.chance(0.8) ? 0 : rest.length;
  return values.map((value) => {
    const equality = random.pick([
      `${field} == ${value}`,
      `${value} == ${field}`,
      `${field} in [${value}, ${random.pick(values)}]`,
    ]);
    return rest.toSpliced(place, 0, equality).join(' && ');
  });
}

it('changes no verdict and no count by indexing random tenants', FUZZ_SUITE, () => {
  const random = new Seeded(fuzzSeed(26));
  let pairs = 0;
  let candidates = 0;
  for (let round = fuzzScale(400, 5000); round > 0; round--) {
    const world = random.pick(WORLDS);
    const choices = (world.folder ?? world.registry) ? OPTIONS : OPTIONS.slice(0, 2);
    const filters = Array.from({ length: 1 + random.below(3) }, () => {
      const options = random.chance(0.7) ? {} : random.pick(choices);
      const mismatchPolicy = random.chance(0.2) ? 'pass' : 'reject';
      return tenantTexts(random).map((text) => loweredIn('cel', text, { ...options, mismatchPolicy }));
    }).flat();
    const records = Array.from({ length: 30 }, (): TopicRecord => {
      const record = randomRecord(random, 4);
      const headers = ['org', 'op']
        .filter(() => random.chance(0.7))
        .map((name) => [name, random.pick(['`a`', '`abc`', '`7`', 'ff', 7])] as const);
      return {
        ...record,
        headers: [...record.headers!, ...headers],
        ...(random.chance(0.4) && { key: random.pick(PLAIN_VALUES) }),
        ...(random.chance(0.4) && { payload: random.pick(PLAIN_VALUES) }),
      };
    });
    agreedIn(world, filters, records);
    pairs += filters.length * records.length;
    candidates += candidatesIn(world, filters, records, random.pick([cachedRegexEngine, SHORT_REGEX])).flat().length;
  }
  expect(candidates / pairs).toBeLessThan(0.75);
});

it("calls a record that the reader schema can't read unknown_schema, whether its frame has zlib or not", () => {
  const records = [false, true].map((isPacked) => ({
    payload: glueFrame(guidOf(5), bytesOf('02 0e'), isPacked).toString('hex'),
  }));
  const filter = loweredIn('cel', 'qty == 7', { readerSchema: 8 });
  expect(agreedIn({ registry: SHOP, isGlue: true }, [filter], records).verdicts.flat()).toEqual([
    'fault unknown_schema',
    'fault unknown_schema',
  ]);
});
