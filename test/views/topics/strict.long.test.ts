/** How the service asks whether a view shows more, and what `views.strict` refuses (docs/contract/filter-check.md). */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openSqlite } from '../../../src/server/catalog/db/sqlite.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import type { Finding } from '../../../src/api/filter-request.js';
import { Stage } from '../proxy/view-logs/stage.js';
import { winnow } from '../../support/command.js';
import { ANY_MISTAKE } from '../../support/overrule.js';
import { serviceWith, type TestService } from '../../support/http-service.js';

interface Reply {
  readonly code?: string;
  readonly status: string | number;
  readonly detail?: string;
  readonly is_strict?: boolean;
  readonly findings?: Finding[];
  readonly warnings?: Finding[];
  readonly revision?: { filter_id: number; revision: number; beside: object };
}

const ORDER = { region: 'eu', id: 'c-1', email: 'ann@example.test', card: '4000-1', total: 5 };
const where = (filter_text: string) => ({ dialect: 'cel', filter_text });
const [EU, ALL] = [where('region == "eu"'), where('true')];
const LISTS = { keep: ['*'], hide: ['card', 'email'], hash: ['id'] };
const NARROWER = { ...EU, ...LISTS, hide: ['card', 'email', 'total'] };
const APPLIED = { status: 'applied' };

