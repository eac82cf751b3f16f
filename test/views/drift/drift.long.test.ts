/** Schema drift as a condition of views and groups (docs/operating/schema-drift.md), against a mock cluster. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { type FilterDefinition, Winnow } from '../../../src/client/client.js';
import { DRIFT_QUIET_MS, DRIFT_RETRY_MS, DRIFT_ROUND } from '../../../src/core/limits/drift-limits.js';
import { type Base, LOGIN } from '../proxy/view-logs/stage.js';
import { winnow } from '../../support/command.js';
import { ask, stat } from '../../support/http-service.js';
import { Scene, times, where, write, type Written } from './scene.js';

const NOTHING_LISTED = { WINNOW_KAFKA_FETCH_ONCE: 'false', WINNOW_KAFKA_PRIVATE_BASES: 'other' };

const scene = new Scene();
const { stage, registry } = scene;

type Writer = (id: number) => Written;

const regionOf = (id: number): string => (id % 10 === 9 ? 'eu' : 'us');
const shopOf = (id: number): number => (id % 10 === 9 ? 7 : 8);
const order = (id: number) => ({ id, region: regionOf(id), shop: shopOf(id), total: 50 * (id % 10) });
const changed = (change: (id: number) => object) => (id: number) => ({ ...order(id), ...change(id) });
const renamed = changed((id) => ({ region: undefined, area: regionOf(id) }));
const quoted = changed((id) => ({ shop: String(shopOf(id)) }));
const json =
  (make: (id: number) => unknown, more?: (id: number) => object): Writer =>
  (id) => ({ value: JSON.stringify(make(id)), ...more?.(id) });
const framed =
  (schema: number, ...bytes: number[]): Writer =>
  (id) => ({ value: Buffer.concat([Buffer.of(0, 0, 0, 0, schema, ...bytes), Buffer.from(regionOf(id))]) });
const [avro, protobuf] = [(schema: number) => framed(schema, 4), (schema: number) => framed(schema, 0, 10, 2)];
const EU = where('region == "eu"');

function addSchemas(): void {
  for (const [id, name] of ['region', 'area'].entries()) {
    const field = { name, type: 'string', aliases: id === 0 ? [] : ['region'] };
    registry.add(1 + id, JSON.stringify({ type: 'record', name: 'Order', fields: [field] }));
    registry.add(3 + id, `syntax = "proto3"; message Order { string ${name} = 1; }`, [], 'PROTOBUF');
  }
}

/** Makes a view of 40 records, and then changes the producer. */
async function drifted(filter: FilterDefinition, before: Writer, after: Writer, isPrivate = false) {
  addSchemas();
  const base = stage.base();
  write(base, times(40, before));
  const view = await scene.view(base, filter, isPrivate);
  expect(await scene.driftOf(view)).toBeUndefined();
  write(base, times(100, after));
  return { base, view, drift: await scene.driftOf(view) };
}

async function run(...words: string[]): Promise<string> {
  const { code, out, error } = await winnow([...words, '--address', stage.service.address]);
  expect(code, error).toBe(0);
  return out;
}

