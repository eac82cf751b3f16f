/** Who may make a private view, and what routes, client and commands say about it (docs/contract/views.md). */
import { createHash } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it, vi, onTestFinished } from 'vitest';
import type { CheckReport } from '../../../src/cli/admin/kafka-report.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { loadConfig } from '../../../src/config/load.js';
import { ACTIONS } from '../../../src/core/access/permission.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { type Operation, OPERATIONS } from '../../../src/connectors/kafka/protocol/operations.js';
import { until } from '../proxy/relay/stage.js';
import { LOGIN, Stage } from '../proxy/view-logs/stage.js';
import { winnow } from '../../support/command.js';

const [EU, UK, PRIVATE] = [cel`region == "eu"`, cel`region == "uk"`, { private: true }];
const [ADMIN, PREVIEW] = ['filter:admin:*/*/*', 'scan stream:kafka/* broker:kafka/*'];

/** A key's name is also its secret. */
const KEYS = {
  all: `${ACTIONS.map((action) => `${action}:*/*/*`).join(' ')} ${PREVIEW}`,
  admin: 'admin',
  publisher: `${ADMIN} ${PREVIEW}`,
  'only-admin': ADMIN,
  'no-admin': PREVIEW,
  'no-broker': `${ADMIN} scan stream:kafka/*`,
  'no-stream': `${ADMIN} scan stream:kafka/for-* broker:kafka/*`,
  denied: `${ADMIN} ${PREVIEW} deny:source:read:kafka/*/*`,
  'view-only': 'filter:read:kafka/for-guarded/*',
  reader: 'scan stream:kafka/for-* broker:kafka/for-*',
};
const WINNOW_AUTH_KEYS = Object.entries(KEYS)
  .map(([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`)
  .join(',');

const WITHOUT_ACL = { ...PRIVATE, overrule: ['no_acl'] };
const stage = new Stage({ kafka: { private_bases: 'topic*' }, env: () => ({ WINNOW_AUTH_KEYS }) });
let [base, name] = ['', ''];

const clientOf = (token = 'all') => new Winnow({ address: stage.service.address, token });
const viewFor = (token?: string) => clientOf(token).view(name);
const run = (words: string, input = '') => winnow([...words.split(' '), '--address', stage.service.address], input);
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code }) => code,
  );
const allowed = (principal: string, ...operations: Operation[]) =>
  operations.map((one) => ({ principal, host: '*', operation: OPERATIONS.indexOf(one), permissionType: 3 }));
const readBy = (principal: string) => allowed(principal, 'Read');

beforeEach(() => {
  base = stage.base().name;
  name = `for-${base}`;
  vi.stubEnv('WINNOW_TOKEN', 'all');
});
afterEach(async () => {
  vi.unstubAllEnvs();
  stage.broker.aclReply = {};
  stage.broker.ignoresAcls = false;
  stage.broker.newest.clear();
  await codeOf(viewFor().delete({ deleteTopic: true }));
});

it.each(['kafka://one:9092', 'kafkas://one:9093?cert=/a.pem&key=/a.key'])(
  'kafka.private_bases refuses %s',
  (broker) => {
    const text = `[kafka]\nlisten = "127.0.0.1:9192"\nbroker = "${broker}"\nprivate_bases = ["orders"]`;
    expect(() => loadConfig(text, {})).toThrow('kafka.private_bases: needs SASL credentials');
  },
);

describe('a broker whose newest Fetch is 12', () => {
  const TOO_OLD = /broker_too_old.* up to version 12.* Kafka 3\.1/;

  it('gets no private view, and no topic for it', async () => {
    stage.broker.newest.set('Fetch', 12);
    await expect(viewFor().check(base, PRIVATE)).rejects.toThrow(TOO_OLD);
    await expect(viewFor().create(base, EU, WITHOUT_ACL)).rejects.toThrow(TOO_OLD);
    expect(stage.broker.topics.has(name)).toBe(false);
  });

  it('has ordinary views, which fall back, and no advice to delete one to make it private', async () => {
    stage.broker.newest.set('Fetch', 12);
    await viewFor().create(base, EU);
    const fetching = { mode: 'fallback', detail: expect.stringContaining('up to version 12') };
    expect(await viewFor().status()).toMatchObject({ problems: [], fetching });
    await expect(viewFor().create(base, EU, WITHOUT_ACL)).rejects.toThrow(TOO_OLD);
    expect((await run(`view change ${name} --private`)).error).toMatch(TOO_OLD);
  });

  it('is a problem of a private view that exists already', async () => {
    await viewFor().create(base, EU, WITHOUT_ACL);
    stage.broker.newest.set('Fetch', 12);
    expect((await viewFor().status()).problems).toMatchObject([{ code: 'broker_too_old' }]);
    stage.broker.newest.set('Fetch', 13);
    expect((await viewFor().status()).problems).toEqual([]);
  });
});

