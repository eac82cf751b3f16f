/** What the check of a view knows beyond the values in its sample, against a mock cluster and a mock registry. */
import avro from 'avsc';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { ViewDefinition } from '../../../src/client/view.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { FilterCheck, Finding } from '../../../src/api/filter-request.js';
import { hasCode } from '../../../src/api/findings.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { fuzzSample } from '../../support/fuzz-mode.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import type { Appending } from '../../support/kafka/model-log.js';
import { MockRegistry } from '../../support/mock-registry.js';

type Lists = Partial<ViewDefinition>;

/** Every hidden value has this word. */
const MARKER = 'MARKER';
const EMAIL = `${MARKER}@example.com`;

let broker: LogBroker;
let registry: MockRegistry;
let removeCatalog: () => Promise<void>;
let url: string;
let [topic, topics, ids] = ['', 0, 0];

beforeAll(async () => {
  [broker, registry] = [await LogBroker.start(), await new MockRegistry().start()];
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const env = { WINNOW_SCHEMAS_REGISTRY_URL: registry.url, WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) };
  url = (await serviceWith({ ...broker.env, ...env }, { catalog })).address;
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  await registry.stop();
  broker.stop();
});
beforeEach(() => {
  topic = `base${(topics += 1)}`;
  broker.add(topic, { partitions: 1 });
});

function write(values: readonly object[], each: Appending['each'] = {}): void {
  const stored = values.map((one) => (one instanceof Buffer ? one : JSON.stringify(one)));
  broker.log(topic).append(stored, { each });
}

/** Registers the versions of a subject, oldest first, and returns their ids. */
function register(schemas: readonly (object | string)[], subject = `${topic}-value`): number[] {
  const versions = schemas.map((_, at) => at + 1);
  registry.bodies.set(`/subjects/${subject}/versions?deleted=true`, versions);
  return schemas.map((schema, at) => {
    const [text, kind] = typeof schema === 'string' ? [schema, 'PROTOBUF'] : [JSON.stringify(schema), 'AVRO'];
    registry.add((ids += 1), text, [], kind, { subject });
    registry.bodies.set(`/subjects/${subject}/versions/${at + 1}?deleted=true`, { id: ids });
    return ids;
  });
}

const record = (name: string, ...fields: object[]): object => ({ type: 'record', name, fields });
const text = (name: string, ...aliases: string[]): object => ({ name, aliases, type: ['null', 'string'] });
const proto = (fields: string): string => `syntax = "proto3"; message User { ${fields} }`;
const prefixed = (id: number, ...rest: Buffer[]): Buffer => Buffer.concat([Buffer.of(0, 0, 0, id >> 8, id), ...rest]);
const encoded = (id: number, schema: object, value: object): Buffer =>
  prefixed(id, avro.Type.forSchema(schema as avro.Schema).toBuffer(value));

async function replyTo({ filter = 'true', ...request }: Lists & Record<string, unknown>): Promise<FilterCheck> {
  const filter_text = typeof filter === 'string' ? filter : JSON.stringify(filter);
  const body = JSON.stringify({ view: 'view', topic, dialect: 'cel', filter_text, ...request });
  const headers = { 'content-type': 'application/json' };
  const reply = await fetch(`${url}/v1/filters/check`, { method: 'POST', headers, body });
  const answer = await reply.json();
  expect(reply.status, answer.detail).toBe(200);
  return answer;
}

async function check(lists: Lists, isPrivate = false): Promise<readonly Finding[]> {
  const { findings } = await replyTo({ ...lists, private: isPrivate });
  expect(JSON.stringify(findings)).not.toContain(MARKER);
  return findings;
}

/** Expects what `--strict` would refuse, and returns the hints of that. */
async function expectRefused(lists: Lists, ...reasons: string[]): Promise<string> {
  const refused = (await check(lists)).filter(({ level }) => level !== 'note');
  const hints = refused.map(({ hint }) => hint).join('\n');
  expect([...new Set(refused.map(({ reason }) => reason))], hints).toEqual(reasons);
  return hints;
}

const expectPassed = (lists: Lists): Promise<string> => expectRefused(lists);

