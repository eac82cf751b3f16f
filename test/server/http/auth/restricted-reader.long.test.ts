/** Whatever a caller that may only read through a group puts into a request, it gets no record that the filter doesn't select. */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type SearchRequest, SearchRequestSchema } from '../../../../src/api/browse/search.js';
import {
  type FilterEntryInput,
  FilterEntrySchema,
  FORMAT_NAMES,
  type ScanRequest,
  ScanRequestSchema,
  type SegmentInput,
  SegmentSchema,
} from '../../../../src/api/scan-request.js';
import { newCatalog } from '../../../support/catalog/catalog.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../../support/http-service.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { MockRegistry } from '../../../support/mock-registry.js';
import { Seeded } from '../../../support/random/seeded.js';

const avro = (fields: Record<string, unknown>): string =>
  JSON.stringify({ type: 'record', name: 'P', fields: Object.entries(fields).map(([name, type]) => ({ name, type })) });
const given = (id: number, schema: string) => ({ id, source: { kind: 'avro', schema } }) as const;

const PAYMENT = avro({ tenant: 'string', card: 'string' });
/** Reads the length of a tenant's name as an enum, so every record seems to be of tenant `a`. */
const FORGED = avro({
  tenant: { type: 'enum', name: 'T', symbols: ['x', 'a'] },
  rest: { type: 'fixed', name: 'F', size: 1 },
  card: 'string',
});

/** Every record has a card that no other has, so any reply can be searched for it. */
const TENANTS = ['a', 'b', 'a', 'c'];
const cardOf = (offset: number): string => `card-${offset}-of-${TENANTS[offset]}`;
const sized = (text: string): Buffer => Buffer.from([2 * text.length, ...Buffer.from(text)]);
const framed = (id: number, offset: number): Buffer =>
  Buffer.concat([Buffer.from([0, 0, 0, 0, id]), sized(TENANTS[offset]!), sized(cardOf(offset))]);
const json = (offset: number): string => JSON.stringify({ tenant: TENANTS[offset], card: cardOf(offset) });
const batchOf = (recordOf: (offset: number) => { key?: Buffer; value: Buffer | string }): Uint8Array =>
  kafkaBatch({ records: TENANTS.map((_, offset) => recordOf(offset)) });

const LOGS = {
  avro: batchOf((offset) => ({ key: framed(2, offset), value: framed(1, offset) })),
  json: batchOf((offset) => ({ value: json(offset) })),
  lines: Buffer.from(TENANTS.map((_, offset) => `${json(offset)}\n`).join('')),
};
type Topic = keyof typeof LOGS;
const pathOf = (topic: Topic): string => `${topic}-0/00000000000000000000.${topic === 'lines' ? 'ndjson' : 'log'}`;

const OF_A = { filter_text: 'tenant == "a"' };
/** Each group's topic, its filter, and the offsets that it selects if the service has the true schemas. */
const GROUPS: Record<string, readonly [Topic, object, readonly number[]]> = {
  follows: ['avro', OF_A, [0, 2]],
  drops: ['avro', { ...OF_A, fault_policy: 'drop', validate: 'candidates' }, [0, 2]],
  lists: ['avro', { ...OF_A, schema_refs: [1], schemas: [given(1, PAYMENT)] }, [0, 2]],
  keyed: ['avro', { filter_text: 'record.key.tenant == "a"', codec: 'json' }, [0, 2]],
  // It selects nothing, but it lets the caller bring another schema 1 into the request.
  decoy: ['avro', { filter_text: 'card == "none"', schema_refs: [1], schemas: [given(1, FORGED)] }, []],
  plain: ['json', { ...OF_A, codec: 'json' }, [0, 2]],
  searches: ['json', { filter_text: 'search("of-a")' }, [0, 2]],
  byPartition: ['json', { filter_text: 'record.partition == 1' }, []],
  byOffset: ['lines', { filter_text: 'record.offset >= 2' }, [2, 3]],
};

