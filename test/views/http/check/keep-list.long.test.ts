/** A private view that hides or hashes must list its fields (docs/contract/hidden-fields.md), against a mock cluster. */
import avro from 'avsc';
import { describe, expect, it, vi } from 'vitest';
import type { Finding } from '../../../../src/api/filter-request.js';
import { hasCode } from '../../../../src/api/findings.js';
import type { FieldLists } from '../../../../src/core/options/filter-options.js';
import { withKeepFinding } from '../../../../src/views/http/check/keep-findings.js';
import { winnow } from '../../../support/command.js';
import { ask } from '../../../support/http-service.js';
import type { SeenRecord } from '../../../support/kafka/kafkajs-batches.js';
import { Scene, times, where, write, type Written } from '../../drift/scene.js';
import type { Base } from '../../proxy/view-logs/stage.js';
import { LOGIN } from '../../proxy/view-logs/stage.js';

vi.mock('../../../../src/views/http/check/keep-findings.js', { spy: true });

const scene = new Scene();
const { stage } = scene;

const headers = { 'content-type': 'application/json' };
const isAboutKeep = hasCode('keep_missing', 'kept_whole');
const email = (id: number): string => `user${id}@a.test`;
const order = (id: number) => ({ id, total: id, email: email(id) });
const purchase = (id: number) => ({ id, buyer: { email: email(id), card: `card-${id}`, home: { zip: id } } });

let schemaIds = 0;

function baseWith(records: readonly Written[]): Base {
  const base = stage.base();
  write(base, records);
  return base;
}

function run(...words: string[]) {
  return winnow([...words, '--address', stage.service.address]);
}

/** Tries to create the view while overruling all that it can name, and returns the finding that refuses it. */
async function refusalOf(base: Base, lists: FieldLists): Promise<Finding> {
  const overrule = ['keep_missing', 'kept_whole', 'no_acl', 'still_visible', 'path_not_found'];
  const body = JSON.stringify({ topic: base.name, private: true, overrule, ...where('true', lists) });
  const { status, text } = await ask(stage.service, { method: 'PUT', path: '/v1/views/refused', headers, body });
  const { findings, ...problem } = JSON.parse(text);
  expect([status, problem.overrule], text).toEqual([409, undefined]);
  const finding = (findings as Finding[]).find(isAboutKeep)!;
  expect(finding.level).toBe('mistake');
  return finding;
}

/** Returns the keys, headers and values that a reader gets. */
async function deliveredBy(view: string, base: Base): Promise<SeenRecord[]> {
  const reader = await stage.open({ [view]: 0 }, { user: 'alice' });
  const records = [];
  while (reader.place.offset < base.log().end) records.push(...(await reader.poll())[0]!.records);
  return records;
}

/** Creates the view as a release before 0.10.0 did. */
function migratedView(base: Base, lists: FieldLists): Promise<string> {
  vi.mocked(withKeepFinding).mockResolvedValueOnce([]);
  return scene.view(base, where('true', lists), true);
}

function register(base: Base, schema: string, kind: 'AVRO' | 'PROTOBUF'): number {
  scene.registry.add((schemaIds += 1), schema, [], kind, { subject: `${base.name}-value` });
  return schemaIds;
}

