/** The checks and previews of views that hide fields, against a mock cluster and a mock registry. */
import { createHash } from 'node:crypto';
import avro from 'avsc';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ViewDefinition } from '../../../src/client/view.js';
import { Winnow } from '../../../src/client/winnow.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import type { CheckSample, FilterCheck } from '../../../src/api/filter-request.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import type { Ended } from '../../support/command.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import type { Appending } from '../../support/kafka/model-log.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { runHere } from '../run-here.js';

const ALL = ACTIONS.map((action) => `${action}:*/*/*`).join(' ');
const GRANTS = { ops: `${ALL} scan stream:*/* broker:*/*`, blind: ALL };

/** Every hidden value has this word. */
const MARKER = 'MARKER';
const EMAIL = `${MARKER}@example.com`;
const ORDER = { id: 1, region: 'eu', user: { name: 'Ann', email: EMAIL } };
const HASH = /[\da-f]{8}-[\da-f]{4}-8[\da-f-]{21}/;

let broker: LogBroker;
let registry: MockRegistry;
let removeCatalog: () => Promise<void>;
let service: TestService;
let [view, topic, tests] = ['', '', 0];

beforeAll(async () => {
  [broker, registry] = [await LogBroker.start(), await new MockRegistry().start()];
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const env = {
    WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
    WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
    WINNOW_AUTH_KEYS: Object.entries(GRANTS)
      .map(([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`)
      .join(','),
  };
  service = await serviceWith({ ...broker.env, ...env }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  await registry.stop();
  broker.stop();
  removeFolders();
});
beforeEach(() => {
  tests += 1;
  [view, topic] = [`view${tests}`, `base${tests}`];
  broker.add(topic, { partitions: 2 });
});

function write(values: readonly (object | string)[], each: Appending['each'] = {}, partition = 0): void {
  const stored = values.map((one) => (typeof one === 'string' || one instanceof Buffer ? one : JSON.stringify(one)));
  broker.log(topic, partition).append(stored, { each });
}

function register(schema: object | string, kind?: string): void {
  registry.add(tests, typeof schema === 'string' ? schema : JSON.stringify(schema), [], kind, {
    subject: `${topic}-value`,
  });
}

const prefixed = (bytes: Buffer): Buffer => Buffer.concat([Buffer.of(0, 0, 0, 0, tests), bytes]);
const clientOf = (token = 'ops'): Winnow => new Winnow({ address: service.address, token });

function check(filter: Partial<ViewDefinition>, sample?: CheckSample, token?: string): Promise<FilterCheck> {
  return clientOf(token).filters.check({ view, topic }, { dialect: 'cel', filter: 'true', ...filter }, sample);
}

/** Expects these findings, besides the two that most cases here have, and no hidden value in the reply. */
async function expectFindings(filter: Partial<ViewDefinition>, ...expected: RegExp[]): Promise<void> {
  const reply = await check(filter);
  expect(JSON.stringify(reply)).not.toContain(MARKER);
  const findings = reply.findings.filter(({ reason }) => reason !== 'not_private' && reason !== 'no_records');
  expect(findings.map(({ level, reason, hint }) => `${level} ${reason} ${hint}`)).toEqual(
    expected.map((pattern) => expect.stringMatching(pattern)),
  );
}

/** The words of `line` are split at spaces. */
function run(line: string): Promise<Ended> {
  return runHere([...line.split(' '), '--address', service.address, '--token', 'ops']);
}

describe('path_not_found', () => {
  it.each([
    ['usr.emial', 'user.email'],
    ['email', 'user.email'],
    ['User.name', 'user.name'],
    ['log.host', 'payload["log.host"]'],
    ['headers.trcae', 'headers.trace'],
    ['record.key.shpo', 'record.key.shop'],
    ['key', 'record.key'],
  ])('suggests for %s a path that is found', async (given, meant) => {
    write([{ ...ORDER, 'log.host': 'a' }], { key: '{"shop":1}', headers: [['trace', 't']] });
    const missing = async (path: string): Promise<object[]> =>
      (await check({ keep: [path] })).findings.filter(({ reason }) => reason === 'path_not_found');
    expect(await missing(given)).toMatchObject([
      { level: 'mistake', hint: expect.stringContaining(`mean \`${meant}\`?`) },
    ]);
    expect(await missing(meant)).toEqual([]);
  });

  it('finds a path in any letter case, element, JSON text, partition or rejected record', async () => {
    write([{ ...ORDER, items: [{}, {}, {}, {}, {}, [{ note: null }]], meta: '{"ip":1}' }]);
    write([{ region: 'us', card: 1 }], {}, 1);
    await expectFindings({ filter: 'region == "eu"', hide: ['USER.Email', 'items.note', 'meta.ip', 'card'] });
  });

  it('is a note if there is nothing to look in', async () => {
    await expectFindings({ hide: ['email'] }, /^note path_not_found There is no readable record or schema/);
  });

  it('has few findings for the longest list and a wide record', async () => {
    write([Object.fromEntries(Array.from({ length: 20_000 }, (_, at) => [`other${at}`, 1]))]);
    const { findings } = await check({ hide: Array.from({ length: 1024 }, (_, at) => `field${at}`) });
    expect(findings.filter(({ reason }) => reason === 'path_not_found')).toHaveLength(17);
  });
});