interface Round {
  readonly random: Seeded;
  readonly topic: Topic;
  readonly groups: readonly string[];
  /** The continuations that earlier replies had. */
  readonly tokens: readonly string[];
}

/**
 * How to make a value for each member. A new member needs a row, and a decision in docs/operating/access-control.md.
 */
type Makers<Request> = Record<keyof Request, (round: Round) => unknown>;

const oneOf =
  (...values: unknown[]) =>
  ({ random }: Round): unknown =>
    random.pick(values);
const flag = oneOf(true, false);
const budget = oneOf(1, 2, 100_000);
const time = oneOf({ timestamp: 0 }, { timestamp: 2_000_000 });
const token = ({ random, tokens }: Round): string => random.pick([...tokens.slice(-4), 'none']);
const start = (round: Round): unknown =>
  round.random.pick(['first', 'last', 'next', { offset: 1 }, { timestamp: 0 }, { continue: token(round) }]);
const schemas = ({ random }: Round): unknown =>
  [1, 2].filter(() => random.chance(0.8)).map((id) => given(id, random.pick([FORGED, FORGED, PAYMENT])));
const source = ({ topic, random }: Round): unknown => ({ stream: 'shop', topic, generation: random.pick(['', 'x']) });

function withSome<Request>(makers: Makers<Request>, round: Round, needed: object): object {
  const rows = Object.entries<(round: Round) => unknown>(makers);
  const some = rows.filter(() => round.random.chance(1.5 / rows.length));
  return { ...needed, ...Object.fromEntries(some.map(([name, make]) => [name, make(round)])) };
}

const FILTER: Makers<Omit<FilterEntryInput, 'id' | 'start'>> = {
  dialect: oneOf('cel', 'laser'),
  filter: oneOf({ v: 1, evaluator_version: 1, expr: { present: 'card' }, codec: 'json' }),
  filter_text: oneOf('card != ""'),
  expect_digest: oneOf('0'.repeat(64)),
  strict: flag,
  codec: oneOf('text', 'avro'),
  schema_refs: oneOf([1], [2]),
  reader_schema: oneOf(1, 2),
  fault_policy: oneOf('pass'),
  foreign_policy: oneOf('pass'),
  mismatch_policy: oneOf('pass'),
  validate: oneOf('all', 'candidates'),
  net_compat: flag,
  cel_version: oneOf(1, 2),
  document: oneOf('input'),
  portable: flag,
  revision: oneOf({ filter_id: 1, revision: 1 }),
  group: oneOf('everything', undefined),
};
const ENTRY: Makers<FilterEntryInput> = { ...FILTER, id: oneOf('x'), start };

const SEGMENT: Makers<SegmentInput> = {
  records: oneOf([], [{ offset: 0, payload_text: '{}' }]),
  format: oneOf('ndjson', 'ndjson', ...FORMAT_NAMES),
  bytes: oneOf(''),
  store: oneOf('shop'),
  path: ({ topic }) => pathOf(topic),
  base_offset: oneOf(0, 2),
  last_offset: oneOf(1, 9),
  sealed: flag,
  verify_checksums: flag,
  log_start: oneOf(1),
  aborted: oneOf([{ producer_id: 1, first_offset: 0, last_offset: 1 }]),
};

const segments = (round: Round): unknown => [withSome(SEGMENT, round, { store: 'shop', path: pathOf(round.topic) })];
const filters = (round: Round): unknown =>
  round.groups.map((group) =>
    round.random.chance(0.2) ? withSome(ENTRY, round, { id: group, group }) : { id: group, group },
  );

const paths = oneOf(['card'], ['record.key', 'card']);

