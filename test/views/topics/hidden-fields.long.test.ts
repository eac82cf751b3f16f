/** How routes, client and commands save `keep`, `hide`, `hash` and `faults_of` (docs/contract/hidden-fields.md). */
import { createHash } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { listsIn } from '../../../src/server/catalog/views/hiding.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import { Stage } from '../proxy/view-logs/stage.js';
import { runHere } from '../../cli/run-here.js';
import { winnow } from '../../support/command.js';
import { serviceWith } from '../../support/http-service.js';

const [EU, UK] = [cel`region == "eu"`, cel`region == "uk"`];
const LISTS = { hide: ['card'], hash: ['email'] };

/** A key's name is also its secret. */
const KEYS = {
  all: `${ACTIONS.map((action) => `${action}:*/*/*`).join(' ')} scan stream:kafka/* broker:kafka/*`,
  'no-base': 'filter:admin:kafka/team/* filter:admin:kafka/broken/*',
  'no-team': 'filter:admin:*/*/* deny:filter:admin:kafka/team/*',
  'no-read': 'filter:admin:*/*/*',
};
const WINNOW_AUTH_KEYS = Object.entries(KEYS)
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');

const env = () => ({ WINNOW_AUTH_KEYS, WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) });
/** Each test makes its view under the name of the last one, which may have hidden more. */
const WIDEN = { widen: true };
const stage = new Stage({ kafka: { private_bases: 'topic*' }, env });
let base = '';

const clientOf = (token = 'all') => new Winnow({ address: stage.service.address, token });
const team = (token?: string) => clientOf(token).view('team');
const broken = (token?: string) => clientOf(token).view('broken');
const run = (words: string, input?: string) =>
  (input === undefined ? runHere : winnow)([...words.split(' '), '--address', stage.service.address], input);
const savedLists = async () => listsIn((await team().status()).revision!.beside);
const refusedWith = (text: string) => ({ code: 2, error: expect.stringContaining(text) });
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code }) => code,
  );

async function put(path: string, body: object): Promise<unknown> {
  const headers = { authorization: 'Bearer all', 'content-type': 'application/json' };
  return (await fetch(stage.service.address + path, { method: 'PUT', headers, body: JSON.stringify(body) })).json();
}

beforeEach(() => {
  base = stage.base().name;
  vi.stubEnv('WINNOW_TOKEN', 'all');
});
afterEach(async () => {
  vi.unstubAllEnvs();
  for await (const { name } of clientOf().views()) await clientOf().view(name).delete({ deleteTopic: true });
});