describe('the list that a refusal prints', () => {
  const event = (id: number) => ({
    before: id % 2 ? order(id + 100) : null,
    after: order(id),
    source: { connector: 'postgresql', table: 'orders' },
    op: id % 2 ? 'u' : 'c',
  });
  const withKey = (id: number) => ({
    key: JSON.stringify({ shop: id, ssn: `ssn-${id}` }),
    headers: [
      ['trace', `t${id}`],
      ['x-user', `someone${id}`],
      ['x.b', 'b'],
    ],
    value: JSON.stringify(order(id)),
  });
  const field = (name: string, type: string, more: object = {}) => ({ field: name, type, optional: true, ...more });
  const envelope = (id: number) => ({
    schema: {
      type: 'struct',
      optional: false,
      fields: [
        field('email', 'string'),
        field('tags', 'map', { keys: field('', 'string'), values: field('', 'int32') }),
      ],
    },
    payload: { email: email(id), tags: { red: id } },
  });

  it.each<[string, (id: number) => Written, FieldLists, string[]]>([
    ['plain fields', order, { hide: ['email'] }, ['id', 'total']],
    ['a hashed field', order, { hash: ['email'] }, ['id', 'total']],
    ['only a hashed field', (id) => ({ email: email(id) }), { hash: ['email'] }, ['email']],
    [
      'a field hashed at any depth',
      purchase,
      { hash: ['**.email'] },
      ['id', 'buyer.email', 'buyer.card', 'buyer.home.zip'],
    ],
    ['nested objects', purchase, { hide: ['buyer.card'] }, ['id', 'buyer.email', 'buyer.home.zip']],
    [
      'an object kept whole',
      purchase,
      { keep: ['buyer'], hide: ['BUYER.card'], hash: ['buyer.email'] },
      ['buyer.home.zip'],
    ],
    ['the payload kept whole', order, { keep: ['payload'], hide: ['email'] }, ['id', 'total']],
    [
      'an object of only hidden fields',
      (id) => ({ id, a: { email: email(id) } }),
      { hide: ['a.email'] },
      ['id', 'a.email'],
    ],
    [
      'a rare field',
      (id) => ({ ...order(id), ...(id === 7 && { 'odd, name': 1 }) }),
      { hide: ['email'] },
      ['id', 'total', 'payload["odd, name"]'],
    ],
    ['a field of two types', (id) => ({ email: email(id), a: id % 2 ? id : { b: id } }), { hide: ['email'] }, ['a']],
    ['JSON in a string', (id) => ({ email: email(id), a: JSON.stringify({ b: id }) }), { hide: ['email'] }, ['a']],
    [
      'lists',
      (id) => ({ items: id % 2 ? [] : [order(id)], tags: [id] }),
      { hide: ['items.email'] },
      ['items.id', 'items.total', 'tags'],
    ],
    ['a map', (id) => ({ users: { [`u-${id}`]: order(id) } }), { hide: ['users.*.email'] }, ['users']],
    [
      'change events',
      event,
      { hide: ['before.email', 'after.email'] },
      ['before.id', 'before.total', 'after.id', 'after.total', 'source.connector', 'source.table', 'op'],
    ],
    ["Connect's envelope", envelope, { hide: ['payload.payload.email'] }, ['payload.payload.tags']],
    [
      'a key and headers',
      withKey,
      { hide: ['email'] },
      ['id', 'total', 'record.key', 'headers.trace', 'headers["x-user"]', 'headers["x.b"]'],
    ],
    [
      'a part of the key and of the headers',
      withKey,
      { hide: ['record.key.ssn', 'headers["x-user"]', 'headers["x.b"]'] },
      ['id', 'total', 'email', 'record.key.shop', 'headers.trace'],
    ],
  ])('is accepted, and delivers the same as the refused lists: %s', async (_, record, lists, keep) => {
    const base = baseWith(times(20, record));
    const finding = await refusalOf(base, lists);
    expect(finding).toMatchObject({ reason: lists.keep ? 'kept_whole' : 'keep_missing', keep });

    // The view that had the refused lists takes the list from the hint, through a shell's words, without --widen.
    const view = await migratedView(base, lists);
    const before = await deliveredBy(view, base);
    expect(before).toHaveLength(20);
    const pasted = /\(--keep '?(.*?)'?\)\./.exec(finding.hint)![1]!;
    const changed = await run('view', 'change', view, '--keep', pasted);
    expect(changed.code, changed.error).toBe(0);
    expect((await stage.winnow.view(view).status()).revision!.beside).toMatchObject({ keep });
    expect(await deliveredBy(view, base)).toEqual(before);
  });

  it('leaves out a field that would give the hidden one away', async () => {
    const base = baseWith(times(20, event));
    const { keep, hint } = await refusalOf(base, { hide: ['after.email'] });
    expect(keep).not.toContain('before.email');
    expect(hint).toContain('leaves out before.email');
    const view = await scene.view(base, where('true', { keep, hide: ['after.email'] }), true);
    expect((await deliveredBy(view, base)).map(({ value }) => String(value)).join()).not.toContain('@');
  });

  it.each([
    [{ keep: ['after', 'before'], hide: ['after.email'] }, 'after.id,after.total,before.id,before.total'],
    [{ keep: ['after.id', 'before'], hide: ['before.email'] }, 'after.id,before.id'],
  ])('has the same columns in both versions of a row, for %j', async (lists, keep) => {
    expect((await refusalOf(baseWith(times(20, event)), lists)).keep!.join()).toBe(keep);
  });

  it('leads a view of a table from a missing old row, and from a whole one, to the same columns', async () => {
    const base = baseWith(times(20, event));
    const flags = ['--topic', base.name, '--private', '--as-table', 'debezium', '--where', 'after.total >= 0'];
    const create = (more: string) =>
      run(
        'view',
        'create',
        'table',
        ...flags,
        '--overrule',
        'no_acl',
        '--keep',
        `after.id,after.total,op,record.key${more}`,
      );
    expect((await create('')).error).toContain('Add before.id,before.total to `keep`');
    expect(await create(',before')).toMatchObject({
      code: 2,
      error: expect.stringMatching(/still_visible[^]*after.id,after.total,op,record.key,before.id,before.total/),
    });
    const created = await create(',before.id,before.total');
    expect(created.code, created.error).toBe(0);
  });

  it('lists nested objects whole if their fields are too many for a list', async () => {
    const names = (prefix: string, count: number) =>
      times(count, (at) => prefix + at.toString(26).replaceAll(/\d/g, (digit) => 'qrstuvwxyz'[Number(digit)]!));
    const inner = Object.fromEntries(names('f', 60).map((name) => [name, 1]));
    const base = baseWith([{ email: email(1), ...Object.fromEntries(names('o', 20).map((name) => [name, inner])) }]);
    expect((await refusalOf(base, { hide: ['email'] })).keep).toEqual(names('o', 20));
  });

  it("has the schema's fields that no record shows, and is accepted on an empty topic", async () => {
    const base = stage.base();
    const home = { type: 'record', name: 'Home', fields: [{ name: 'zip', type: 'int' }] };
    const fields = [
      { name: 'email', type: ['null', 'string'] },
      { name: 'home', type: ['null', home] },
      { name: 'tags', type: { type: 'map', values: 'int' } },
    ];
    const schema = { type: 'record', name: 'User', fields };
    const id = register(base, JSON.stringify(schema), 'AVRO');
    const { keep } = await refusalOf(base, { hide: ['email'] });
    expect(keep).toEqual(['home.zip', 'tags', 'record.key', 'headers']);
    await scene.view(base, where('true', { keep, hide: ['email'] }), true);

    const datum = avro.Type.forSchema(schema as avro.Schema).toBuffer({ email: email(1), home: null, tags: { a: 1 } });
    write(base, [{ value: Buffer.concat([Buffer.of(0, 0, 0, 0, id), datum]) }]);
    expect((await refusalOf(base, { hide: ['email'] })).keep).toEqual(['home.zip', 'tags']);
  });

  it("doesn't lead into Protobuf's own types", async () => {
    const base = stage.base();
    const message = 'message User { string email = 1; google.protobuf.Timestamp at = 2; Home home = 3; }';
    register(
      base,
      `syntax = "proto3"; import "google/protobuf/timestamp.proto"; ${message} message Home { int32 zip = 1; }`,
      'PROTOBUF',
    );
    expect((await refusalOf(base, { hide: ['email'] })).keep).toEqual(['at', 'home.zip', 'record.key', 'headers']);
  });
});