describe('still_visible', () => {
  it('names a delivered field with the last name of a hidden or hashed one', async () => {
    write([{ before: { Email: `old ${MARKER}` }, after: { email: EMAIL } }]);
    const twin = /^mistake still_visible .*`before.Email`, with the same name as `after.email`/;
    await expectFindings({ hide: ['after.email'] }, twin);
    await expectFindings({ hash: ['after.email'] }, twin);
    await expectFindings({ hash: ['after.email'], hide: ['before.Email'] });
    await expectFindings({ hash: ['after.email'], keep: ['before.Email'] }, /^note still_visible/);
  });

  it("finds a hidden text in the key, a header, a longer text and a map's key", async () => {
    const record = { ...ORDER, note: `Write to ${EMAIL}.`, seen: { [EMAIL]: true } };
    write([record], { key: EMAIL, headers: [['from', EMAIL]] });
    await expectFindings(
      { hide: ['user'] },
      /^mistake still_visible .*`user`, in `record.key`, `headers.from`, `note`, `seen`\./,
    );
    await expectFindings({ hide: ['user', 'record.key', 'headers.from', 'note', 'seen'] });
    await expectFindings({ keep: ['id', 'record.key'] }, /^mistake still_visible .* in `record.key`\./);
  });

  it('finds a hidden number in the key, and a hashed key in the payload', async () => {
    write([{ card: 4_111_111_111_111_111 }], { key: '4111111111111111' });
    await expectFindings({ hide: ['card'] }, /^mistake still_visible .*`card`, in `record.key`/);
    await expectFindings({ hash: ['record.key'] }, /^mistake still_visible .*`record.key`, in `card`/);
  });

  it('judges by the matches, and by the other records only if there is none', async () => {
    write([{ ...ORDER, region: 'us', email: 'other' }, ORDER]);
    await expectFindings({ filter: 'region == "eu"', hide: ['user.email'] });
    await expectFindings({ filter: 'region == "uk"', hide: ['user.email'] }, /^mistake still_visible/);
  });

  it("doesn't take the schema in Connect's envelope for fields", async () => {
    const fields = ['id', 'name'].map((field) => ({ field, type: 'string', optional: false }));
    write([{ schema: { type: 'struct', optional: false, name: 'user', fields }, payload: { id: 'a', name: MARKER } }]);
    await expectFindings({ hide: ['payload.payload.name'] });
    await expectFindings({ keep: ['payload.payload.id'] });
  });

  it('says when a record has more fields than it compares', async () => {
    write([{ ...ORDER, items: Array.from({ length: 11_000 }, () => ({ n: 1 })) }]);
    await expectFindings({ hide: ['user'] }, /^note many_fields/);
  });

  it('says when fields are below a path that is too long to follow', async () => {
    const name = 'n'.repeat(4097);
    write([{ ...ORDER, [name]: 1 }]);
    await expectFindings({ hide: ['user'] });
    write([{ ...ORDER, [name]: { user: 1 } }]);
    await expectFindings({ hide: ['user'] }, /^note many_fields.*4,096 characters/);
  });
});

