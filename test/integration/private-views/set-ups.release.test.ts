/** Set-ups in which a private view would be open by accident: what Winnow says, and that its advice works when followed. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';
import { writeKafkaTools } from '../../support/kafka/kafka-broker-tools.js';
import { JAVA } from '../clients/clients.js';
import { linesOf, Reader } from '../clients/reader.js';
import { Terminal } from '../docs/terminal.js';
import { eventually } from '../listener/scene.js';
import { BASE, expectRefused, fetchOf, loginOf, readAll, rightsToCreate, Stage } from './stage.js';

interface Said {
  readonly code: number;
  readonly text: string;
}

let stage: Stage;

/** Gives the tests around it a broker with these settings. */
function withBroker(...settings: string[]): void {
  beforeAll(async () => {
    const users = ['admin', 'reader', 'stranger'];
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
    .replace('READER', 'reader')
    .replace('GROUP', 'team')
    .match(/kafka-\w+ --bootstrap-server .*/g);
  expect(commands, text).not.toBeNull();
  const { folder } = stage.scene;
  const terminal = new Terminal(folder, { PATH: `${folder}:${process.env['PATH']}` });
  const lines = commands!.map((command) => `${command} --command-config admin.properties`);
  return terminal.run(lines.join('\n')).finally(() => terminal.close());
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
    await follow(refused.text);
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
  beforeAll(() => stage.grant('winnow', ['Read', 'topic', BASE], ['DescribeConfigs', 'topic', BASE]));

  it('a view without an ACL is open and is reported, until the printed command has run', async () => {
    expect(await create('bare', '--strict')).toEqual(said(2, 'No ACL matches bare'));
    expect(await create('bare')).toEqual(said(0, 'No ACL matches bare'));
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
    const { text } = await create('shared');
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