describe('without a list to print', () => {
  it('an empty topic is refused, also with --yes, and the message says what to do', async () => {
    const { code, error } = await run(
      'view',
      'create',
      'refused',
      '--topic',
      stage.base().name,
      '--private',
      '--hide',
      'email',
      '--yes',
    );
    expect([code, error]).toEqual([2, expect.stringMatching(/no record or schema.*--keep id,total.*--keep '\*'/s)]);
  });

  it.each([[{ hide: ['buyer.card'] }], [{ keep: ['buyer'], hash: ['buyer.card'] }]])(
    "a topic whose records can't be read is refused: %j",
    async (lists) => {
      const base = baseWith(times(20, purchase));
      stage.broker.hidden.add(`${LOGIN} ${base.name}`);
      const body = JSON.stringify({ view: 'refused', topic: base.name, private: true, ...where('true', lists) });
      const { findings } = JSON.parse((await ask(stage.service, { path: '/v1/filters/check', headers, body })).text);
      expect(findings.some(hasCode('records_not_checked', 'topic_not_checked'))).toBe(true);
      stage.broker.hidden.clear();
      expect(findings.filter(isAboutKeep)).toEqual([expect.objectContaining({ level: 'mistake' })]);
      expect(findings.find(isAboutKeep)).not.toHaveProperty('keep');
    },
  );
});

