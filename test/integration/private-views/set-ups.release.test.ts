/** Set-ups in which a private view would be open by accident: what Winnow says, and that its advice works when followed. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isAuthorized, OPERATIONS } from '../../../src/connectors/kafka/protocol/operations.js';
import { winnow } from '../../support/command.js';
import { writeKafkaTools } from '../../support/kafka/kafka-broker-tools.js';
import { JAVA } from '../clients/clients.js';
import { linesOf, Reader } from '../clients/reader.js';
import { Terminal } from '../docs/terminal.js';
import { eventually } from '../proxy/scene.js';
import { BASE, expectRefused, fetchOf, loginOf, readAll, rightsToCreate, Stage } from './stage.js';

interface Said {
  readonly code: number;
  readonly text: string;
}

let stage: Stage;

/** Gives the tests around it a broker with these settings. */
function withBroker(...settings: string[]): void {
  beforeAll(async () => {
    const users = ['admin', 'reader', 'stranger', 'shop', 'warehouse'];
    stage = await Stage.start({ users, settings: ['super.users=User:ANONYMOUS;User:admin', ...settings] });
    await stage.write('us', 'eu', 'us');
    await stage.listen();
    writeKafkaTools(stage.scene.folder);
    const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
    const login = `sasl.jaas.config=${module} required username="admin" password="${loginOf('admin').secret}";`;
    const lines = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN', login];
    writeFileSync(join(stage.scene.folder, 'admin.properties'), lines.join('\n'));
  }, 240_000);
  afterAll(() => stage.scene.stop());
}

async function run(...words: string[]): Promise<Said> {
  const { code, out, error } = await winnow([...words, '--address', stage.scene.httpAddress]);
  return { code, text: error + out };
}

function create(name: string, ...flags: string[]): Promise<Said> {
  return run('view', 'create', name, '--topic', BASE, '--where', 'region == "eu"', '--private', ...flags);
}

function check(): Promise<Said> {
  return run('kafka', 'check', stage.brokerUrl().replace(stage.brokerAddress, stage.scene.address));
}

function said(code: number, words: string): Said {
  return { code, text: expect.stringContaining(words) };
}

/** Runs each of Kafka's commands in a text as the administrator, and returns their output. */
async function follow(text: string): Promise<string> {
  const commands = text
    .replaceAll('READER', 'reader')
    .replaceAll('GROUP', 'team')
    .match(/kafka-\w+ --bootstrap-server .*/g);
  expect(commands, text).not.toBeNull();
  return inShell(commands!.map((command) => `${command} --command-config admin.properties`).join('\n'));
}

function inShell(lines: string): Promise<string> {
  const { folder } = stage.scene;
  const terminal = new Terminal(folder, { PATH: `${folder}:${process.env['PATH']}` });
  return terminal.run(lines).finally(() => terminal.close());
}

/** Returns the commands with which the guide closes a base on a cluster that is open by default. */
function stepsForOpenCluster(): string[] {
  const guide = readFileSync(new URL('../../../docs/operating/kafka-rights.md', import.meta.url), 'utf8');
  const [, block] = /## If the cluster is open by default[^]*?```\n([^]*?)\n```/.exec(guide)!;
  return block!.split(/(?<!\\)\n/);
}

/** Asks the broker what a user may do with the base. */
async function rightsOnBase(user: string): Promise<string[]> {
  const connection = await stage.connectAs(user, stage.brokerAddress);
  const asked = { Topics: [{ Name: BASE }], IncludeTopicAuthorizedOperations: true };
  const { message } = await connection.ask('Metadata', asked, 12);
  return OPERATIONS.filter((one) => isAuthorized(message['Topics'][0].TopicAuthorizedOperations, one));
}

async function expectOpen(user: string, name: string): Promise<void> {
  expect(await readAll(await stage.connectAs(user), await stage.topic(name))).toEqual(stage.values('eu'));
}

async function expectClosed(user: string, name: string): Promise<void> {
  await expectRefused(await stage.connectAs(user), await stage.topic(name));
}

