/** Whom the proxy takes a connection for, and how many connections each user may have. */
import { describe, expect, it } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { METADATA, SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../../src/connectors/kafka/protocol/messages.js';
import { UserConnections } from '../../../../src/views/proxy/user-connections.js';
import { framed, HOST, listenTo, MockBroker, RawClient, text, until } from './stage.js';

const [AUTHENTICATION_FAILED, ILLEGAL_SASL_STATE, TOPIC_FORBIDDEN] = [58, 34, 29];

/** The broker refuses a message with the word `wrong`, and keeps the connection. Each Fetch is noted as a read. */
async function open(settings: Record<string, string> = {}) {
  const broker = await MockBroker.start();
  broker.answers.SaslHandshake = ({ version }) => SASL_HANDSHAKE.reply.write({ error: 0 }, version);
  broker.answers.SaslAuthenticate = ({ body, version }) =>
    SASL_AUTHENTICATE.reply.write({ error: body.includes('wrong') ? AUTHENTICATION_FAILED : 0 }, version);
  const stage = await listenTo(broker, settings, async (call) => {
    call.audit!.noteRead({ topic: 'orders' }, 1);
    return [await call.forward(call.body)];
  });
  const logIn = async (mechanism: string, messages: string[], client = new RawClient(stage.port)) => {
    await client.ask('SaslHandshake', 1, text(mechanism));
    for (const message of messages) await client.ask('SaslAuthenticate', 1, framed(Buffer.from(message)));
    return client;
  };
  return { ...stage, broker, logIn, logInAs: (user: string) => logIn('PLAIN', [`\0${user}\0secret`]) };
}

const encoded = (content: string) => Buffer.from(content).toString('base64url');
const bearer = (token: string) => `n,,\x01auth=Bearer ${token}\x01\x01`;
const jwt = (sub: string) => bearer(`e30.${encoded(JSON.stringify({ sub }))}.c2ln`);
const iam = (key: string) => bearer(encoded(`https://kafka.example/?X-Amz-Credential=${key}%2F1%2Feu`));

const isOpen = async (client: RawClient) => (await client.ask('Fetch', 4)) !== undefined;

describe("the audit's caller", () => {
  it.each([
    ['PLAIN', 'PLAIN', ['\0ann\0secret'], 'ann'],
    ['PLAIN with a line break in the name', 'PLAIN', ['\0ann\nbob\0secret'], 'ann\nbob'],
    ['PLAIN that begins like SCRAM', 'PLAIN', ['n,,n=bob,r=\0ann\0secret'], 'ann'],
    ['SCRAM', 'SCRAM-SHA-512', ['n,,n=a=2Cb=3D2C,r=1', 'proof'], 'a,b=2C'],
    ['SCRAM with the reserved part', 'SCRAM-SHA-256', [`n,,m=${'x'.repeat(2000)},n=ann,r=1`, 'proof'], 'ann'],
    ['SCRAM that takes its tokenauth back', 'SCRAM-SHA-256', ['n,,n=ann,r=1,tokenauth=true,tokenauth=no', 'p'], 'ann'],
    [
      'SCRAM with what only looks like it',
      'SCRAM-SHA-256',
      ['n,,n=ann,r=1,tokenauth=truer,TOKENAUTH=true', 'p'],
      'ann',
    ],
    ['a token behind a long nonce', 'SCRAM-SHA-256', [`n,,n=id,r=${'1'.repeat(2000)},tokenauth=TRUE`, 'proof'], null],
    ['a wrong password', 'PLAIN', ['\0ann\0wrong'], null],
    ['SCRAM without its proof', 'SCRAM-SHA-256', ['n,,n=ann,r=1'], null],
    ['SCRAM with a wrong proof', 'SCRAM-SHA-256', ['n,,n=ann,r=1', 'wrong', 'proof'], null],
    ['a delegation token', 'SCRAM-SHA-256', ['n,,n=id,r=1,tokenauth=true', 'proof'], null],
    ['OAuth with an extension', 'OAUTHBEARER', ['n,,\x01auth=Bearer abc\x01cluster=1\x01\x01', '\x01'], null],
    ['a JWT', 'OAUTHBEARER', [jwt('ann')], 'ann'],
    ['an IAM token', 'OAUTHBEARER', [iam('AKIA1')], 'AKIA1'],
    ['another mechanism in the form of PLAIN', 'GSSAPI', ['\0ann\0secret', 'more'], null],
  ])('after %s', async (_, mechanism, messages, caller) => {
    const { logIn, reads } = await open();
    await (await logIn(mechanism, messages)).ask('Fetch', 4);
    const login = caller === null ? 'unknown' : 'sasl';
    expect(reads.at(-1)).toMatchObject({ caller, login, address: HOST, client_id: 'app', via: 'kafka', outcome: 'ok' });
  });

  it('is right for each of many users who log in at the same time', async () => {
    const { logInAs, reads } = await open();
    const users = Array.from({ length: 40 }, (_, at) => `user-${at + 10}`);
    for (const client of await Promise.all(users.map(logInAs))) await client.ask('Fetch', 4);
    expect(reads.map(({ caller }) => caller)).toEqual(users);
  });

  it("is a token's owner only once the broker has gone on, if that has answered the token with a message", async () => {
    const { broker, logIn, reads } = await open();
    broker.answers.SaslAuthenticate = ({ body, version }) =>
      SASL_AUTHENTICATE.reply.write(
        body.includes('Bearer') ? { bytes: Buffer.from('{}') } : { error: AUTHENTICATION_FAILED },
        version,
      );
    await logIn('OAUTHBEARER', [jwt('ann'), '\x01']);
    const accepted = await logIn('OAUTHBEARER', [jwt('bob')]);
    for (let fetches = 0; fetches < 2; fetches++) await accepted.ask('Fetch', 4);
    expect([reads[0], reads.at(-1)]).toMatchObject([{ caller: null, outcome: 'unauthenticated' }, { caller: 'bob' }]);
  });

  it('is nobody without a login', async () => {
    const { port, reads } = await open();
    await new RawClient(port).ask('Fetch', 4);
    expect(reads).toMatchObject([{ caller: null, login: 'none' }]);
  });

  it('is nobody if the broker has no SASL, and goes on after refusing the handshake', async () => {
    const { broker, logInAs, reads } = await open();
    broker.answers.SaslHandshake = () => SASL_HANDSHAKE.reply.write({ error: ILLEGAL_SASL_STATE }, 1);
    await (await logInAs('ann')).ask('Fetch', 4);
    expect(reads.map(({ caller, outcome }) => [caller, outcome])).toEqual([
      [null, 'unauthenticated'],
      [null, 'ok'],
    ]);
  });

  it('changes with a login between two reads', async () => {
    const { port, logIn, reads } = await open();
    const client = new RawClient(port);
    await client.ask('Fetch', 4);
    await (await logIn('PLAIN', ['\0ann\0secret'], client)).ask('Fetch', 4);
    expect(reads.map(({ caller }) => caller)).toEqual([null, 'ann']);
  });

  it('stays the first user, whatever a later login claims', async () => {
    const { logIn, logInAs, reads } = await open();
    await (await logIn('PLAIN', ['\0bob\0secret'], await logInAs('ann'))).ask('Fetch', 4);
    expect(reads).toMatchObject([{ caller: 'ann' }]);
  });

  it('gets a refusal for each topic that Metadata forbids', async () => {
    const { broker, logInAs, reads } = await open();
    const client = await logInAs('ann');
    const topics = [{ name: 'orders' }, { name: 'salaries', error: TOPIC_FORBIDDEN }];
    broker.answers.Metadata = ({ version }) => METADATA.reply.write({ topics }, version);
    await client.ask('Metadata', 12);
    expect(reads).toMatchObject([{ caller: 'ann', topic: 'salaries', outcome: 'forbidden' }]);
  });
});

describe('kafka.user_connections_max', () => {
  it('closes the further connections of one user, and none of another from the same address', async () => {
    const { logInAs, warnings } = await open({ user_connections_max: '2' });
    const clients = [];
    for (const user of ['ann', 'ann', 'ann', 'bob', 'bob']) clients.push(await logInAs(user));
    expect(await Promise.all(clients.map(isOpen))).toEqual([true, true, false, true, true]);
    expect(warnings).toEqual(['the user ann has reached kafka.user_connections_max']);
  });

  it.each([
    ['OAuth users by name', ['ann', 'ann', 'ann', 'bob'].map(jwt), [true, true, false, true]],
    ['IAM users by their keys', ['AKIA1', 'AKIA1', 'AKIA1', 'AKIA2'].map(iam), [true, true, false, true]],
    ["a role's changing keys by address", ['ASIA1', 'ASIA2', 'ASIA3'].map(iam), [true, true, false]],
  ])('counts %s', async (_, tokens, expected) => {
    const { logIn } = await open({ user_connections_max: '2' });
    const clients = [];
    for (const token of tokens) clients.push(await logIn('OAUTHBEARER', [token]));
    expect(await Promise.all(clients.map(isOpen))).toEqual(expected);
  });

  it.each([
    ['OAUTHBEARER', 8],
    ['PLAIN', 2],
  ])('lets a fleet with one user of %s take %i of 10 connections, and leaves room for others', (mechanism, taken) => {
    const users = new UserConnections({ connections_max: 10, user_connections_max: 2 }, PROCESS_CLOCK);
    const connect = (caller: string, host: number) =>
      users.assign({}, { caller, address: `10.0.0.${host}` }, { mechanism, hasTemporaryKey: false });
    const refusals = Array.from({ length: 10 }, (_, host) => connect('billing', host));
    expect(refusals.slice(taken)).toEqual(
      Array(10 - taken).fill('the user billing has reached kafka.user_connections_max'),
    );
    expect(users.open).toBe(taken);
    expect(connect('ann', 0)).toBeUndefined();
  });

  it('makes room when a connection ends, and counts a second login on one connection once', async () => {
    const { proxy, logIn, logInAs } = await open({ user_connections_max: '1' });
    const first = await logIn('PLAIN', ['\0ann\0secret'], await logInAs('ann'));
    expect(await isOpen(first)).toBe(true);
    first.socket.destroy();
    await until(() => expect(proxy.connections).toBe(0));
    expect(await isOpen(await logInAs('ann'))).toBe(true);
  });

  it("bounds unknown users by address, and a claimed name takes nothing from that user's share", async () => {
    const { port, logIn, logInAs, warnings } = await open({ user_connections_max: '2' });
    await logIn('SCRAM-SHA-256', ['n,,n=ann,r=1']);
    const known = [await logInAs('ann'), await logInAs('ann')];
    expect(await isOpen(new RawClient(port))).toBe(true);
    expect(await isOpen(new RawClient(port))).toBe(false);
    expect(await Promise.all(known.map(isOpen))).toEqual([true, true]);
    expect(warnings).toEqual([`the address ${HOST} has reached kafka.user_connections_max`]);
  });
});

describe('the advice to use OAUTHBEARER', () => {
  it.each([
    ['AWS_MSK_IAM', 'wrong host', 1],
    ['AWS_MSK_IAM', 'accepted', 0],
    ['OAUTHBEARER', 'wrong', 0],
  ])('after %s with "%s" is logged %i times', async (mechanism, message, count) => {
    const { logIn, warnings } = await open();
    for (const _ of ['first', 'retry']) await logIn(mechanism, [message]);
    expect(warnings.filter((line) => line.includes('sasl.mechanism=OAUTHBEARER'))).toHaveLength(count);
  });
});