/** Expects one kind of mistake, whose advice has these lists, and that they then pass. */
async function expectAdvice(lists: Lists, reason: string, advised: Lists): Promise<void> {
  const hints = await expectRefused(lists, reason);
  const given = [...hints.matchAll(/give (\w+) = (\[.*?\]) \(--/g)].map(([, list, paths]) => [
    list,
    JSON.parse(paths!),
  ]);
  expect(Object.fromEntries(given)).toEqual(advised);
  await expectPassed({ ...lists, ...advised });
}

describe('a change stream', () => {
  const ROW = { id: 1_000_001, name: 'Ann Smith', email: EMAIL };
  const VALUE = record('Value', { name: 'id', type: 'int' }, text('name'), text('email'));
  const AVRO = record(
    'Envelope',
    { name: 'before', type: ['null', VALUE] },
    { name: 'after', type: ['null', 'Value'] },
  );
  const struct = (field: string, fields: object[]): object => ({ type: 'struct', optional: true, field, fields });
  const columns = Object.keys(ROW).map((field) => ({ type: field === 'id' ? 'int32' : 'string', field }));
  const schema = struct('', [struct('before', columns), struct('after', columns)]);
  const insert = { before: null, after: ROW };

  it.each(
    fuzzSample<[string, string, () => void]>(
      [
        ['inserts', '', () => write([insert])],
        ['deletes', '', () => write([{ before: ROW, after: null }])],
        ['events that leave null out', '', () => write([{ after: ROW, op: 'c' }])],
        ['rows in a text', '', () => write([{ before: null, after: JSON.stringify(ROW) }])],
        ["Connect's envelope", 'payload.payload.', () => write([{ schema, payload: insert }])],
        [
          'an envelope without a row',
          'payload.payload.',
          () => write([{ schema, payload: { before: null, after: null } }]),
        ],
        ['Avro', '', () => write([encoded(register([AVRO])[0]!, AVRO, insert)])],
        ['Avro under another subject', '', () => write([encoded(register([AVRO], 'other')[0]!, AVRO, insert)])],
      ],
      4,
    ),
  )('has the same fields in both images, with only %s', async (_, prefix, fill) => {
    fill();
    const [before, after] = [`${prefix}before.email`, `${prefix}after.email`];
    await expectAdvice({ hide: [after] }, 'still_visible', { hide: [after, before] });
    await expectAdvice({ hash: [before] }, 'still_visible', { hash: [before, after] });
    await expectPassed({ keep: [`${prefix}before.id`, `${prefix}after.id`] });
    const same = [`${prefix}after.id`, `${prefix}before.id`];
    await expectAdvice({ keep: [same[0]!, `${prefix}before`] }, 'still_visible', { keep: same });
    const misspelt = { hide: [after, `${prefix}before.emial`] };
    expect(await expectRefused(misspelt, 'path_not_found', 'still_visible')).toContain(`mean \`${before}\`?`);
  });

  it.each([
    ['after.id,before.*', 'after.id,before.id'],
    ['after,before.id', 'before.id,after.id'],
    ['after.id,after.home.city,before.id,before.home', 'after.id,after.home.city,before.id,before.home.city'],
    ['after.id,updateDescription', 'after.id,updateDescription.updatedFields.id'],
  ])('may not keep one version of a row whole, as in %s, with or without rows', async (keep, advised) => {
    await expectRefused({ keep: keep.split(',') }, 'still_visible');
    write([{ before: null, after: null, updateDescription: null, op: 't' }]);
    await expectRefused({ keep: keep.split(',') }, 'still_visible');
    const row = { id: 1, home: { city: 'Bonn' } };
    write([{ before: row, after: row, updateDescription: { updatedFields: row }, op: 'u' }]);
    await expectAdvice({ keep: keep.split(',') }, 'still_visible', { keep: advised.split(',') });
  });

  it('may keep a column of one row by its name, or an emptied row, but not a hidden column by *', async () => {
    write([insert]);
    await expectPassed({ keep: ['after.id', 'before.id', 'before.name'] });
    await expectPassed({ keep: ['after.id', 'before'], hide: ['before.*'] });
    await expectPassed({ keep: ['after', 'before.id'], hide: ['before.*'] });
    write([{ before: null, after: { pin: 7 } }]);
    await expectRefused({ keep: ['after.*', 'before.*'], hide: ['after.pin'] }, 'still_visible');
  });

  it('says that a column is delivered once any match has it, and offers no keep that is refused', async () => {
    write([insert]);
    expect(await expectRefused({ hide: ['after.email'] }, 'still_visible')).toMatch(/^Once a match fills/);
    write([{ before: ROW, after: ROW }, insert]);
    const hint = await expectRefused({ hide: ['after.email'] }, 'still_visible');
    expect(hint).toMatch(/^Consumers still get `before.email`/);
    expect(hint).not.toContain('`keep`');
  });

  it('may lose all of before, though after and the key repeat it', async () => {
    write([insert, { before: { ...ROW, name: 'Ann Sm' }, after: ROW }, { before: ROW, after: null }], {
      key: '1000001',
    });
    await expectPassed({ hide: ['before'] });
    await expectPassed({ hide: ['before', 'after.email'] });
    await expectPassed({ keep: ['after.name'] });
    await expectRefused({ hide: ['after'] }, 'still_visible');
  });

  it("isn't seen in a lone after, or in cursors", async () => {
    write([{ after: ROW, page: { before: null, after: 'abc' } }]);
    await expectPassed({ hide: ['after.email'] });
  });
});

describe("Debezium's own fields", () => {
  const source = { connector: 'postgresql', name: 'shop', schema: 'public', table: 'users' };
  const after = { id: 1, name: 'Ann Smith', email: EMAIL, visibility: 'public' };

  it('are no copies of the columns with their names or texts', async () => {
    write([{ before: null, after, source, transaction: { id: '5:24' }, op: 'c' }]);
    for (const column of ['name', 'id', 'visibility']) await expectPassed({ hide: ['before', `after.${column}`] });
    await expectPassed({ hide: ['source'] });
    await expectPassed({ hide: ['source.name'] });
  });

  it('are not seen in a source of another kind', async () => {
    const images = [
      { name: 'before', type: record('Row', text('name')) },
      { name: 'after', type: 'Row' },
    ];
    register([record('Event', ...images, text('name'), { name: 'source', type: ['null', 'Event'] })]);
    const hints = await expectRefused({ hide: ['name', 'before', 'after'] }, 'still_visible');
    expect(hints).toContain('`source.name`');
  });

  it("can have the row's values in the statement", async () => {
    const query = `INSERT INTO users VALUES ('${EMAIL}')`;
    write([{ before: null, after, source: { ...source, query }, op: 'c' }]);
    expect(await expectRefused({ hide: ['*.email'] }, 'still_visible')).toContain('`source.query`');
  });

  it.each([
    ['inserts', null],
    ['updates of other fields', { updatedFields: JSON.stringify({ name: after.name }) }],
  ])("repeat a document's fields in an update of MongoDB, with only %s", async (_, updateDescription) => {
    write([{ before: null, after: JSON.stringify(after), updateDescription, source, op: 'u' }]);
    const hide = ['after.email', 'before.email'];
    await expectAdvice({ hide }, 'still_visible', { hide: [...hide, 'updateDescription.updatedFields.email'] });
    await expectPassed({ hide: [...hide, 'updateDescription'] });
    await expectPassed({ keep: ['after.name'] });
  });
});

describe('a field with the last name of a hidden one', () => {
  it('is found in a flattened name', async () => {
    write([{ 'before.email': null, 'after.email': EMAIL }]);
    await expectAdvice({ hide: ['after.email'] }, 'still_visible', {
      hide: ['after.email', 'payload["before.email"]'],
    });
  });

  it.each([
    ['host.name', { user: { name: MARKER }, host: { name: 'web' } }],
    ['payload["host.name"]', { 'user.name': MARKER, 'host.name': 'web' }],
  ])('may stay if keep lists it, as the hint says for %s', async (path, line) => {
    write([line]);
    const hide = ['user.name'];
    expect(await expectRefused({ hide }, 'still_visible')).toContain('beside `payload`, `headers` and `record.key`');
    await expectPassed({ hide, keep: [path, 'payload', 'headers', 'record.key'] });
  });

  it("may stay in a private view if it is added to the list of today's fields", async () => {
    write([{ id: 1, name: MARKER, host: { name: 'web' } }]);
    const mistakesOf = async (lists: Lists): Promise<Finding[]> =>
      (await check({ hide: ['name'], ...lists }, true))
        .filter(hasCode('keep_missing', 'kept_whole', 'still_visible'))
        .filter(({ level }) => level === 'mistake');
    const [list, twin] = await mistakesOf({});
    expect(twin!.hint).toContain('list it in `keep`, beside the other fields that they get.');
    expect(await mistakesOf({ keep: [...list!.keep!, 'host.name'] })).toEqual([]);
  });

  it.each([EMAIL, '10.1.2.3', '3f2b8c1e-9d4a-4c6b-8e7f-0a1b2c3d4e5f', '4915112345678'])(
    'is named without the key %s, also in a map that has other members',
    async (key) => {
      write([{ password: 'a', users: { [key]: { password: 'b' }, count: 1 } }]);
      await expectAdvice({ hide: ['password'] }, 'still_visible', { hide: ['password', 'users.*.password'] });
    },
  );
});

describe('a path below nothing', () => {
  it.each([[null], [[]], [{}]])('is open below %j, until a record has fields there', async (address) => {
    write([{ id: 1 }, { id: 2, address }, { id: 3 }]);
    expect(await check({ hide: ['address.zip'] })).toContainEqual(
      expect.objectContaining({ level: 'note', hint: expect.stringContaining('null or empty so far') }),
    );
    await expectPassed({ hash: ['address.geo.zip'] });
    await expectRefused({ hide: ['adress.zip'] }, 'path_not_found');
    write([{ address: { city: 'Bonn' } }, { address }]);
    await expectRefused({ hide: ['address.zip'] }, 'path_not_found');
  });

  it('is missing if the schema rules it out', async () => {
    const schema = record('User', { name: 'address', type: ['null', record('Address', text('city'))] });
    write([encoded(register([schema])[0]!, schema, { address: null })]);
    await expectRefused({ hide: ['address.zip'] }, 'path_not_found');
  });
});

describe('* and flattened names', () => {
  const users = { u1: { password: 'a' }, [EMAIL]: { password: 'b' } };

  it.each(
    fuzzSample<[string, () => void]>(
      [
        ['ids', () => write([{ users }])],
        ['names', () => write([{ users: { u1: users.u1, ann: users.u1, bob: users.u1 } }])],
        [
          'a schema',
          () =>
            register([record('All', { name: 'users', type: { type: 'map', values: record('U', text('password')) } })]),
        ],
      ],
      3,
    ),
  )('are advised for a map with %s', async (_, fill) => {
    fill();
    await expectPassed({ hide: ['users.*.password'] });
    for (const path of ['users.password', 'users.*.pasword']) {
      const missing = (await check({ hide: [path] })).filter(({ reason }) => reason === 'path_not_found');
      expect(missing).toMatchObject([{ level: 'mistake', hint: expect.stringContaining('mean `users.*.password`?') }]);
    }
    await expectPassed({ keep: ['users.u1.password'] });
    const hints = await expectRefused({ hide: ['users.u1.password'] }, 'still_visible');
    expect(hints).toContain('["users.u1.password","users.*.password"]');
  });

  it('are found as the rewriter finds them', async () => {
    write([{ 'user.email': EMAIL, items: [{ note: 1 }], log: { 'tags.0.ip': 1 } }]);
    await expectPassed({ hide: ['user.email', 'log.tags.ip'] });
    await expectPassed({ hash: ['user'] });
    expect(await expectRefused({ keep: ['user.email'] }, 'path_not_found')).toContain('`payload["user.email"]`?');
    expect(await expectRefused({ keep: ['items.*.note'] }, 'path_not_found')).toContain('`items.note`?');
  });
});

describe('a field with the name of a part', () => {
  const OUTBOX = { id: 1, email: EMAIL, payload: { id: 2 }, headers: { cookie: `${MARKER}1` }, record: { key: 3 } };

  it.each(
    fuzzSample<[string, () => void]>(
      [
        ['record', () => write([OUTBOX])],
        ['schema', () => register([record('Event', text('id'), text('email'), text('payload'), text('headers'))])],
      ],
      2,
    ),
  )('is told from that part in a %s', async (_, fill) => {
    fill();
    expect(await expectRefused({ keep: ['id', 'payload'] }, 'path_ambiguous')).toContain('write `payload.payload`');
    await expectRefused({ keep: ['payload'] }, 'path_ambiguous');
    await expectPassed({ keep: ['id', 'payload.payload'] });
    await expectPassed({ keep: ['payload', 'payload.payload'] });
    await expectRefused({ keep: ['id', 'headers'] }, 'path_ambiguous');
    await expectPassed({ keep: ['id', 'headers'], hide: ['payload.headers'] });
    await expectPassed({ keep: ['id'], hide: ['headers'] });
    await expectPassed({ hide: ['payload.headers'] });
    await expectPassed({ hide: ['headers', 'payload.headers'] });
  });

  it("may stay while Kafka's part is hidden", async () => {
    write([OUTBOX]);
    const keep = ['payload', 'headers', 'record.key', 'payload.payload', 'payload.headers', 'payload.record.key'];
    await expectAdvice({ hide: ['headers'] }, 'path_ambiguous', { keep });
    await expectAdvice({ hide: ['record.key'] }, 'path_ambiguous', { keep });
  });

  it('is told from a path into that part', async () => {
    write([OUTBOX]);
    const hide = ['headers.cookie'];
    expect(await expectRefused({ hide }, 'path_not_found', 'still_visible')).toContain('`payload.headers.cookie`?');
    write([OUTBOX], { headers: [['cookie', 'c']] });
    await expectRefused({ hide }, 'path_ambiguous', 'still_visible');
    await expectPassed({ hide: [...hide, 'payload.headers.cookie'] });
    expect(await expectRefused({ keep: ['payload.id'] }, 'path_ambiguous')).toContain('write `payload.payload.id`');
  });

  it('is suspected without a record if keep lists other fields too', async () => {
    await expectRefused({ keep: ['id', 'payload'] }, 'path_ambiguous');
    await expectPassed({ keep: ['payload', 'headers.trace'] });
  });

  it("is no trap in other records, or in Connect's envelope", async () => {
    write([{ id: 1 }, { schema: null, payload: { id: 1 } }]);
    await expectPassed({ keep: ['payload'], hide: ['headers'] });
  });
});

describe('a field with another name in another schema', () => {
  const inside = (name: string, aliases: string[], field: object): object =>
    record('Order', { name, aliases, type: { type: 'array', items: record('User', field) } });
  const nested = (outer: string, inner: string): string =>
    `syntax = "proto3"; message Order { User ${outer} = 1; } message User { string ${inner} = 1; }`;

  it.each(
    fuzzSample<[string, (object | string)[], string[]]>(
      [
        ['an alias', [record('U', text('email')), record('U', text('contact', 'email'))], ['contact', 'email']],
        [
          'a chain of aliases',
          [record('U', text('a')), record('U', text('b', 'a')), record('U', text('c', 'b'))],
          ['c', 'b'],
        ],
        [
          'nested aliases',
          [inside('users', [], text('email')), inside('buyers', ['users'], text('contact', 'email'))],
          ['buyers.contact', 'users.email'],
        ],
        ['a text with JSON', [record('U', text('info')), record('U', text('meta', 'info'))], ['meta.ip', 'info.ip']],
        ['its number', [proto('string email = 2;'), proto('string contact = 2;')], ['contact', 'email']],
        [
          'its number, from the old name',
          [proto('string email = 2;'), proto('string contact = 2;')],
          ['email', 'contact'],
        ],
        ['nested numbers', [nested('user', 'email'), nested('buyer', 'contact')], ['buyer.contact', 'user.email']],
      ],
      3,
    ),
  )('is found without a record, by %s', async (kind, versions, paths) => {
    register(versions);
    const all = kind === 'a chain of aliases' ? [...paths, 'a'] : paths;
    await expectAdvice({ hide: [paths[0]!] }, 'field_renamed', { hide: all });
    await expectAdvice({ hash: [paths[0]!] }, 'field_renamed', { hash: all });
    await expectPassed({ keep: paths });
  });

  it("is found in the sample's schemas, under any subject", async () => {
    const [old, next] = register([proto('string email = 1;'), proto('string contact = 1;')], 'other');
    write([old!, next!].map((id) => prefixed(id, Buffer.from(`\0\n\x06${MARKER}`))));
    await expectAdvice({ hide: ['contact'] }, 'field_renamed', { hide: ['contact', 'email'] });
  });

  it('is found in the key', async () => {
    register([record('K', text('email')), record('K', text('contact', 'email'))], `${topic}-key`);
    const hide = ['record.key.contact', 'record.key.email'];
    await expectAdvice({ hide: [hide[0]!] }, 'field_renamed', { hide });
  });

  it.each<[string, (object | string)[]]>([
    ['an alias that no version had', [record('U', text('id')), record('U', text('email', 'mail'))]],
    [
      'numbers that moved',
      [proto('string name = 1; string email = 2; string city = 3;'), proto('string email = 1; string city = 2;')],
    ],
    ['a number with another type', [proto('int32 age = 1;'), proto('string email = 1;')]],
    [
      'another message',
      [`${proto('string email = 1;')} message Other { string name = 1; }`, proto('string email = 1;')],
    ],
    ['a version that is broken', [{ type: 'nothing' }, record('U', text('email'))]],
  ])("isn't seen in %s", async (_, versions) => {
    register(versions);
    await expectPassed({ hide: ['email'] });
  });

  it('is no leak if keep leaves the old name out', async () => {
    register([record('U', text('id'), text('email')), record('U', text('id'), text('contact', 'email'))]);
    await expectPassed({ keep: ['id'], hash: ['contact'] });
  });

  it('may be hidden after it was removed', async () => {
    register([record('U', text('id'), text('card')), record('U', text('id'))]);
    await expectPassed({ hide: ['card'] });
    expect(JSON.stringify(await check({ hide: ['card'] }))).toContain('An earlier schema has it');
  });

  it('is sought in at most 100 versions, and a note says so', async () => {
    register([record('U', text('email'))]);
    registry.bodies.set(
      `/subjects/${topic}-value/versions?deleted=true`,
      Array.from({ length: 5000 }, (_, at) => at + 1),
    );
    expect((await check({ hide: ['email'] })).map(({ reason }) => reason)).toContain('many_versions');
    expect(registry.requests.filter(({ path }) => path.match(`/${topic}-value/versions/\\d`))).toHaveLength(100);
  });

  it("is unchecked if the registry doesn't give the versions", async () => {
    register([record('U', text('email'))]);
    const latest = JSON.stringify(registry.bodies.get(`/subjects/${topic}-value/versions/latest`));
    registry.mishaps.push(
      (reply) => reply.end(latest),
      (reply) => reply.writeHead(403).end(),
    );
    await expectRefused({ hide: ['email'] }, 'schema_not_checked');
  });
});

describe('the notes of a private view', () => {
  const ROW = { region: 'eu', tier: 'a', state: 'new' };
  const notesOf = async (lists: Lists, reason: string, isPrivate = true): Promise<string[]> =>
    (await check(lists, isPrivate)).flatMap((one) => (one.reason === reason ? `${one.level} ${one.hint}` : []));

  it.each(
    fuzzSample<[Lists, boolean]>(
      [
        [{ filter: 'after.region == "eu"' }, true],
        [{ filter: 'after.region == "eu" || before.region == "eu"' }, true],
        [{ filter: 'after.region == "eu" && before.state != after.state' }, true],
        [{ filter: 'after.region == "eu"', keep: ['after', 'before.state'] }, true],
        [{ dialect: 'net', filter: { path: 'after.region', value: 'eu' } }, true],
        [{ filter: 'after.region == "eu"', hide: ['before'] }, false],
        [{ filter: 'after.region == "eu"', keep: ['after'] }, false],
        [{ filter: 'after.region == "eu" && (before == null || before.region == "eu")' }, false],
        [{ filter: 'after.region == "eu" && op in ["c", "r"]' }, false],
        [{ filter: 'after != null' }, false],
        [{ filter: 'page.after.id == 1' }, false],
      ],
      5,
    ),
  )('say whether before can show a rejected row: %j', async (lists, isNoted) => {
    write([{ before: null, after: ROW, op: 'c', page: { after: { id: 1 } } }]);
    const notes = isNoted ? [expect.stringMatching(/^mistake .* list `before\.\*` in `hide`/)] : [];
    expect(await notesOf(lists, 'before_shows_rejected')).toEqual(notes);
  });

  it.each(
    fuzzSample<[Lists, boolean]>(
      [
        [{ filter: 'region != "us"' }, true],
        [{ filter: '!(region == "us")' }, true],
        [{ filter: '!(region in ["us", "ca"])' }, true],
        [{ filter: 'region != tier' }, true],
        [{ filter: 'has(region) && region != "us"' }, true],
        [{ dialect: 'net', filter: { $not: { path: 'region', value: 'us' } } }, true],
        [{ dialect: 'iii', document: 'input', filter: { 'input.region': { $ne: 'us' } } }, true],
        [{ filter: 'region != "us" && region != null' }, false],
        [{ filter: '!(region in ["us", null])' }, false],
        [{ filter: 'region != "us" && type(region) == string' }, false],
        [{ filter: '!region.startsWith("us")' }, false],
        [{ filter: 'region == "eu"' }, false],
        [
          { dialect: 'iii', document: 'input', filter: { 'input.region': { $exists: true, $nin: ['us', null] } } },
          false,
        ],
      ],
      4,
    ),
  )('say exactly when null passes a test: %j', async (lists, passes) => {
    write([{ ...ROW, region: null }]);
    const { records } = await replyTo({ ...lists, sample: { max_records: 1 } });
    expect(records).toHaveLength(Number(passes));
    expect(await notesOf(lists, 'null_passes')).toEqual(
      passes ? [expect.stringMatching(/^note .*`region`.* null/)] : [],
    );
  });

  it('leave null alone if the filter asks for it, the schema rules it out, or the view is not private', async () => {
    register([record('U', text('region'), { name: 'tier', type: 'string' })]);
    expect(await notesOf({ filter: 'region != "us"' }, 'null_passes')).toHaveLength(1);
    expect(await notesOf({ filter: 'region != "us"' }, 'null_passes', false)).toEqual([]);
    expect(await notesOf({ filter: 'region == null || region != "us"' }, 'null_passes')).toEqual([]);
    expect(await notesOf({ filter: 'tier != "a"' }, 'null_passes')).toEqual([]);
  });
});

describe('a slow check', () => {
  const nowMs = PROCESS_CLOCK.nowMs.bind(PROCESS_CLOCK);
  /** The workers keep their clock, so to them all that the main thread times began a minute ago. */
  const fallBehind = (): unknown => vi.spyOn(PROCESS_CLOCK, 'nowMs').mockImplementation(() => nowMs() - 60_000);

  beforeEach(() => write([{ email: EMAIL, note: `Write to ${EMAIL}.` }]));
  afterEach(() => {
    vi.restoreAllMocks();
    broker.beforeAnswer = () => undefined;
  });

  it('reads its sample, however long its first steps took', async () => {
    fallBehind();
    broker.beforeAnswer = () => void vi.restoreAllMocks();
    expect(await expectRefused({ hide: ['email'] }, 'still_visible')).toContain('`note`');
  });

  it('says first that it read nothing, and casts no doubt on the paths', async () => {
    fallBehind();
    const hint = expect.stringContaining('None was read in time');
    expect(await check({ keep: ['*'], hide: ['email'], filter: 'note != ""' }, true)).toMatchObject([
      { level: 'unchecked', reason: 'records_not_checked', hint },
      { reason: 'null_passes' },
    ]);
  });
});

describe('a name at any depth', () => {
  it('is found, and so are its misspelling and its namesake in a header', async () => {
    write([{ id: 1, users: [{ login: { email: EMAIL } }], 'a.b.token': MARKER }]);
    await expectPassed({ hide: ['**.email', '**.token'] });
    expect(await expectRefused({ hide: ['**.emial'] }, 'path_not_found')).toContain('Did you mean `**.email`?');
    write([{ id: 2 }], { headers: [['email', 'other']] });
    await expectAdvice({ hide: ['**.email'] }, 'still_visible', { hide: ['**.email', 'headers.email'] });
  });

  it('needs its former name at any depth too, in a recursive schema', async () => {
    const version = (field: object): object =>
      record('User', { name: 'boss', type: ['null', 'User'] }, { name: 'login', type: record('Login', field) });
    register([version(text('mail')), version(text('email', 'mail'))]);
    await expectAdvice({ hide: ['**.email'] }, 'field_renamed', { hide: ['**.email', '**.mail'] });
    expect((await check({ hide: ['**.mail'] })).map(({ reason }) => reason)).not.toContain('many_versions');
  });

  it('leaves keep as the way to say that a namesake may stay', async () => {
    register([record('User', text('name'), text('pin'), { name: 'shop', type: record('Shop', text('name')) })]);
    await expectPassed({ keep: ['payload', 'shop.name'], hide: ['name', '**.pin'] });
  });
});