/** Runs the command at the end of a step, as a shell reads it. */
function follow(step: string, ...more: string[]): Promise<string> {
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${step.split(': winnow ').at(-1)}`], { encoding: 'utf8' });
  return run(...words.trimEnd().split('\n'), ...more);
}

async function delivered(view: string, base: Base, from = 0) {
  const consumer = await stage.open({ [view]: from });
  const records = [];
  while (consumer.place.offset < base.log().end) records.push(...(await consumer.poll())[0]!.records);
  return { offsets: consumer.got, text: records.map(({ value }) => String(value)).join('\n') };
}

describe('a change of the producer', () => {
  const header = (name: string) => json(order, (id) => ({ headers: [[name, regionOf(id)]] }));
  const key = (name: string) => json(order, (id) => ({ key: JSON.stringify({ [name]: shopOf(id) }) }));
  const wrapped = (id: number) => ({ version: 2, data: order(id) });

  it.each<[string, string, Writer, Writer, string]>([
    ['a rename in JSON', 'region == "eu"', order, renamed, 'lack `region`, which may now be `area`'],
    ['a rename under !', '!(region == "us" || total < 0)', order, renamed, '`area`'],
    ['a rename in Avro', 'region == "eu"', avro(1), avro(2), '`area`'],
    ['a rename in Protobuf', 'region == "eu"', protobuf(3), protobuf(4), '`area`'],
    ['a renamed header', 'headers.region == "eu"', header('region'), header('x-area'), '`headers["x-area"]`'],
    ['a renamed field of the key', 'record.key.shop == 7', key('shop'), key('store'), '`record.key.store`'],
    ['an envelope', 'region == "eu" && total > 100', order, wrapped, '`data.region`'],
    ['an envelope that is gone', 'data.region == "eu"', wrapped, order, 'which may now be `region`'],
    ['JSON in JSON', 'region == "eu"', order, json((id) => JSON.stringify(order(id))), '`json(payload).region`'],
    ['a number in quotes', 'shop == 7', order, quoted, 'have text in `shop`, where earlier ones had a number'],
    ['a number in quotes under !=', 'shop != 8', order, quoted, 'have text in `shop`'],
    ['a number without its quotes', 'shop != "8"', quoted, order, 'have a number in `shop`'],
    ["MongoDB's long", 'shop == 7', order, changed((id) => ({ shop: { $numberLong: `${shopOf(id)}` } })), 'an object'],
    ['a rolling deployment', 'region == "eu"', order, (id) => (id % 3 === 0 ? renamed(id) : order(id)), '`area`'],
  ])('%s is named, and the offered filter selects exactly the matches', async (_, filter, before, after, words) => {
    const { base, view, drift } = await drifted(where(filter), before, after);
    expect(drift?.detail).toContain(words);
    expect(drift).toMatchObject({ partition_id: 0, offset: 40 });
    const [, offered] = /--where '(.*)'$/.exec(drift!.steps[0]!)!;
    await stage.winnow.view(view).change(where(offered!));
    expect((await delivered(view, base)).offsets).toEqual(times(14, (at) => 10 * at + 9));
    expect(await scene.driftOf(view)).toBeUndefined();
  });

  const at = (make: (id: number) => unknown) => changed((id) => ({ at: make(1_767_225_600 + id) }));
  const items = (name: string) => changed((id) => ({ items: [{ [name]: regionOf(id), count: 1 }] }));
  const laser = {
    v: 1,
    evaluator_version: 1,
    codec: 'json',
    expr: { pred: { field: 'region', op: 'eq', value: { kind: 'string', value: 'eu' } } },
  };

  it.each<[string, FilterDefinition, Writer, Writer, string]>([
    ['a dropped field', EU, order, changed(() => ({ region: undefined })), 'lack `region`.'],
    ['new values under a new name', EU, order, changed((id) => ({ region: undefined, zone: `z${id}` })), '`zone`'],
    ['base64', EU, order, (id) => ({ value: btoa(JSON.stringify(order(id))) }), "can't be decoded"],
    ['bare Protobuf', EU, order, () => ({ value: Buffer.from('\n\x02eu') }), "can't be decoded"],
    ['milliseconds', where('at > 1767225700'), at(Number), at((s) => 1000 * s), 'a time in milliseconds'],
    ["a date's text", where('at > "2026"'), at(() => '2026-01-31'), at(() => '31.01.2026'), 'the year last'],
    ['a rename in a list', where('items.exists(i, i.a == "eu")'), items('a'), items('b'), '`items[0].b`'],
    ['a rename beside an optional field', where('region == "eu" && !has(secret)'), order, renamed, '`area`'],
    [
      'a rename under another language',
      { dialect: 'laser', filter_text: JSON.stringify(laser) },
      order,
      renamed,
      '`area`',
    ],
  ])('%s is named, and no filter is guessed', async (_, filter, before, after, words) => {
    const { drift } = await drifted(filter, before, after);
    expect(drift?.detail).toContain(words);
    expect(drift!.steps[0]).toMatch(/--where FILTER$/);
  });

  it.each<[string, string, Writer, Writer]>([
    ['no more matches', 'region == "eu"', order, changed(() => ({ region: 'us' }))],
    ['gzip', 'region == "eu"', order, (id) => ({ value: gzipSync(JSON.stringify(order(id))) })],
    ['Avro of the registry', 'region == "eu"', order, avro(1)],
    ['a field behind has()', 'has(region) && region == "eu"', order, changed(() => ({ region: undefined }))],
    [
      'a field that comes and goes',
      'region == "eu"',
      (id) => (id % 7 ? order(id) : { ...order(id), region: undefined }),
      changed((id) => (id % 5 ? {} : { region: undefined })),
    ],
    ['a new field', 'area == "eu"', order, renamed],
    ['a filter with both names', 'region == "eu" || area == "eu"', order, renamed],
    ['a filter with both types', 'shop == 7 || shop == "7"', order, quoted],
    ['a filter that converts', 'int(shop) == 7', order, quoted],
    ['null', 'region == "eu"', order, changed(() => ({ region: null }))],
    ['tombstones', 'region == "eu"', order, () => ({ key: 'k', value: null })],
    [
      'another kind of event',
      'region == "eu"',
      changed(() => ({ type: 'a' })),
      (id) => ({ ...renamed(id), type: 'b' }),
    ],
    ['events of another shape', 'region == "eu"', order, (id) => ({ id, user: 'ann', page: '/', ms: 5 })],
    [
      'deletes',
      'after.region == "eu"',
      (id) => ({ op: 'c', after: order(id) }),
      (id) => ({ op: 'd', before: order(id) }),
    ],
  ])('%s is no drift', async (_, filter, before, after) => {
    expect((await drifted(where(filter, { as_table: 'none' }), before, after)).drift).toBeUndefined();
  });

  it.each([
    ['renamed.schemas', 'payload.payload.after.region == "eu"', 'may now be `payload.payload.after.area`'],
    ['renamed.flat', 'region == "eu"', 'may now be `area`'],
    ['flags.schemas', 'payload.payload.after.active == 1', 'have a boolean'],
    ['flags.flat', 'active != 1', 'have a boolean'],
  ])("is found in Debezium's %s, a few events after it", async (name, filter, words) => {
    const lines = readFileSync(new URL(`../../fixtures/schema-changes/my.shop.${name}.jsonl`, import.meta.url), 'utf8');
    const events = lines
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const base = stage.base();
    const view = await scene.view(base, where(filter, { as_table: name.endsWith('flat') ? 'upsert' : 'debezium' }));
    write(
      base,
      events.map((one) => ({ ...one, headers: Object.entries(one.headers ?? {}) })),
    );
    expect(await scene.driftOf(view)).toMatchObject({
      detail: expect.stringContaining(words),
      steps: [expect.stringContaining('"Rename a column"')],
      offset: 6,
    });
  });
});

describe('a drift', () => {
  it('is found in one partition of many, in the same place by a new replica, and stays as the log grows', async () => {
    const base = stage.base(3);
    const view = await scene.view(base, EU);
    for (const partition of [0, 1, 2]) write(base, times(777, order), partition);
    await scene.round();
    write(base, times(2000, renamed), 1);
    const drift = await scene.driftOf(view);
    expect(drift).toMatchObject({ fields: ['region'], partition_id: 1, offset: 777 });
    expect(await scene.driftOf(view, await scene.replica())).toEqual(drift);
    for (let round = 0; round < 6; round++) {
      write(base, times(100, renamed), 1);
      expect(await scene.driftOf(view)).toEqual(drift);
    }
  });

  it('ends a while after the producer goes back, and begins anew at its next change', async () => {
    const { base, view } = await drifted(EU, order, renamed);
    write(base, times(100, order));
    expect(await scene.driftOf(view)).toMatchObject({ offset: 40 });
    stage.skipTime(DRIFT_QUIET_MS);
    expect(await scene.driftOf(view)).toBeUndefined();
    write(base, times(100, renamed));
    expect(await scene.driftOf(view)).toMatchObject({ offset: 240 });
  });

  it('of a format ends with the next change of the filter', async () => {
    const at = (factor: number) => changed(() => ({ at: 1_767_225_600 * factor }));
    const { view, drift } = await drifted(where('at > 1767225000'), at(1), at(1000));
    expect(drift).toBeDefined();
    await stage.winnow.view(view).change(where('at > 1767225000000'));
    expect(await scene.driftOf(view)).toBeUndefined();
  });

  it('costs no fetch while the base is quiet', async () => {
    const { base } = await drifted(EU, order, renamed);
    const sent = base.bytesSent();
    await scene.round();
    expect(base.bytesSent()).toBe(sent);
  });

  it('is logged once for all views, and shows in the commands and gauges', async () => {
    const base = stage.base();
    const [view] = [await scene.view(base, EU), await scene.view(base, where('region == "us"'))];
    await scene.view(base, where('shop == 7'));
    write(base, [...times(50, order), ...times(50, renamed)]);
    await scene.round();
    write(base, times(50, renamed));
    await scene.round();
    const lines = stage.service.lines.filter(({ message }) => message === 'schema drift');
    expect(lines).toMatchObject([{ topic: base.name, field: 'region', partition: 0, offset: 50, views: 2 }]);
    expect(await run('view', 'show', view)).toMatch(/^state +schema drift\n[^]*^drift +The newest records/m);
    expect(await run('kafka', 'check')).toContain(`warning: View ${view}: The newest records`);
    expect(await stat(stage.service, 'winnow_views', { state: 'drifted' })).toBe(2);
    expect(await stat(stage.service, 'winnow_view_conditions', { code: 'schema_drift' })).toBe(2);
  });

  it.each([
    [renamed, /^In the tenants' file, make filter read both forms/],
    [quoted, /^A tenant's view reads only one form/],
  ])("of a tenant's view says whether the tenant's own field has changed", async (after, step) => {
    const filter = where('shop == 7 && region == "eu"', { tenant_condition: 'shop == 7' });
    expect((await drifted(filter, order, after, true)).drift!.steps[0]).toMatch(step);
  });

  it("of a group's filter shows in its status, and ends with the printed command", async () => {
    const base = stage.base();
    const names = ['kafka', base.name, 'billing'];
    write(base, times(50, order));
    await run('group', 'create', ...names, '--where', 'region == "eu"');
    write(base, times(50, renamed));
    await scene.round();
    const shown = await run('group', 'show', ...names);
    expect(shown).toMatch(/^drift +The newest records .* near offset 50 /m);
    const reset = /winnow (group reset .*)/.exec(shown)![1]!.split(' ');
    // Its offsets are in Kafka, so that command hands over to Kafka's tool.
    const { error } = await winnow([...reset, '--address', stage.service.address]);
    expect(error).toMatch(/kafka-consumer-groups .*--reset-offsets --to-datetime 20/);
    stage.skipTime(60_000);
    expect(await stat(stage.service, 'winnow_groups', { state: 'drifted' })).toBe(1);
    await follow(/To read both forms.*/.exec(shown)![0]);
    await scene.round();
    expect(await run('group', 'show', ...names)).not.toMatch(/^drift/m);
  });
});

describe('a hidden field that vanishes', () => {
  const user = (name: string) => changed((id) => ({ user: { id, [name]: `u${id}@example.test` } }));

  it.each([{ hide: ['user.email', 'total'] }, { hash: ['**.email'] }])(
    'is hidden again by the printed command: %j',
    async (lists) => {
      const { base, view, drift } = await drifted(
        { ...EU, keep: ['*'], ...lists },
        user('email'),
        user('contact'),
        true,
      );
      expect(drift?.detail).toMatch(/may now be `user.contact`.* may now be delivered under another name/);
      await follow(drift!.steps[0]!);
      expect((await delivered(view, base)).text).not.toContain('@example');
      expect(await scene.driftOf(view)).toBeUndefined();
    },
  );

  it('gets its new name hidden in the old row too, of which the sample has none', async () => {
    const created = (name: string) =>
      changed((id) => ({ op: 'c', before: null, after: { id, [name]: `u${id}@example.test` } }));
    const { drift } = await drifted(
      { ...EU, as_table: 'none', keep: ['*'], hide: ['before.email', 'after.email'] },
      created('email'),
      created('contact'),
      true,
    );
    expect(drift!.steps[0]).toMatch(/after\.contact,before\.contact/);
  });

  it('is no drift if the lists keep the new name out', async () => {
    const lists = { keep: ['id', 'user.id', 'user.email'], hash: ['user.email'] };
    expect((await drifted({ ...EU, ...lists }, user('email'), user('contact'), true)).drift).toBeUndefined();
  });

  it('may have moved into an envelope too, so no filter is offered that would deliver it', async () => {
    const wrapped = (id: number) => ({ data: user('email')(id) });
    const { drift } = await drifted({ ...EU, keep: ['*'], hide: ['user.email'] }, user('email'), wrapped, true);
    expect(drift!.steps.slice(0, 2)).toEqual([
      expect.stringContaining('user.email,data.user.email'),
      expect.stringMatching(/--where FILTER$/),
    ]);
  });
});

describe('the watch', () => {
  const sized = (bytes: number, make: (id: number) => object) => (id: number) => ({
    ...make(id),
    text: 'x'.repeat(bytes),
  });

  it('looks at a small base in the first round, beside one with many partitions', async () => {
    const [wide, small] = [stage.base(DRIFT_ROUND.partitions), stage.base()];
    const [, view] = [await scene.view(wide, EU), await scene.view(small, EU)];
    for (let partition = 0; partition < DRIFT_ROUND.partitions; partition++) write(wide, [order(1)], partition);
    write(small, [...times(40, order), ...times(40, renamed)]);
    const { service, watch } = await scene.replica();
    await watch.round();
    expect((await new Winnow({ address: service.address }).view(view).status()).schema_drift).toBeDefined();
  });

  it('gets to the newest of large records in a few looks', async () => {
    const base = stage.base();
    const view = await scene.view(base, EU);
    for (const record of times(80, sized(30_000, order))) write(base, [record]);
    for (const record of times(8, sized(30_000, renamed))) write(base, [record]);
    await scene.round();
    expect(await scene.driftOf(view)).toMatchObject({ fields: ['region'] });
  });

  it('says so while the newest records are too large for it', async () => {
    const base = stage.base();
    const view = await scene.view(base, EU);
    write(base, times(1, sized(300_000, order)));
    await scene.round();
    expect((await stage.winnow.view(view).status()).drift_not_watched).toContain('over 256 KiB');
    write(base, times(5, order));
    await scene.round();
    expect(await stage.winnow.view(view).status()).not.toHaveProperty('drift_not_watched');
  });

  it('says that it leaves out a group of another stream', async () => {
    const view = await scene.view(stage.base(), EU);
    const { watch } = await scene.replica();
    const members = watch.membersOf(
      { stream: 'iggy', topic: 't', group: 'g' },
      await stage.winnow.view(view).status(),
      true,
    );
    expect(members.drift_not_watched).toContain("only the listener's stream");
  });

  it('says that a missing right stops it, and goes on once it has that', async () => {
    const base = stage.base();
    const view = await scene.view(base, EU);
    write(base, [...times(40, order), ...times(40, renamed)]);
    stage.broker.unreadable.add(`${LOGIN} ${base.name}`);
    await scene.round();
    expect((await stage.winnow.view(view).status()).drift_not_watched).toMatch(/Read|ACL/);
    stage.broker.unreadable.clear();
    stage.skipTime(DRIFT_RETRY_MS);
    expect(await scene.driftOf(view)).toMatchObject({ offset: 40 });
    expect(await stage.winnow.view(view).status()).not.toHaveProperty('drift_not_watched');
  });

  it('tells nothing of the base to someone who has only rights on a private view', async () => {
    const { base, view } = await drifted(EU, order, renamed, true);
    const keys = { reader: `scan stream:kafka/${view} broker:kafka/${view}`, owner: `filter:read:kafka/${view}/*` };
    const entries = Object.entries(keys).map(
      ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
    );
    const { service, watch } = await scene.replica({ WINNOW_AUTH_KEYS: entries.join() });
    await watch.round();
    const get = (key: string, path: string) =>
      ask(service, { method: 'GET', path, headers: { authorization: `Bearer ${key}` } });
    for (const path of ['/v1/views', `/v1/views/${view}`]) {
      expect((await get('reader', path)).text).not.toMatch(/drift|area/);
      expect((await get('owner', path)).text).not.toContain('area');
    }
    const { schema_drift: drift } = JSON.parse((await get('owner', `/v1/views/${view}`)).text);
    expect(Object.keys(drift)).toEqual(['detail', 'steps']);
    expect(JSON.stringify(drift)).not.toMatch(/\d/);
    write(base, times(1, sized(300_000, order)));
    await watch.round();
    await watch.round();
    expect(JSON.parse((await get('owner', `/v1/views/${view}`)).text).drift_not_watched).toMatch(/^To see why/);
  });

  it('reads a source topic that no setting lists, and tells only the callers who may read that topic', async () => {
    const base = stage.base();
    const view = await scene.view(base, EU);
    write(base, [...times(40, order), ...times(100, renamed)]);
    const keys = { owner: 'owner:kafka/*', admin: 'filter:read:*/*/* filter:admin:*/*/*' };
    const entries = Object.entries(keys).map(
      ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
    );
    const { service, watch } = await scene.replica({ ...NOTHING_LISTED, WINNOW_AUTH_KEYS: entries.join() });
    await scene.round(watch);
    const viewAs = (token: string) => new Winnow({ address: service.address, token }).view(view);
    expect((await viewAs('owner').status()).schema_drift).toMatchObject({ fields: ['region'], offset: 40 });
    expect(JSON.stringify(await viewAs('admin').status())).not.toMatch(/drift|area/);
    await expect(viewAs('admin').acceptDrift(['region'])).rejects.toMatchObject({ code: 'forbidden' });
    expect(await viewAs('owner').acceptDrift(['region'])).toEqual(['region']);
    expect(JSON.stringify(await viewAs('admin').history())).not.toMatch(/drift|area/);
  });
});