/** A key's name is also its secret. */
const KEYS = {
  all: `${ACTIONS.map((action) => `${action}:*/*/*`).join(' ')} scan stream:kafka/* broker:kafka/*`,
  'only-admin': 'filter:admin:*/*/*',
};
const WINNOW_AUTH_KEYS = Object.entries(KEYS)
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');

const env = () => ({ WINNOW_AUTH_KEYS, WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) });
const stage = new Stage({ kafka: { private_bases: 'topic*' }, env });
let strict: TestService;
let [base, name] = ['', ''];

/** Asks about the view of the running test. */
function routesOf(service: () => TestService, token = 'all') {
  const send = async (method: string, path: string, body?: object): Promise<Reply> => {
    const headers = { authorization: `Bearer ${token}`, ...(body && { 'content-type': 'application/json' }) };
    const sent = { method, headers, ...(body && { body: JSON.stringify(body) }) };
    return (await fetch(service().address + path, sent)).json() as Promise<Reply>;
  };
  return {
    create: (body: object) => send('PUT', `/v1/views/${name}`, { topic: base, private: true, ...body }),
    change: (body: object) => send('PUT', `/v1/views/${name}?replace=true`, body),
    check: (body: object) => send('POST', '/v1/filters/check', { view: name, ...body }),
    pause: () => send('PATCH', `/v1/views/${name}`, { paused: true }),
    remove: (query = '') => send('DELETE', `/v1/views/${name}${query}`),
    revision: async () => (await send('GET', `/v1/views/${name}`)).revision!,
  };
}

const [lax, firm] = [routesOf(() => stage.service), routesOf(() => strict)];
const findingOf = ({ findings, warnings }: Reply, reason = 'shows_more') =>
  (findings ?? warnings)?.find((finding) => finding.reason === reason);
const mistakesOf = ({ findings }: Reply) => findings?.flatMap((one) => (one.level === 'note' ? [] : one.reason));

function newBase(): string {
  const made = stage.base();
  made.log().append([JSON.stringify(ORDER)]);
  return made.name;
}

beforeAll(async () => {
  strict = await serviceWith({ ...stage.env, WINNOW_VIEWS_STRICT: 'true' });
});
afterAll(() => strict.close());
beforeEach(() => {
  base = newBase();
  name = `for-${base}`;
  const acls = [{ principal: 'User:alice', host: '*', operation: 3, permissionType: 3 }];
  stage.broker.aclReply = { resources: [{ name, patternType: 3, acls }] };
});

describe('a change that shows more', () => {
  beforeEach(async () => void expect(await firm.create({ ...EU, ...LISTS })).toMatchObject(APPLIED));

  it.each([
    ['a list is left out', { ...EU, keep: ['*'], hash: ['id'] }],
    ['a list is emptied', { ...EU, ...LISTS, hide: [] }],
    ['a list is shorter', { ...EU, ...LISTS, hide: ['card'] }],
    ['the filter is written out', { ...ALL, ...LISTS }],
  ])("is refused if %s, and only widen makes it, which overruling doesn't replace", async (_, body) => {
    const revision = await lax.revision();
    const checked = await lax.check(body);
    expect([findingOf(checked)?.level, checked.is_strict]).toEqual(['mistake', undefined]);
    const [foretold, refused] = [await firm.check(body), await firm.change(body)];
    expect(refused).toMatchObject({ code: 'conflict', detail: expect.stringContaining('--widen') });
    expect(foretold).toMatchObject({ is_strict: true, findings: refused.findings });
    expect(await lax.revision()).toEqual(revision);
    expect(mistakesOf(await firm.check({ ...body, widen: true }))).toEqual([]);
    const overruled = await lax.change({ ...body, ...ANY_MISTAKE });
    expect(overruled).toMatchObject({ code: 'conflict', findings: checked.findings });
    expect(overruled).not.toHaveProperty('overrule');
    expect(await lax.change({ ...body, widen: true })).toMatchObject(APPLIED);
    expect(await lax.change({ ...EU, ...LISTS })).toMatchObject(APPLIED);
    expect(await firm.change({ ...body, widen: true })).toMatchObject(APPLIED);
  });

  it('is a mistake if a request with the base has lists and no filter', async () => {
    const hint = expect.stringContaining('no longer has a filter');
    expect(findingOf(await lax.check({ topic: base, private: true, ...LISTS }))).toMatchObject({
      level: 'mistake',
      hint,
    });
  });

  it('is refused as the way back to an earlier revision', async () => {
    const { filter_id, revision } = await lax.revision();
    expect(await firm.change(NARROWER)).toMatchObject(APPLIED);
    expect(mistakesOf(await firm.change({ filter_id, revision }))).toEqual(['shows_more']);
  });

  it("tells nothing of the earlier definition to a key that can't read it", async () => {
    const reply = await routesOf(() => strict, 'only-admin').check({ topic: base, private: true, hide: ['total'] });
    expect(mistakesOf(reply)).toContain('shows_more');
    expect(JSON.stringify(reply)).not.toMatch(/card|email|region/);
  });

  it('is compared with a change that lands during its checks', async () => {
    const sibling = { ...EU, ...LISTS, hide: ['card', 'email', 'region'], operation_id: '31' };
    stage.broker.beforeFetch = () => {
      stage.broker.beforeFetch = () => undefined;
      return lax.change(NARROWER);
    };
    expect(await firm.change(sibling)).toMatchObject({ code: 'unavailable', retryable: true });
    expect(mistakesOf(await firm.change(sibling))).toContain('shows_more');
    expect((await lax.revision()).beside).toMatchObject({ hide: NARROWER.hide });
  });

  it('is not what a retry is taken for, which gets its first outcome', async () => {
    const body = { ...NARROWER, operation_id: '32' };
    const { warnings: _, ...first } = await firm.change(body);
    await firm.change({ ...NARROWER, ...where('region == "eu" && total > 1') });
    expect(await firm.change(body)).toMatchObject({ ...first, ...APPLIED });
  });
});

describe('a deleted view that is created again', () => {
  beforeEach(async () => {
    await lax.create({ ...EU, keep: ['total'] });
    await lax.remove('?delete_topic=true');
  });

  it.each([
    ['as a private view', () => ({ topic: base, private: true })],
    ['as an ordinary view', () => ({ topic: base, private: false })],
    ['on another base', () => ({ topic: newBase(), private: true })],
  ])('is compared with what it delivered, %s', async (_, target) => {
    const body = { ...target(), ...EU };
    const hint = expect.stringContaining('no longer has `keep`');
    expect(findingOf(await lax.check(body))).toMatchObject({ level: 'mistake', hint });
    expect(mistakesOf(await firm.create(body))).toEqual(['shows_more']);
    expect(stage.broker.topics.has(name)).toBe(false);
  });

  it('counts as showing more if a release that remembers nothing has deleted it', async () => {
    const database = openSqlite(stage.env['WINNOW_CATALOG_FILE']!);
    onTestFinished(() => database.close());
    await database.write((sql) => sql.run('DELETE FROM past_views'));
    const levelOf = async (body: object) => findingOf(await lax.check({ topic: base, private: true, ...body }))?.level;
    expect([await levelOf(EU), await levelOf({ ...EU, keep: ['total'] })]).toEqual(['mistake', 'mistake']);
    expect(mistakesOf(await firm.create({ ...EU, keep: ['total'] }))).toEqual(['shows_more']);
  });

  it('shows no more with its old definition, unless that reads another base', async () => {
    const body = { ...EU, keep: ['total'] };
    expect(findingOf(await firm.create({ ...body, topic: newBase() }))?.hint).toContain('another base');
    expect(await firm.create(body)).toMatchObject(APPLIED);
  });
});

it('a name that becomes private again is compared with its last private view, whatever it was in between', async () => {
  await firm.create(EU);
  await firm.remove();
  expect([await firm.create({ ...EU, private: false }), await firm.change(ALL)]).toMatchObject([APPLIED, APPLIED]);
  await firm.remove('?delete_topic=true');
  expect(mistakesOf(await firm.create(ALL))).toEqual(['shows_more']);
  expect(await firm.create(EU)).toMatchObject(APPLIED);
});

describe('a strict service', () => {
  it('takes a change that leaves out a list, if the others hide as much', async () => {
    await firm.create({ ...EU, ...LISTS });
    const body = { ...EU, keep: ['*'], hide: ['card', 'email', 'id'] };
    expect((await firm.check(body)).findings).toMatchObject([{ level: 'note', reason: 'list_dropped' }]);
    expect(await firm.change(body)).toMatchObject(APPLIED);
  });

  it.each([
    ['path_not_found', { ...EU, keep: ['*'], hide: ['emial'] }],
    ['no_record_fits', where('regoin == "eu"')],
    ['nothing_hidden', { keep: [], hash: ['id'], private: false }],
  ])('refuses a new view with %s, even with widen, and makes no topic', async (reason, body) => {
    const reply = await firm.create({ ...body, widen: true });
    expect([reply.code, mistakesOf(reply)]).toEqual(['conflict', [reason]]);
    expect(reply.detail).toContain(findingOf(reply, reason)!.hint);
    expect(stage.broker.topics.has(name)).toBe(false);
  });

  it.each([
    ['no_acl', {}],
    ['acls_not_checked', { error: KAFKA_ERRORS.clusterForbidden }],
  ])('refuses a private view with %s', async (reason, aclReply) => {
    stage.broker.aclReply = aclReply;
    expect(mistakesOf(await firm.create(EU))).toContain(reason);
  });

  it('leaves a topic that it would take over as it is', async () => {
    stage.broker.add(name, { partitions: 1 });
    expect(mistakesOf(await firm.create(EU))).toEqual(['topic_exists']);
    expect(stage.broker.topics.get(name)!.limit).toBeFalsy();
  });

  it('overrules no finding about a private view, which a service without the setting does', async () => {
    const body = { ...where('regoin == "eu"'), overrule: ['no_record_fits'] };
    const refused = await firm.create(body);
    expect(refused).toMatchObject({ code: 'conflict', is_strict: true });
    expect(refused).not.toHaveProperty('overrule');
    expect(await lax.create({ ...body, strict_check: true })).toMatchObject({ code: 'conflict' });
    expect(await lax.create({ ...body, overrule: ['no_acl'] })).toMatchObject({ overrule: body.overrule });
    expect(stage.broker.topics.has(name)).toBe(false);
    expect(await lax.create(body)).toMatchObject(APPLIED);
  });

  it('lets a caller overrule and widen a view that is open to the readers of its base', async () => {
    expect(await firm.create({ ...where('regoin == "eu"'), ...ANY_MISTAKE, private: false })).toMatchObject(APPLIED);
    expect(await firm.check(ALL)).not.toHaveProperty('is_strict');
    expect(await firm.change(ALL)).toMatchObject(APPLIED);
  });

  it("lets a key that can't read the base only show less, pause and delete", async () => {
    const blind = routesOf(() => strict, 'only-admin');
    const misspelt = await blind.create({ ...EU, hide: ['emial'], private: false });
    expect(mistakesOf(misspelt)).toEqual(['records_not_checked']);
    expect(JSON.stringify(misspelt)).not.toContain('email');
    await lax.create({ ...EU, ...LISTS, private: false });
    expect(mistakesOf(await blind.change({ ...ALL, ...LISTS, widen: true }))).toEqual(['records_not_checked']);
    const narrowed = await blind.change(NARROWER);
    expect([narrowed.status, findingOf(narrowed, 'records_not_checked')]).toEqual(['applied', expect.anything()]);
    expect([await blind.pause(), await firm.remove()]).toMatchObject([APPLIED, APPLIED]);
  });

  it('takes the definition that a view has, and with it a new secret, whatever the checks find', async () => {
    const body = { ...EU, keep: ['*'], hide: ['emial'], hash: ['id'] };
    await lax.create({ ...body, ...ANY_MISTAKE });
    expect([await firm.create(body), await firm.change(body)]).toMatchObject([APPLIED, APPLIED]);
    const settings = { WINNOW_VIEWS_STRICT: 'true', WINNOW_VIEWS_HASH_SECRET: 't'.repeat(32) };
    const replica = await serviceWith({ ...stage.env, ...settings });
    onTestFinished(() => replica.close());
    const there = routesOf(() => replica);
    expect(mistakesOf(await there.change({ ...NARROWER, widen: true }))).toEqual(['hash_secret']);
    vi.stubEnv('WINNOW_TOKEN', 'all');
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await winnow(['view', 'change', name, '--address', replica.address])).toMatchObject({ code: 0 });
    expect(await there.change({ ...NARROWER, widen: true })).toMatchObject(APPLIED);
  });
});