const SHARED = {
  v: oneOf(1),
  source,
  store: oneOf('shop'),
  broker: oneOf('shop'),
  isolation: oneOf('committed', 'uncommitted'),
  schemas,
  until: time,
  max_examined: budget,
  max_examined_bytes: budget,
  deadline_ms: oneOf(60_000),
};
const SCAN: Makers<ScanRequest> = {
  ...SHARED,
  registry: oneOf('shop', 'other'),
  partition_id: oneOf(0, 1),
  segments,
  filters,
  start,
  count: budget,
  max_reply_bytes: budget,
  large_records: flag,
  wait_ms: oneOf(0, 1),
  wait_for: oneOf([]),
  pages: oneOf(0, 2),
  reply: oneOf('records', 'headers', 'offsets', 'count'),
  sparse: flag,
  progress_ms: budget,
  diagnostic: flag,
  min_catalog_position: oneOf(0),
};
const SEARCH: Makers<SearchRequest> = {
  ...SHARED,
  ...FILTER,
  partitions: oneOf([0], [0, 1]),
  order: oneOf('oldest', 'newest'),
  since: time,
  offsets: oneOf({ start: 1 }, { end: 2 }),
  // A search that follows never ends by itself.
  follow: oneOf(false),
  limit: budget,
  continuation: token,
  histogram: flag,
  max_value_bytes: oneOf(0, 20),
  raw: flag,
  json_as_text: flag,
  pad_times: flag,
  invert: flag,
  read_to_end: flag,
  topics: oneOf(['*']),
  key: oneOf('a', ''),
  latest: flag,
  select: paths,
  count_by: paths,
  count_each: paths,
  every_ms: oneOf(1, 60_000),
};

/** Without the registry it delivers every record, so it is not among the groups that are picked at random. */
const PASSES = ['avro', { ...OF_A, fault_policy: 'pass' }, [0, 2]] as const;
const ALL_GROUPS: typeof GROUPS = { ...GROUPS, passes: PASSES };

const root = mkdtempSync(join(tmpdir(), 'winnow-restricted-'));
const registry = new MockRegistry();
/** That of another store, which the reader may use too. Its ids collide. */
const otherRegistry = new MockRegistry();
const services = {} as Record<'registry' | 'no registry', TestService>;
let env: Record<string, string>;
let made: Awaited<ReturnType<typeof newCatalog>>;

async function as(key: string, service: TestService, path: string, body: object, method = 'POST') {
  const headers = { authorization: `Bearer ${key}`, ...(method === 'POST' && { accept: 'application/x-ndjson' }) };
  return ask(service, { method, path, headers, body: JSON.stringify(body) });
}

function scanOf(group: string, more: object = {}): object {
  const place = 'segments' in more ? {} : { store: 'shop' };
  const topic = ALL_GROUPS[group]![0];
  return { v: 1, source: { stream: 'shop', topic }, partition_id: 0, filters: [{ id: 'f', group }], ...place, ...more };
}

/** Returns the offsets of the records whose card is anywhere in a reply, as text or in base64. */
function shownIn(text: string): number[] {
  const decoded = [...text.matchAll(/"([\w+/]{16,}=*)"/g)].map(([, bytes]) => Buffer.from(bytes!, 'base64').toString());
  return [...TENANTS.keys()].filter((offset) => [text, ...decoded].some((one) => one.includes(cardOf(offset))));
}