describe('a private view', () => {
  it('is made and changed only by those who may read its base, as the client foretells', async () => {
    for (const key of Object.keys(KEYS)) {
      const isAllowed = key === 'all' || key === 'publisher';
      const codes = [await codeOf(viewFor(key).create(base, EU, WITHOUT_ACL)), await codeOf(viewFor(key).change(EU))];
      expect(codes, key).toEqual(isAllowed ? ['ok', 'ok'] : ['forbidden', 'forbidden']);
      expect((await clientOf(key).me()).onView(name, base, PRIVATE).change, key).toBe(isAllowed);
    }
  });

  it('stays private through changes, and switches only when it is created again', async () => {
    const view = viewFor();
    expect(await view.create(base, EU, WITHOUT_ACL)).toMatchObject(PRIVATE);
    expect([await view.change(UK, { widen: true }), await view.pause(), await view.status()]).toMatchObject([
      PRIVATE,
      PRIVATE,
      PRIVATE,
    ]);
    expect(await codeOf(view.create(base, UK))).toBe('conflict');
    await view.delete();
    expect(await view.create(base, UK)).not.toHaveProperty('private');
    expect(await codeOf(view.create(base, UK, PRIVATE))).toBe('conflict');
  });

  it.each(['fault_policy', 'foreign_policy', 'mismatch_policy'])('has no %s pass, sent or saved', async (policy) => {
    const sent = { ...EU, [policy]: 'pass' };
    const saved = { filter_id: (await clientOf().filters.register({ ...sent, name: policy })).id, revision: 1 };
    for (const filter of [sent, saved]) await expect(viewFor().create(base, filter, PRIVATE)).rejects.toThrow(policy);
    expect(stage.broker.topics.has(name)).toBe(false);
    await viewFor().create(base, EU, WITHOUT_ACL);
    for (const filter of [sent, saved]) await expect(viewFor().change(filter)).rejects.toThrow(policy);
    for (const filter of [sent, saved])
      await expect(clientOf().filters.check({ view: name }, filter)).rejects.toThrow(policy);
  });

  it('needs its base in kafka.private_bases', async () => {
    stage.broker.add('salaries');
    const refusal = { code: 'forbidden', message: expect.stringContaining('kafka.private_bases') };
    await expect(viewFor().create('salaries', EU, WITHOUT_ACL)).rejects.toMatchObject(refusal);
    await expect(clientOf().filters.check({ view: name, topic: 'salaries', ...PRIVATE })).rejects.toMatchObject(
      refusal,
    );
  });

  it.each([
    ['base_forbidden', "the login can't read", () => stage.broker.unreadable.add(`${LOGIN} ${base}`)],
    ['base_forbidden', "the login can't describe", () => stage.broker.hidden.add(`${LOGIN} ${base}`)],
    ['base_forbidden', 'no operations are told', () => stage.broker.unreported.add(base)],
    ['no_authorizer', 'security is off', () => (stage.broker.aclReply = { error: KAFKA_ERRORS.securityDisabled })],
  ])('has the problem %s if %s, and no other is made', async (code, _, spoil) => {
    await viewFor().create(base, EU, WITHOUT_ACL);
    spoil();
    const { problems } = await viewFor().status();
    expect(problems).toMatchObject([{ code }]);
    await expect(clientOf().view('another').create(base, EU, WITHOUT_ACL)).rejects.toThrow(code);
    expect(stage.broker.topics.has('another')).toBe(false);
    expect(await run('kafka check')).toMatchObject({ code: 1, out: expect.stringContaining(problems[0]!.detail) });
  });

  it("doesn't tell its base to a key that may only read it", async () => {
    await viewFor().create(base, EU, WITHOUT_ACL);
    expect(await codeOf(viewFor('reader').status())).toBe('forbidden');
    expect(await clientOf('reader').views().next()).toMatchObject({ done: true });
    expect(await viewFor('no-admin').status()).not.toHaveProperty('access');
  });
});