describe('where only an ACL allows', () => {
  withBroker();

  it("a login that may not read the base can't create the view, until the printed command has run", async () => {
    await stage.grant('winnow', ['Describe', 'topic', BASE], ['DescribeConfigs', 'topic', BASE]);
    await stage.grant('winnow', ...rightsToCreate('team-*'));
    const refused = await create('team-first');
    expect(refused).toEqual(said(2, 'base_forbidden'));
    await follow(/.*--operation Read.*/.exec(refused.text)![0]);
    expect(await create('team-first')).toEqual(said(0, 'private'));
  });

  it('kafka check reports a login that has lost the base, with the command that mends it', async () => {
    await stage.revoke('winnow', ['Read', 'topic', BASE]);
    const checked = await check();
    expect(checked).toEqual(said(1, `may not read ${BASE}`));
    await follow(checked.text);
    expect(await check()).toEqual(said(0, 'bootstrap.servers'));
  });

  it("the printed commands list the ACLs that Winnow can't, and let one user's group in", async ({
    onTestFinished,
  }) => {
    const created = await create('team-printed');
    expect(created).toEqual(said(0, "Couldn't list the ACLs"));
    await expectClosed('reader', 'team-printed');
    expect(await follow(created.text)).toContain('name=team-, patternType=PREFIXED');
    const reader = new Reader(JAVA, stage.scene.address, 'team-printed', 'team', { login: loginOf('reader') });
    onTestFinished(() => reader.stop('SIGKILL'));
    await reader.expectLines(linesOf('team-printed', stage.orders('eu')));
    await stage.scene.expectCommitted('team', { 0: stage.end, 1: stage.end });
    await expectClosed('stranger', 'team-printed');
    await expectClosed('reader', BASE);
  });

  it('a prefix that opens a new view is named, and a denial closes it', async () => {
    await stage.grant('winnow', ['Describe', 'cluster', 'kafka-cluster']);
    await stage.grant('stranger', ['Read', 'topic', 'team-w*']);
    expect(await create('team-wide')).toEqual(said(0, 'User:stranger on team-w*'));
    expect(await run('view', 'show', 'team-wide')).toEqual(said(0, 'wide_acl'));
    await expectOpen('stranger', 'team-wide');
    await stage.grant('stranger', ['Read', 'topic', 'team-wide', 'denied']);
    await expectClosed('stranger', 'team-wide');
    expect((await run('view', 'show', 'team-wide')).text).not.toContain('wide_acl');
  });

  it('a reader of the view who may read the base is named, until the printed command has run', async () => {
    await stage.grant('reader', ['Read', 'topic', 'team-both'], ['Read', 'topic', 'all-*']);
    const created = await create('team-both');
    expect(created).toEqual(said(0, 'User:reader on all-*'));
    await follow(/.*wide_acl.*/.exec(created.text)![0]);
    await eventually(() => expectClosed('reader', BASE));
    await expectOpen('reader', 'team-both');
    expect((await run('view', 'show', 'team-both')).text).not.toContain('wide_acl');
    await stage.revoke('reader', ['Read', 'topic', BASE, 'denied']);
    await stage.revoke('reader', ['Read', 'topic', 'all-*']);
  });

  it('without API keys, anyone who reaches HTTP gets rejected records', async () => {
    const reply = await fetch(`${stage.scene.httpAddress}/v1/search`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        broker: 'kafka',
        source: { stream: 'kafka', topic: BASE },
        dialect: 'cel',
        filter_text: 'true',
      }),
    });
    expect(await reply.text()).toContain('order-us');
  });

  it("a reader's quota holds for the base, but not for a private view", async () => {
    await stage.write(...Array<string>(2000).fill('eu'));
    await stage.grant('reader', ['Read', 'topic', '*']);
    const quota = '--alter --user reader --add-config consumer_byte_rate=1000';
    await follow(`kafka-configs --bootstrap-server ${stage.brokerAddress} ${quota}`);
    const throttleMs = async (name: string): Promise<number> => {
      const reply = await (await stage.connectAs('reader')).ask('Fetch', fetchOf([await stage.topic(name)], 3), 12);
      return reply.message['ThrottleTimeMs'];
    };
    await expectOpen('reader', 'team-first');
    expect(await throttleMs('team-first')).toBe(0);
    await eventually(async () => expect(await throttleMs(BASE)).toBeGreaterThan(0));
  });
});