it('adds up what many slices and partitions find', async () => {
  const orders = Array.from({ length: 99 }, (_, id) => ({ ...ORDER, id }));
  write([{ user: { email: 1 } }, ...orders]);
  write([...orders, { ...ORDER, note: EMAIL, card: 1 }], {}, 1);
  await expectFindings({ hash: ['user.email'], hide: ['card'] }, /^mistake still_visible .*`note`/, /1 of 200 recent/);
});

it('notes that keep hides the keys, if there are any', async () => {
  write([ORDER]);
  await expectFindings({ keep: ['id'] });
  write([ORDER], { key: 'k1' });
  await expectFindings({ keep: ['id'] }, /^note key_hidden/);
  await expectFindings({ keep: ['id'], hash: ['record.key'] });
});

it("counts the matches that can't be rewritten, as a mistake if they stop the view or are most", async () => {
  write([ORDER, ORDER, { ...ORDER, user: { email: { text: EMAIL } } }]);
  const hash = ['user.email'];
  await expectFindings(
    { hash },
    /^mistake not_rewritable .* 1 of 3 recent matches .*`user.email`.* stops its partition/,
  );
  await expectFindings({ hash, fault_policy: 'drop' }, /^note not_rewritable .* is left out/);
  await expectFindings({ hash: ['id'], fault_policy: 'drop' }, /^mistake not_rewritable .* 3 of 3/);
  write([`{"user":"${EMAIL}`]);
  await expectFindings({ hide: ['user'] }, /^mistake not_rewritable .* 1 of 4 recent matches \(malformed/);
});

it.each(['int(user.email) > 1', `user.email == "${EMAIL.toLowerCase()}"`, 'user.seen.x == 1'])(
  'quotes no value in the hint about %s, as it would without lists',
  async (filter) => {
    write([{ user: { email: EMAIL, seen: { [EMAIL]: 1 } } }]);
    expect(JSON.stringify(await check({ filter }))).toContain(MARKER);
    await expectFindings({ filter, hide: ['user'] }, /^mistake no_record_fits/);
  },
);

const AVRO = {
  type: 'record',
  name: 'User',
  fields: [
    { name: 'age', type: 'int' },
    { name: 'email', type: ['null', 'string'], aliases: ['mail'] },
    { name: 'tags', type: { type: 'map', values: 'string' } },
    { name: 'boss', type: ['null', 'User'] },
  ],
};

describe('the latest schema', () => {
  const PROTO = `syntax = "proto3"; message Other { int32 n = 1; }
    message User { int32 age = 1; optional string email = 2; map<string, string> tags = 3; User boss = 4; }`;
  const properties = {
    age: { type: 'integer' },
    email: { type: ['null', 'string'] },
    tags: { type: 'object' },
    boss: { $ref: '#' },
  };

  it.each([
    ['AVRO', AVRO],
    ['PROTOBUF', PROTO],
    ['JSON', { type: 'object', properties, required: ['age', 'email'] }],
  ])('is enough for an empty topic: %s', async (kind, schema) => {
    register(schema, kind);
    await expectFindings({ hide: ['emial'] }, /^mistake path_not_found .*latest schema.*mean `email`/);
    await expectFindings({ hide: ['tags.phone'] }, /^note path_not_found/);
    await expectFindings({ hide: ['email'] }, /^mistake still_visible .* get `boss.email`/);
    await expectFindings({ keep: ['tags'] }, /^note not_null .*: `age`\. An enum gets its default or first/);
    await expectFindings({ hash: ['age'], hide: ['boss'] }, /^mistake not_rewritable `age` is not a string/);
    await expectFindings({ hash: ['email'], hide: ['boss'] });
  });

  it("has Avro's aliases", async () => {
    register(AVRO);
    await expectFindings({ hide: ['mail', 'boss'] });
  });

  it("is unchecked if it can't be used", async () => {
    register('{"type":"nothing"}');
    write([ORDER]);
    await expectFindings({ hide: ['user'] }, /^unchecked schema_not_checked/);
  });
});

describe('the records before and after', () => {
  it('come from the rewriter, with the schema that they name', async () => {
    registry.add(tests, JSON.stringify(AVRO));
    const user = { age: 41, email: EMAIL, tags: {}, boss: null };
    write([prefixed(avro.Type.forSchema(AVRO as avro.Schema).toBuffer(user))], { key: 'k1' }, 1);
    const { records, has_random_secret } = await check(
      { hide: ['age', 'record.key'], hash: ['email'] },
      { max_records: 3 },
    );
    expect(records).toMatchObject([
      {
        before: { partition: 1, offset: 0, key_text: 'k1', payload_json: JSON.stringify(user) },
        after: { key: null, schema_id: tests },
      },
    ]);
    expect(JSON.parse(records![0]!.after.payload_json!)).toEqual({
      ...user,
      age: 0,
      email: expect.stringMatching(HASH),
    });
    expect(has_random_secret).toBe(true);
    await expectFindings({ hide: ['age', 'email'] }, /^note not_null .*: `age`\./);
  });

  it('are matches of the range that was asked for', async () => {
    write([ORDER]);
    write([ORDER, { region: 'us' }, ORDER, ORDER, ORDER], {}, 1);
    const { records } = await check(
      { filter: 'region == "eu"', keep: ['id'] },
      { max_records: 2, partition_id: 1, from_offset: 1 },
    );
    expect(records).toMatchObject([2, 3].map((offset) => ({ after: { offset, payload_json: '{"id":1}' } })));
  });

  it("need the base's grants, as do the names of its fields", async () => {
    write([ORDER]);
    register(AVRO);
    const reply = await check({ hide: ['emial'] }, { max_records: 1 }, 'blind');
    expect(reply.findings.map(({ reason }) => reason)).toEqual(['records_not_checked', 'not_private']);
    expect(JSON.stringify(reply)).not.toMatch(/MARKER|email/);
  });
});

it.each([{ keep: ['id'] }, { hide: [] }, { hash: ['id'] }, { faults_of: 'a' }])(
  'refuses %o for a group and a saved filter',
  async (more) => {
    for (const target of [{ saved: 'a' }, { stream: 'kafka', topic, group: 'a' }])
      await expect(clientOf().filters.check(target, { dialect: 'cel', filter: 'true', ...more })).rejects.toThrow(
        'Only a view takes',
      );
  },
);

it('refuses a leak with --strict in create, change and apply, and lets notes pass', async () => {
  write([ORDER], { key: EMAIL });
  const refused = { code: 2, error: expect.stringMatching(/still_visible[^]*Nothing was changed/) };
  expect(await run(`view create ${view} --topic ${topic} --hide user --strict`)).toMatchObject(refused);
  const file = writeUnder(
    newFolder(),
    'views.toml',
    `[views.${view}]\ntopic = "${topic}"\nfilter = "true"\nhide = ["user"]`,
  );
  expect(await run(`apply ${file} --strict --yes`)).toMatchObject(refused);
  const { code, error } = await run(`view create ${view} --topic ${topic} --keep id --strict`);
  expect([code, error.match(/key_hidden|not_private/g)]).toEqual([0, ['key_hidden', 'not_private']]);
  expect(await run(`view change ${view} --keep id,record.key --strict`)).toMatchObject(refused);
});

it('takes an empty keep and a forgotten list for mistakes', async () => {
  write([ORDER]);
  await expectFindings({ keep: [] }, /^mistake nothing_hidden/);
  await clientOf()
    .view(view)
    .create(topic, { hide: ['user'] });
  const filter = { dialect: 'cel', filter: 'true' };
  expect(await clientOf().filters.check({ view }, filter)).toMatchObject({
    findings: [
      { level: 'mistake', reason: 'shows_more' },
      { level: 'mistake', reason: 'list_dropped' },
    ],
  });
  expect(await clientOf().filters.check({ view }, { ...filter, hide: [] })).toMatchObject({
    findings: [{ level: 'mistake', reason: 'shows_more' }],
  });
});

describe('view preview', () => {
  beforeEach(async () => {
    write([ORDER, { ...ORDER, id: 2, region: 'us' }], { key: EMAIL, headers: [['from', EMAIL]] });
    const filter = { dialect: 'cel', filter: 'region == "eu"', keep: ['id'], hash: ['user.email'] };
    await clientOf().view(view).create(topic, filter);
  });

  async function preview(flags = ''): Promise<Ended> {
    const ended = await run(`view preview ${view} ${flags}`.trim());
    expect(ended.out + ended.error).not.toContain(MARKER);
    return ended;
  }

  it("shows the consumers' hashes for the saved lists, and random ones for new lists or a paused view", async () => {
    const saved = await preview();
    expect(saved).toMatchObject({ code: 0, error: expect.stringContaining('key_hidden') });
    expect(saved.out).toMatch(
      /as consumers get them:\noffset 0:0\n {2}payload {2}\{"id":1,"user":\{"email":"[^"]+"\}\}\s*$/,
    );
    const changed = await preview('--keep region,regoin');
    expect(changed).toMatchObject({ code: 0, error: expect.stringContaining('path_not_found') });
    expect(changed.out).toMatch(/\{"region":"eu","user"[^]*random secret/);
    expect(changed.out).toContain(`the role searcher:kafka/${view}`);
    expect(HASH.exec(changed.out)![0]).not.toBe(HASH.exec(saved.out)![0]);
    await clientOf().view(view).pause();
    expect((await preview()).out).toMatch(/\{"id":1,[^]*random secret/);
  });

  it('exits with 2 if the view would stop at a match', async () => {
    expect(await preview('--hash user')).toMatchObject({ code: 2, error: expect.stringContaining('not_rewritable') });
  });

  it('compares a new filter, and shows its matches', async () => {
    expect(await preview('--where region=="us"')).toMatchObject({ code: 1, out: expect.stringContaining('{"id":2,') });
  });

  it('prints no stored record and no hint with a value, whatever its flags', async () => {
    expect(JSON.parse((await preview('--json --records 9')).out)).toMatchObject({
      records: [],
      delivered: [{ offset: 0 }],
    });
    expect((await preview('--records 0')).out).not.toContain('consumers get');
    expect((await preview('--explain --records 1')).code).toBe(2);
    expect((await run(`view change ${view} --where int(user.email)>1 --yes --widen`)).code).toBe(0);
    expect(await preview('--json')).toMatchObject({ code: 1, error: expect.stringContaining('no_record_fits') });
    const file = writeUnder(newFolder(), 'orders.ndjson', `${JSON.stringify(ORDER)}\n`);
    expect((await preview(file)).out).toContain('examined 1');
    expect(await preview(`${file} --records 1`)).toMatchObject({
      code: 2,
      error: expect.stringContaining('winnow grep'),
    });
  });

  it('shows the records of a view of faults as they are stored', async () => {
    await clientOf().view(`${view}-faults`).create(topic, { faults_of: view });
    const line = `view preview ${view}-faults`;
    expect(await run(line)).toMatchObject({ code: 1, out: expect.stringContaining(`No fault of ${view} was found.`) });
    write([{ region: 'eu', user: { email: 7 } }, '{"region":"eu",']);
    const { code, out } = await run(line);
    expect(code).toBe(0);
    expect(out).toMatch(/"malformed"\}\n.*\{"region":"eu",\n[^]*"not_rewritable"\}\n.*"email":7/);
    expect((await run(`${line} --hide user`)).code).toBe(2);
  });
});