it('a request that leaves out keep and shortens hash is told of both', async () => {
  await lax.create({ ...EU, keep: ['region'], hash: ['email', 'card'] });
  const reply = await lax.check({ ...EU, hash: ['email'] });
  expect(mistakesOf(reply)).toEqual(['keep_missing', 'shows_more', 'path_dropped', 'list_dropped']);
});

describe('an empty keep beside another list', () => {
  it('is a likely mistake, unless it removes the keep that the view has', async () => {
    const body = { ...EU, keep: [], hash: ['id'] };
    expect(mistakesOf(await lax.check({ ...body, topic: base }))).toEqual(['nothing_hidden']);
    const advised = await lax.check({ ...body, topic: base, keep: ['id'], sample: { max_records: 1 } });
    expect(advised).toMatchObject({
      records: [{ after: { payload_json: expect.stringMatching(/^{"id":"[\w-]{36}"}$/) } }],
    });
    await lax.create({ ...body, keep: ['total'] });
    const removal = await lax.check({ ...body, widen: true });
    expect([mistakesOf(removal), findingOf(removal)?.level]).toEqual([['keep_missing'], 'note']);
  });
});

describe('a hash context', () => {
  it('goes only with a request that names it, or that hashes no more', async () => {
    await lax.create({ ...EU, ...LISTS, hash_context: 'team' });
    expect(await lax.change({ ...EU, ...LISTS, widen: true })).toMatchObject({
      detail: expect.stringContaining('--hash-context'),
    });
    expect(await lax.change({ ...EU, hash_context: '' })).toMatchObject({ code: 'conflict' });
    expect(findingOf(await lax.check({ ...EU, ...LISTS, hash_context: '' }))?.level).toBe('mistake');
    expect(await firm.change({ ...EU, keep: ['*'], hide: ['card', 'email', 'id'], hash: [] })).toMatchObject(APPLIED);
  });
});

it('a named cel_version stays out of beside, where a replica of 0.9.0 would refuse it', async () => {
  await lax.create({ ...EU, cel_version: 1 });
  const revision = await lax.revision();
  expect(revision).toMatchObject({ cel_version: 1 });
  expect(revision.beside).not.toHaveProperty('cel_version');
});

it('prints no keep list while a hidden path is misspelt, since the list would have the field that is meant', async () => {
  const finding = findingOf(await lax.create({ ...EU, hide: ['emial'] }), 'keep_missing')!;
  expect([finding.keep, finding.hint]).toEqual([undefined, expect.not.stringContaining('email')]);
  expect(findingOf(await lax.create({ ...EU, hide: ['email'] }), 'keep_missing')!.keep).toContain('card');
});