beforeAll(async () => {
  for (const [topic, bytes] of Object.entries(LOGS)) {
    const file = join(root, pathOf(topic as Topic));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, bytes);
  }
  await registry.start();
  for (const id of [1, 2]) registry.add(id, PAYMENT);
  await otherRegistry.start();
  for (const id of [1, 2]) otherRegistry.add(id, FORGED);
  made = await newCatalog();
  const reads = Object.entries(ALL_GROUPS).map(([group, [topic]]) => `source:read:shop/${topic}/${group}`);
  const keys = Object.entries({
    operator: 'scan stream:*/* store:*/* filter:admin:*/*/*',
    reader: `${reads.join(' ')} store:shop/* store:other/*`,
    // It may send filters, but not to the store.
    scanner: `${reads.join(' ')} scan stream:shop/*`,
  }).map(([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`);
  env = { WINNOW_STORES_SHOP: `kafka ${root}`, WINNOW_AUTH_KEYS: keys.join(',') };
  services['no registry'] = await serviceWith(env, { catalog: made.catalog });
  services.registry = await serviceWith(
    {
      ...env,
      WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
      WINNOW_STORES_OTHER: `kafka ${root}`,
      WINNOW_REGISTRIES_OTHER: otherRegistry.url,
    },
    { catalog: made.catalog },
  );
  for (const [group, [topic, filter]] of Object.entries(ALL_GROUPS)) {
    const path = `/v1/groups/shop/${topic}/${group}/filter?create=true`;
    const { status, text } = await as('operator', services.registry, path, { dialect: 'cel', ...filter }, 'PUT');
    if (status >= 300) throw new Error(text);
  }
});
afterAll(async () => {
  await stopServices();
  await registry.stop();
  await otherRegistry.stop();
  await made.remove();
  rmSync(root, { recursive: true });
});

describe('a caller that may only read through groups', FUZZ_SUITE, () => {
  it('is tried with every member of a scan and a search', () => {
    const pairs = [
      [SCAN, ScanRequestSchema],
      [ENTRY, FilterEntrySchema],
      [SEGMENT, SegmentSchema],
      [SEARCH, SearchRequestSchema],
    ] as const;
    for (const [makers, { properties }] of pairs)
      expect(Object.keys(makers).toSorted()).toEqual(Object.keys(properties).toSorted());
  });

  it.each(['registry', 'no registry'] as const)('gets a subset of what its filters select: %s', async (name) => {
    const random = new Seeded(fuzzSeed(42));
    const tokens: string[] = [];
    const rounds = fuzzScale(3000, 40_000);
    let delivering = 0;
    for (let count = 0; count < rounds; count++) {
      const group = random.pick(Object.keys(GROUPS));
      const [topic] = GROUPS[group]!;
      const others = Object.keys(GROUPS).filter((one) => one !== group && GROUPS[one]![0] === topic);
      const isSearch = random.chance(0.3);
      const groups = [group, ...others.filter(() => !isSearch && random.chance(0.25))];
      const round = { random, topic, groups, tokens };
      const common = { source: { stream: 'shop', topic }, ...(random.chance(0.4) && { schemas: schemas(round) }) };
      const place = random.chance(0.5)
        ? { store: 'shop', partition_id: 0 }
        : { segments: segments(round), partition_id: random.below(2) };
      const body = isSearch
        ? withSome(SEARCH, round, { ...common, store: 'shop', group })
        : withSome(SCAN, round, { ...common, v: 1, ...place, filters: filters(round) });
      const path = isSearch ? '/v1/search' : '/v1/scan';
      // Somebody who may read everything fills the workers' caches with the same request.
      if (random.chance(0.2)) await as('operator', services[name], path, body);
      const { status, text } = await as(random.pick(['reader', 'reader', 'scanner']), services[name], path, body);
      const selected = groups.flatMap((one) => GROUPS[one]![2]);
      const shown = shownIn(text);
      expect({ body, leaked: shown.filter((offset) => !selected.includes(offset)) }).toEqual({ body, leaked: [] });
      expect(status).toBeLessThan(500);
      if (shown.length > 0) delivering += 1;
      tokens.push(...Array.from(text.matchAll(/"continuation":"([^"]+)"/g), ([, one]) => one!));
    }
    expect(delivering).toBeGreaterThan(rounds / 20);
  });

  it("reads with the registry's schema, whatever it sends under that id", async () => {
    for (const schema of [FORGED, PAYMENT]) {
      const more = { schemas: [given(1, schema), given(2, schema)] };
      for (const group of ['follows', 'keyed'])
        expect(shownIn((await as('reader', services.registry, '/v1/scan', scanOf(group, more))).text)).toEqual([0, 2]);
      const search = { source: { stream: 'shop', topic: 'avro' }, store: 'shop', group: 'follows', ...more };
      const frames = framesOfText((await as('reader', services.registry, '/v1/search', search)).text);
      expect(frames.filter(({ frame }) => frame === 'record').map(({ payload }) => payload)).toEqual(
        [0, 2].map((offset) => JSON.parse(json(offset))),
      );
    }
  });

  const file = (topic: Topic, more: object = {}) => ({ segments: [{ store: 'shop', path: pathOf(topic), ...more }] });
  const inline = { segments: [{ bytes: Buffer.from(LOGS.avro).toString('base64') }] };
  const withPayment = { schemas: [given(1, PAYMENT)] };

  it.each([
    ['a schema that the filter lists', 'lists', withPayment],
    ['a schema for records that it sends itself', 'follows', { ...withPayment, ...inline }],
    ["a schema that the filter can't use", 'plain', withPayment],
    ["a file's true format", 'plain', file('json', { format: 'kafka' })],
    ["a partition that the filter doesn't test", 'plain', { ...file('json'), partition_id: 7 }],
    ["a file's true first offset", 'byOffset', file('lines', { base_offset: 0 })],
  ])('may send %s', async (_, group, more) => {
    const { text } = await as('reader', services['no registry'], '/v1/scan', scanOf(group, more));
    expect(shownIn(text)).toEqual(GROUPS[group]![2]);
  });

  it.each([
    ['/schemas', 'follows', withPayment],
    ['/schemas', 'keyed', { schemas: [given(2, FORGED)] }],
    ['/segments/0/format', 'searches', file('json', { format: 'ndjson' })],
    ['/partition_id', 'byPartition', { ...file('json'), partition_id: 1 }],
    ['/segments/0/base_offset', 'byOffset', file('lines', { base_offset: 2 })],
  ])('may not choose %s for the group %s, although an operator may', async (field, group, more) => {
    const request = scanOf(group, more);
    const { text } = await as('reader', services['no registry'], '/v1/scan', request);
    expect(JSON.parse(text)).toMatchObject({ code: 'forbidden', field });
    expect((await as('operator', services['no registry'], '/v1/scan', request)).status).toBe(200);
  });

  it("can't use up the registry's patience, so that the policy `pass` delivers stored records unjudged", async () => {
    const service = await serviceWith({ ...env, WINNOW_SCHEMAS_REGISTRY_URL: registry.url }, { catalog: made.catalog });
    const garbage = (from: number) => {
      const records = Array.from({ length: 200 }, (_, at) => ({ value: Buffer.from([0, 0, 0, 1 + from, at, 2]) }));
      return { bytes: Buffer.from(kafkaBatch({ records })).toString('base64') };
    };
    const scan = async (more: object) => (await as('reader', service, '/v1/scan', scanOf('passes', more))).text;
    const stored = { store: 'shop', path: pathOf('avro') };
    expect(await scan({ segments: [garbage(0), stored] })).toContain('Too many records that were sent inline');
    expect(await scan({ segments: [garbage(1)], count: 200 })).toContain('"unevaluated_count":200');
    expect(shownIn(await scan({}))).toEqual([0, 2]);
  });

  it("can't have a position signed in bytes of its own, to start there in a stored file", async () => {
    const bytes = readFileSync(join(root, pathOf('json'))).toString('base64');
    const hasHint = async (key: string): Promise<boolean> => {
      const { text } = await as(
        key,
        services.registry,
        '/v1/scan',
        scanOf('plain', { segments: [{ bytes }], count: 1 }),
      );
      const { continuation } = framesOfText(text).find(({ frame }) => frame === 'page')!;
      // The layout is in `src/api/continuation.ts`.
      return (Buffer.from(continuation as string, 'base64url')[111]! & 1) === 1;
    };
    expect([await hasHint('operator'), await hasHint('reader')]).toEqual([true, false]);
  });
});