it.each<[FieldLists, boolean]>([
  [{ keep: ['*'], hide: ['buyer.card'] }, true],
  [{ keep: ['id', 'buyer.*'], hide: ['buyer.card'] }, true],
  [{ keep: ['id', 'buyer'], hide: ['**.card'] }, true],
  [{ keep: ['id', 'buyer.home'], hash: ['buyer.email'] }, true],
  [{ hide: ['buyer.card'] }, false],
])('%j needs no other list (private: %s)', async (lists, isPrivate) => {
  const target = { view: 'planned', topic: baseWith(times(20, purchase)).name, private: isPrivate };
  expect((await stage.winnow.filters.check(target, where('true', lists))).findings.filter(isAboutKeep)).toEqual([]);
});

it("a view that has had keep from its start can't drop it, not even with --widen and --yes", async () => {
  const view = await scene.view(baseWith(times(20, order)), where('true', { keep: ['*'], hide: ['email'] }), true);
  const { code, error } = await run('view', 'change', view, '--keep', '', '--widen', '--yes');
  expect([code, error]).toEqual([2, expect.stringContaining('keep = ["id","total"]')]);
});

describe('a view from an earlier release', () => {
  it('can change its filter, hide more, and take back its new list', async () => {
    const view = await migratedView(baseWith(times(20, order)), { hide: ['email'] });
    for (const words of [
      ['change', view, '--where', 'id > 3'],
      ['change', view, '--hide', 'email,total'],
      ['change', view, '--keep', 'id'],
      ['undo', view, '--widen'],
    ])
      expect(await run('view', ...words), words.join(' ')).toMatchObject({ code: 0 });
    expect((await stage.winnow.view(view).status()).revision!.beside).not.toHaveProperty('keep');
  });

  it('is named by kafka check with its list, together with the views that have the same lists', async () => {
    const base = baseWith(times(20, purchase));
    const [a, b] = [await migratedView(base, { hide: ['buyer'] }), await migratedView(base, { hide: ['buyer'] })];
    const whole = await migratedView(base, { keep: ['buyer'], hide: ['buyer.card'] });
    await scene.view(base, where('true', { keep: ['*'], hide: ['buyer'] }), true);
    const { out } = await run('kafka', 'check', '--json');
    const found = JSON.parse(out).findings.filter(({ code }: { code: string }) => isAboutKeep({ reason: code }));
    expect(found).toMatchObject([
      {
        severity: 'warning',
        readers: [{ name: a }, { name: b }],
        keep: ['id'],
        detail: expect.stringContaining('--keep id)'),
      },
      { readers: [{ name: whole }], keep: ['buyer.email', 'buyer.home.zip'] },
    ]);
  });
});