describe("the ACLs of a private view's base", () => {
  const ofBase = async (token?: string) => {
    const { access } = await viewFor(token).status();
    return access!.warnings.filter(({ pointer }) => pointer === '/topic');
  };

  it('are a mistake in the check, the creation, the status and kafka check if there are none', async () => {
    const open = { reason: 'open_base', hint: expect.stringContaining(`No ACL matches the base ${base}`) };
    stage.broker.withoutAcl.add(base);
    const deleting = { principal: `User:${LOGIN}`, host: '*', operation: 2, permissionType: 3 };
    stage.broker.aclReply = { resources: [{ name, patternType: 3, acls: [deleting] }] };
    const refused = await run(`view create ${name} --topic ${base} --where true --private --strict`);
    expect(refused).toMatchObject({ code: 2, error: expect.stringContaining('open_base') });
    const { warnings } = await viewFor().create(base, EU, { ...PRIVATE, overrule: ['open_base'] });
    expect(warnings!.filter(({ level }) => level !== 'note')).toMatchObject([open]);
    expect(await ofBase()).toMatchObject([open]);
    expect(await run('kafka check')).toMatchObject({ code: 1, out: expect.stringContaining('open_base') });
  });

  it('are a problem in the list, the check and the metrics once they are gone, and in none once they are back', async () => {
    const aclsOn = (...topics: string[]) => ({
      resources: topics.map((one) => ({ name: one, patternType: 3, acls: allowed(`User:${LOGIN}`, 'All') })),
    });
    const scrape = async () => {
      stage.skipTime(60_000);
      const reply = await fetch(`${stage.service.address}/metrics`, { headers: { authorization: 'Bearer admin' } });
      return (await reply.text()).match(/(?<=^winnow_)view(s|_conditions){.*} [^0]/gm);
    };
    const told = async () => {
      const { findings } = JSON.parse((await run('kafka check --json')).out) as CheckReport;
      return [(await run('view list')).out, findings.filter(({ view }) => view === name)];
    };
    stage.broker.aclReply = aclsOn(name, base);
    await viewFor().create(base, EU, WITHOUT_ACL);
    await until(async () => expect(await scrape()).toEqual(['views{state="ok"} 1']));

    stage.broker.withoutAcl.add(base);
    stage.broker.aclReply = aclsOn(name);
    await until(async () =>
      expect(await scrape()).toEqual(['views{state="broken"} 1', 'view_conditions{code="open_base"} 1']),
    );
    expect(await told()).toMatchObject([
      expect.stringContaining(' open base, private'),
      [{ code: 'open_base', severity: 'problem', detail: expect.stringContaining(`No ACL matches the base ${base}`) }],
    ]);

    stage.broker.withoutAcl.delete(base);
    stage.broker.aclReply = aclsOn(name, base);
    expect(await told()).toEqual([expect.stringContaining(' ok, private'), []]);
    await until(async () => expect(await scrape()).toEqual(['views{state="ok"} 1']));
  });

  it('are a note that names a reader of both, but not to a key without a permission on the base', async () => {
    name = 'for-guarded';
    const resources = [name, base].map((one) => ({ name: one, patternType: 3, acls: readBy('User:billing') }));
    stage.broker.aclReply = { resources };
    const named = expect.stringContaining(`User:billing on ${base}`);
    const created = await run(`view create ${name} --topic ${base} --where true --private --strict`);
    expect(created).toMatchObject({ code: 0, error: named });
    expect(await run(`view show ${name}`)).toMatchObject({ out: named });
    expect(await run('kafka check')).toMatchObject({ code: 0, out: named });
    expect(await ofBase('view-only')).toEqual([]);
  });
});