describe('the lists of a view', () => {
  beforeEach(async () => void (await team().create(base, { ...EU, ...LISTS }, WIDEN)));

  it('are in beside and options, so a change of them alone is a new revision', async () => {
    expect((await team().status()).revision).toMatchObject({ beside: LISTS, options: expect.stringContaining('card') });
    const more = { ...EU, ...LISTS, hide: ['card', 'iban'] };
    expect(await codeOf(team('no-base').change(more))).toBe('forbidden');
    expect(await team().change(more)).toMatchObject({ binding: { revision: 2 } });
  });

  it('outlast every replacement that names none', async () => {
    const { filters } = clientOf();
    const { filter_id } = (await team().status()).binding!;
    const revised = { filter_id, revision: (await filters.revise(filter_id, 1, EU)).revision };
    const saved = { filter_id: (await filters.register({ ...EU, name: base })).id, revision: 1 };
    for (const filter of [EU, UK, revised, saved]) {
      expect(await codeOf(team().change(filter, WIDEN))).toBe('conflict');
      expect(await codeOf(team().create(base, { ...filter, hide: [] }))).toBe('conflict');
    }
    expect(await codeOf(team().change({ ...saved, ...LISTS }))).toBe('invalid_request');
    expect(await savedLists()).toEqual(LISTS);
    await team().change({ ...saved, hide: [] }, WIDEN);
    expect(await savedLists()).toEqual({});
  });

  it('go only with widen if a replacement names only another', async () => {
    expect(await codeOf(team().change({ ...EU, hide: ['card'] }))).toBe('conflict');
    const { warnings } = await team().change({ ...EU, hide: ['card'] }, WIDEN);
    expect(warnings!.map(({ reason }) => reason)).toEqual([
      'path_not_found',
      'shows_more',
      'list_dropped',
      'not_private',
    ]);
  });

  it('replace no filter by "every record"', async () => {
    expect(await put('/v1/views/team?replace=true', LISTS)).toMatchObject({ code: 'invalid_request' });
  });

  it('reach no group, saved filter or other view', async () => {
    const { filter_id } = (await team().status()).binding!;
    const own = { filter_id, revision: 1 };
    const group = `/v1/groups/kafka/${base}/app/filter?create=true`;
    expect(await put(group, own)).toMatchObject({ code: 'conflict' });
    expect(await put(group, { dialect: 'cel', filter_text: 'true', ...LISTS })).toMatchObject({
      code: 'invalid_request',
    });
    expect(await codeOf(clientOf().filters.register({ ...EU, ...LISTS, name: 'shared' }))).toBe('invalid_request');
    expect(await codeOf(broken().create(base, own))).toBe('conflict');
  });

  it('are refused with a pass policy', async () => {
    expect(await run('view change team --fault-policy pass')).toMatchObject(refusedWith('pass'));
  });

  it.each([' --where paid --widen', ' --fault-policy drop', ' --reset-options', ''])(
    'outlast view change%s',
    async (more) => {
      expect(await run(`view change team${more}`)).toMatchObject({ code: 0 });
      expect(await savedLists()).toEqual(LISTS);
    },
  );

  it("outlast view change by a key that can't read them", async () => {
    vi.stubEnv('WINNOW_TOKEN', 'no-read');
    expect(await run('view change team --where paid --reset-options --widen')).toMatchObject(
      refusedWith('hides fields'),
    );
  });

  it('lose no path in silence if view change seems meant to add one', async () => {
    expect(await run('view change team --hide iban --strict')).toMatchObject(refusedWith('lacks card'));
    expect((await run('view change team --hide iban --hash email,card')).error).not.toContain('path_dropped');
  });

  it('are named in a finding only to a key that may read them', async () => {
    const { findings } = await clientOf('no-read').filters.check({ view: 'team' }, { ...EU, ...LISTS, hide: ['iban'] });
    expect(findings).toContainEqual(expect.objectContaining({ reason: 'path_dropped' }));
    expect(JSON.stringify(findings)).not.toContain('card');
  });

  it.each([
    ['--hide iban', true],
    ['--hide card.number', true],
    ['--hide iban --keep Card.number', true],
    ['--hide iban --keep payload', true],
    ['--hide iban --keep id', false],
    ['--hide payload.CARD', false],
    ['--hide **.card', false],
  ])('lose a path in view preview %s: %s', async (flags, isLost) => {
    const { error } = await run(`view preview team ${flags}`);
    expect(error).toContain('not_private');
    expect(/path_dropped.*--hide '?card,/.test(error)).toBe(isLost);
  });

  it('lose a path with ** that may lead into a kept field', async () => {
    await run('view change team --hide **.card --widen');
    expect((await run('view preview team --hide iban --keep user')).error).toMatch(/path_dropped.*lacks \*\*\.card/);
  });

  it('get only a note if keep loses a path', async () => {
    await run('view change team --keep id,total');
    const error = expect.stringMatching(/path_dropped.*lacks total.*no longer/);
    expect(await run('view change team --keep id --strict')).toMatchObject({ code: 0, error });
  });

  it('are a likely mistake if they both hide and hash a path', async () => {
    expect(await run('view change team --hide card,email --strict')).toMatchObject(refusedWith('hash_hidden'));
  });

  it('are replaced by their flags, as the help says', async () => {
    expect((await winnow(['view', 'change', '--help'])).out).toContain('replaces its whole list');
  });

  it('come with advice on view change --private', async () => {
    expect(await run('view change team --private')).toMatchObject(refusedWith('winnow view delete team'));
  });

  it('are emptied one by one, also for a saved filter', async () => {
    await clientOf().filters.register({ ...EU, name: base });
    expect(await run(`view change team --saved ${base} --hide=`)).toMatchObject(refusedWith("--hash ''"));
    await run('view change team --hide= --widen');
    expect(await savedLists()).toEqual({ hash: LISTS.hash });
    expect(await run(`view change team --saved ${base} --hash= --strict --widen`)).toMatchObject({ code: 0 });
    expect(await savedLists()).toEqual({});
  });

  it('are printed by show, list and delete', async () => {
    expect((await run('view show team')).out).toMatch(/hide +card\nhash +email\n[^]*note +not_private/);
    expect((await run('view list')).out).toContain('ok, hides fields');
    expect((await run('view delete team')).out).toContain('--hide card --hash email');
  });
});

describe('view create', () => {
  it('with only lists has every record, and warns once that it is not private', async () => {
    const { code, out, error } = await run(
      `view create team --topic ${base} --keep id,total --keep record.key --widen`,
    );
    expect([code, (out + error).match(/not_private/g)]).toEqual([0, ['not_private']]);
    const revision = { filter_text: 'true', beside: { keep: ['id', 'total', 'record.key'] } };
    expect(await team().status()).toMatchObject({ revision });
  });

  it("doesn't say that of a private view", async () => {
    const replies = [
      await team().create(
        base,
        { ...LISTS, keep: ['*'] },
        { ...WIDEN, private: true, overrule: ['no_acl', 'path_not_found'] },
      ),
      await team().status(),
    ];
    expect(JSON.stringify(replies)).not.toContain('not_private');
  });

  it('is not silent about an empty keep, as from a variable that is not set', async () => {
    expect(await run(`view create team --topic ${base} --keep=`)).toMatchObject({ code: 2 });
    expect((await run(`view create team --topic ${base} --where paid --keep=`)).error).toContain('nothing_hidden');
  });
});

describe('a view of faults', () => {
  const FAULTS = { faults_of: 'team' };
  beforeEach(async () => void (await team().create(base, { ...EU, ...LISTS }, WIDEN)));

  it("has the other view's base, and shows no filter", async () => {
    const { code, out, error } = await run('view create broken --faults-of team');
    expect([code, error]).toEqual([0, '']);
    expect(out).toMatch(/faults of +team.*\nstate +ok/);
    expect((await run('view list')).out).toContain('faults of team');
    const revision = { beside: FAULTS, options: expect.stringContaining('team') };
    expect(await broken().status()).toMatchObject({ ...FAULTS, topic: base, revision, problems: [] });
  });

  it('gives a retry its first outcome, although the other view is gone', async () => {
    const body = { ...FAULTS, operation_id: '77' };
    const first = await put('/v1/views/broken', body);
    expect(first).toMatchObject({ result: { ...FAULTS, topic: base } });
    await team().delete({ deleteTopic: true });
    expect(await put('/v1/views/broken', body)).toEqual(first);
  });

  it.each([
    [{ private: true }, '--private', 'invalid_request'],
    [{ filter_text: 'true' }, '--where true', 'invalid_request'],
    [{ hide: ['card'] }, '--hide card', 'invalid_request'],
    [{ fault_policy: 'drop' }, '--fault-policy drop', 'invalid_request'],
    [{ topic: 'other' }, '--topic other', 'conflict'],
    [{ faults_of: 'broken' }, '--faults-of broken', 'not_found'],
  ])('is refused with %j, and leaves no topic', async (more, flags, code) => {
    expect(await put('/v1/views/broken', { ...FAULTS, ...more })).toMatchObject({ code });
    expect(await run(`view create broken --faults-of team ${flags}`)).toMatchObject({ code: 2 });
    expect(stage.broker.topics.has('broken')).toBe(false);
  });

  it.each(['no-base', 'no-team'])('is forbidden to the key %s', async (key) => {
    expect(await codeOf(broken(key).create(base, FAULTS))).toBe('forbidden');
  });

  it('has no view of faults, and never trades places with a view that has a filter', async () => {
    await broken().create(base, FAULTS);
    await clientOf().view('other').create(base, UK);
    expect(await codeOf(clientOf().view('twice').create(base, { faults_of: 'broken' }))).toBe('conflict');
    expect(await codeOf(team().change({ faults_of: 'other' }))).toBe('conflict');
    expect(await codeOf(broken().change(EU))).toBe('conflict');
    expect(await run('view change broken --fault-policy drop')).toMatchObject(refusedWith('winnow view change team'));
    expect((await run('view change broken --faults-of other')).out).toMatch(/faults of +other/);
  });
});

describe('apply', () => {
  const FAULTS = '[views.broken]\nfaults_of = "team"\n';
  const fileWith = (lines: string) => `${FAULTS}[views.team]\ntopic = "${base}"\n${lines}\n`;
  beforeEach(async () => {
    expect(await run('apply - --widen', fileWith('hide = ["card"]\nhash = ["email"]'))).toMatchObject({ code: 0 });
  });

  it('makes a view before its view of faults, and export reads both back', async () => {
    expect(await savedLists()).toEqual(LISTS);
    const { out } = await run('export');
    expect(out).toContain(`hash = ["email"]\n\n[views.broken]\ntopic = "${base}"\nfaults_of = "team"\n`);
    expect((await run('apply - --prune', out)).out).toBe('No changes.\n');
    await team().delete();
    expect((await run('apply - --prune', (await run('export')).out)).out).toBe('No changes.\n');
  });

  it('refuses a file that has lost the lists, until it has an empty one', async () => {
    expect(await run('apply - --dry-run --prune', fileWith('filter = "true"'))).toMatchObject(refusedWith('hide = []'));
    const file = fileWith('filter = "true"\nhide = []');
    expect((await run('apply - --widen', file)).out).toMatch(
      /- hide = [^]*! .*fields that were hidden: card.*in place of hashes: email/,
    );
    expect(await savedLists()).toEqual({});
    expect((await run('apply -', file)).out).toContain('No changes.');
  });

  it('refuses a list that has lost a path, and takes empty lists with --widen', async () => {
    const apply = (lines: string, flag = '--widen') => run(`apply - ${flag}`, fileWith(`filter = "true"\n${lines}`));
    expect(await apply('hide = ["iban"]\nhash = ["email"]', '--yes')).toMatchObject(
      refusedWith('hide = ["card","iban"]'),
    );
    expect(await apply('hide = []\nhash = ["email"]')).toMatchObject({ code: 0 });
    expect(await apply('hash = []')).toMatchObject({ code: 0 });
  });

  it('tells of a new secret, which under --strict only view change alone takes', async () => {
    const replica = await serviceWith({ ...stage.env, WINNOW_VIEWS_HASH_SECRET: 't'.repeat(32) });
    onTestFinished(() => replica.close());
    const there = (words: string, input = '') => winnow([...words.split(' '), '--address', replica.address], input);
    const file = fileWith('hide = ["card"]\nhash = ["email"]');
    const error = expect.stringMatching(/hash_secret.*consumers wait/);
    expect(await there('apply -', file)).toMatchObject({ code: 0, out: expect.stringContaining('No changes.'), error });
    expect(await there('view preview team')).toMatchObject({ error });
    expect(await there('apply - --strict', `${file}fault_policy = "drop"`)).toMatchObject({ code: 2, error });
    expect(await there('view change team --fault-policy drop --strict')).toMatchObject({ code: 2, error });
    expect(await there('view change team --strict')).toMatchObject({ code: 0 });
    expect(await there('view change team --fault-policy drop --strict')).toMatchObject({ code: 0 });
  });

  it.each([
    ['a wrong path', () => fileWith('hide = ["items[0].note"]'), 'items[0].note'],
    ['lists beside a saved filter', () => fileWith('saved = "any"\nhide = ["card"]'), 'own filter'],
    ['lists of a group', () => '[groups.a.b.c]\nfilter = "true"\nhide = ["card"]', 'Only a view takes hide'],
    ['to prune a view whose faults are read', () => FAULTS, 'The file has no [views.team]'],
    ['faults of faults', () => fileWith('hide = ["a"]\n[views.again]\nfaults_of = "broken"'), 'itself a view of'],
    ['private faults', () => fileWith('hide = ["a"]\n[views.b]\nfaults_of = "team"\nprivate = true'), 'be private'],
  ])('refuses %s in a dry run', async (_, file, words) => {
    expect(await run('apply - --dry-run --prune', file())).toMatchObject(refusedWith(words));
  });
});