describe('with allow.everyone.if.no.acl.found', () => {
  withBroker('allow.everyone.if.no.acl.found=true');

  it("a base without ACLs is refused, and the guide's steps close it without locking out its clients", async () => {
    // Once the cluster has an ACL, the login can create a topic only by an ACL on that name.
    await stage.grant('winnow', ['Describe', 'cluster', 'kafka-cluster']);
    await follow((await create('first', '--strict')).text);
    await stage.grant('reader', ['Read', 'topic', 'first']);
    const asAdmin = `as_admin() { "$@" --bootstrap-server ${stage.brokerAddress} --command-config admin.properties; }`;
    const steps = stepsForOpenCluster().map((step) => step.replaceAll('--topic orders', `--topic ${BASE}`));
    for (const step of steps) {
      expect(await create('first', '--strict'), step).toEqual(said(2, 'open_base'));
      await inShell(`${asAdmin}\n${step}`);
      expect(await rightsOnBase('shop'), step).toContain('Write');
      expect(await rightsOnBase('warehouse'), step).toContain('Read');
      expect(await rightsOnBase('winnow'), step).toContain('Read');
    }
    await eventually(async () => expect(await create('first', '--strict')).toEqual(said(0, 'private')));
    await expectOpen('reader', 'first');
    await expectClosed('reader', BASE);
    const everything = await readAll(await stage.connectAs('warehouse'), await stage.topic(BASE));
    expect(everything).toEqual(stage.values('us', 'eu'));
    const login = loginOf('shop');
    const producer = [`-X sasl.username=${login.user}`, `-X sasl.password=${login.secret}`, '-X sasl.mechanism=PLAIN'];
    const kcat = `kcat -P -b ${stage.brokerAddress} -t ${BASE} -p 1 -X security.protocol=SASL_PLAINTEXT`;
    await inShell(`echo '{"region":"us"}' | ${kcat} ${producer.join(' ')}`);
  });

  it('a view without an ACL is open and is reported, until the printed command has run', async () => {
    expect(await create('bare', '--strict')).toEqual(said(2, 'No ACL matches bare'));
    expect(await create('bare')).toEqual(said(2, 'No ACL matches bare'));
    expect(await create('bare', '--overrule', 'no_acl')).toEqual(said(0, 'No ACL matches bare'));
    await expectClosed('stranger', BASE);
    await expectOpen('stranger', 'bare');
    const checked = await check();
    expect(checked).toEqual(said(1, 'no_acl'));
    await follow(checked.text);
    await expectClosed('stranger', 'bare');
    expect(await check()).toEqual(said(0, 'bootstrap.servers'));
  });

  it('a view is never open if the command of a strict refusal runs first', async () => {
    await follow((await create('careful', '--strict')).text);
    expect(await create('careful', '--strict')).toEqual(said(0, 'allow User:winnow'));
    await expectClosed('stranger', 'careful');
  });

  it('the printed commands keep a view closed after its last reader is removed, and delete its topic', async () => {
    const { text } = await create('shared', '--overrule', 'no_acl');
    await follow(text);
    await expectOpen('reader', 'shared');
    await follow(/.*User:READER.*/.exec(text)![0].replace('--add', '--remove --force'));
    for (const user of ['reader', 'stranger']) await expectClosed(user, 'shared');
    const view = stage.scene.winnow.view('shared');
    const refusal = await view.delete({ deleteTopic: true }).then(() => '', String);
    expect(refusal).toContain('Delete the view without its topic first');
    await view.delete();
    await follow(refusal);
    await eventually(() => expect(stage.scene.official.leaders('shared')).rejects.toThrow('UnknownTopic'));
  });
});

describe('where the login has no right yet', () => {
  withBroker();

  it('the commands of one refusal are enough for --strict', async () => {
    await follow((await create('first', '--strict')).text);
    const created = await create('first', '--strict');
    expect(created).toEqual(said(0, 'User:READER'));
    expect(created.text).not.toContain('--operation Create');
  });

  it('so are they if it may only describe the view', async () => {
    await stage.grant('winnow', ['Describe', 'topic', 'second']);
    const refused = await create('second');
    expect(refused).toEqual(said(2, 'it lacks DescribeConfigs, Alter, Create on second.'));
    await follow(refused.text);
    expect(await create('second', '--strict')).toEqual(said(0, 'private'));
  });
});

describe('where the login is a super user', () => {
  withBroker('super.users=User:ANONYMOUS;User:admin;User:winnow');

  it('--strict passes, because the broker names its authorizer', async () => {
    await stage.grant('reader', ['Read', 'topic', 'above']);
    expect(await create('above', '--strict')).toEqual(said(0, 'as a super user has'));
    await expectClosed('reader', BASE);
  });

  it('--strict also passes if an ACL allows it everything on topics', async () => {
    await stage.grant('winnow', ['All', 'topic', '*'], ['Describe', 'cluster', 'kafka-cluster']);
    expect(await create('explained', '--strict')).toEqual(said(0, 'private'));
  });
});

describe('after the broker has lost its authorizer', () => {
  withBroker();
  beforeAll(async () => {
    await stage.view('earlier', 'eu');
    await stage.scene.broker.restart(['authorizer.class.name=']);
  }, 240_000);

  it('kafka check reports the private view, which is now open', async () => {
    await eventually(() => expectOpen('stranger', 'earlier'));
    expect(await check()).toEqual(said(1, 'no authorizer'));
  });

  it('a new one is refused, and leaves no topic', async () => {
    expect(await create('later', '--yes')).toEqual(said(2, 'no_authorizer'));
    await expect(stage.scene.official.leaders('later')).rejects.toThrow('UnknownTopic');
  });
});