describe('the commands', () => {
  const create = (more = '') => run(`view create ${name} --topic ${base} --where true --private${more}`);

  it('refuse a view without an ACL, and print the commands that give it some', async () => {
    expect(await create()).toMatchObject({ code: 2, error: expect.stringContaining('no_acl') });
    const { code, out, error } = await create(' --yes');
    expect([code, error.match(/no_acl/g)]).toEqual([0, ['no_acl']]);
    const start = `kafka-acls --bootstrap-server ${stage.broker.address} --topic ${name} --add --allow-principal`;
    expect(out).toContain(`${start} User:${LOGIN} --operation Describe`);
    expect(out).toContain(`${start} User:READER --consumer --group GROUP`);
    expect((await run('view list')).out).toContain('no ACL, private');
    expect((await run(`view show ${name}`)).out).toMatch(/private +yes[^]*ACLs +none/);
    expect(await run('kafka check')).toMatchObject({ code: 1, out: expect.stringContaining('no_acl') });
  });

  it("list the ACLs that match, and warn of a prefix that isn't the login's", async () => {
    const resources = [
      { name, patternType: 3, acls: readBy('User:billing') },
      { name: 'for-', patternType: 4, acls: [...readBy('User:sales'), ...readBy(`User:${LOGIN}`)] },
    ];
    stage.broker.aclReply = { resources };
    const { out, error } = await create();
    expect(out).toMatch(new RegExp(`allow User:billing Read on ${name}\\nACL +allow User:sales Read on for-\\*`));
    expect(error).toMatch(/^note +wide_acl.*: User:sales on for-\*\. If/m);
    expect((await viewFor().status()).access!.warnings).toMatchObject([{ level: 'note', reason: 'wide_acl' }]);
  });

  it('warn of a broker that gives the login more than its ACLs do', async () => {
    stage.broker.aclReply = { resources: [{ name, patternType: 3, acls: readBy('User:billing') }] };
    stage.broker.ignoresAcls = true;
    const error = expect.stringMatching(/^warning +acls_not_enforced/m);
    expect(await create(' --strict')).toMatchObject({ code: 2, error });
    expect(await create()).toMatchObject({ code: 0, error });
    expect(await run('kafka check')).toMatchObject({ code: 0, out: expect.stringContaining('may not enforce') });
  });

  it('pass --strict with a super user only if the broker names its authorizer', async () => {
    onTestFinished(() => void (stage.broker.authorizer = undefined));
    stage.broker.aclReply = { resources: [{ name, patternType: 3, acls: readBy('User:billing') }] };
    stage.broker.ignoresAcls = true;
    stage.broker.authorizer = '';
    expect(await create(' --strict')).toMatchObject({ code: 2, error: expect.stringContaining('acls_not_enforced') });
    stage.broker.authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
    expect(await create(' --strict')).toMatchObject({ code: 0 });
  });

  it('name all missing rights in one refusal, each with its command', async () => {
    stage.broker.unreadable.add(`${LOGIN} ${base}`);
    stage.broker.hidden.add(`${LOGIN} ${name}`);
    stage.broker.aclReply = { error: KAFKA_ERRORS.clusterForbidden };
    const { code, error } = await create();
    const grant = `--add --allow-principal User:${LOGIN} --operation`;
    expect([code, ...error.match(/--(topic|cluster) .*/g)!]).toEqual([
      2,
      `--topic ${base} ${grant} Read`,
      `--topic ${name} ${grant} Describe --operation DescribeConfigs --operation Alter --operation Create`,
      `--cluster ${grant} Describe`,
    ]);
  });

  it.each<[Operation[], string[], string[]]>([
    [['Create', 'Alter', 'DescribeConfigs'], ['User:billing'], []],
    [['Alter', 'AlterConfigs'], ['User:billing'], [`${LOGIN} --operation Create`]],
    [['All'], [], ['READER --consumer --group GROUP', `${LOGIN} --operation Describe --group GROUP`]],
  ])('print no command for what is given: %j for the login, and the readers %j', async (own, readers, expected) => {
    const acls = [...allowed(`User:${LOGIN}`, ...own), ...readers.flatMap(readBy)];
    stage.broker.aclReply = { resources: [{ name, patternType: 3, acls }] };
    expect((await create()).out.match(/(?<=--allow-principal User:).*/g) ?? []).toEqual(expected);
    expect((await viewFor().status()).access!.commands).toHaveLength(3);
  });

  it("say so if the ACLs can't be listed", async () => {
    stage.broker.aclReply = { error: KAFKA_ERRORS.clusterForbidden };
    expect(await create()).toMatchObject({
      code: 0,
      out: expect.stringContaining("couldn't be listed"),
      error: expect.stringMatching(/acls_not_checked.*Describe on the cluster/),
    });
  });

  it('apply and export it, and refuse a file that has lost the line', async () => {
    const file = `[views.${name}]\ntopic = "${base}"\nprivate = true\nfilter = "true"\n`;
    expect(await run('apply - --overrule no_acl', file)).toMatchObject({
      code: 0,
      error: expect.stringContaining('no_acl'),
    });
    const { out } = await run('export');
    expect(out).toContain('private = true');
    expect((await run('apply -', out)).out).toContain('No changes.');
    const refused = await run('apply - --dry-run', file.replace('private = true\n', ''));
    expect(refused).toMatchObject({ code: 2, error: expect.stringContaining('is private') });
  });
});
