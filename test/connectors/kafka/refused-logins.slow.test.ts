/** What Winnow says and does when a broker refuses its own login. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Login } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { BrokerConnection } from '../../../src/connectors/kafka/client/connection.js';
import { prepareLogin } from '../../../src/connectors/kafka/client/login.js';
import { KafkaOffsetLookup } from '../../../src/connectors/kafka/client/offset-lookup.js';
import type { SendRequest } from '../../../src/connectors/kafka/client/requests.js';
import { withoutLogin } from '../../../src/connectors/kafka/client/refusal-reason.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../src/connectors/kafka/protocol/messages.js';
import type { BrokerFault } from '../../../src/connectors/remote/retries.js';

vi.mock('node:net', async (original) => ({
  ...(await original<object>()),
  connect: () => expect.unreachable('Nothing may be dialled.'),
}));

const IAM: Login = { mechanism: 'aws-iam', region: 'eu-west-1' };
const PLAIN: Login = { mechanism: 'plain', user: 'ann', password: 'hunter2' };
const AUTHENTICATION_FAILED = 58;
const ILLEGAL_SASL_STATE = 34;

/** The broker answers the login's first message with what `answer` makes of it. */
async function faultOf(login: Login, answer: (message: string) => object): Promise<BrokerFault> {
  const send: SendRequest = async ({ api, write, read }) => {
    if (api.name === 'SaslHandshake') return read(Buffer.from(SASL_HANDSHAKE.reply.write({ error: 0 }, 1)), 1);
    const { bytes } = SASL_AUTHENTICATE.request.read(Buffer.from(write(1)), 1);
    return read(Buffer.from(SASL_AUTHENTICATE.reply.write(answer(Buffer.from(bytes).toString()), 1)), 1);
  };
  const logIn = await prepareLogin(login);
  return logIn(send).then(
    () => expect.unreachable(),
    (fault: BrokerFault) => fault,
  );
}

const refusal = (errorMessage: string): object => ({ error: AUTHENTICATION_FAILED, errorMessage });

it.each([IAM, PLAIN, { ...PLAIN, mechanism: 'scram-sha-512' } as const])(
  "$mechanism carries the broker's reason",
  async (login) => {
    const reason = '[0b9c8a52-6f0e-4c1b-9d57-3a5e2f7c1d44]: Access denied';
    expect((await faultOf(login, () => refusal(reason))).message).toContain(`. The broker says: "${reason}"`);
  },
);

it("carries the reason in OAuth's challenge", async () => {
  const { message } = await faultOf(IAM, () => ({ error: 0, bytes: Buffer.from('{"status":"invalid_token"}') }));
  expect(message).toMatch(/kafka-cluster:Connect.*invalid_token/);
});

it('repeats no password, token or part of a token', async () => {
  for (const login of [IAM, PLAIN]) expect((await faultOf(login, refusal)).message).not.toContain('says');
  expect((await faultOf(IAM, (sent) => refusal(`Bad ${sent.slice(20, 120)}`))).message).toMatch(/"Bad \*\*\*"$/);
});

it.each([AUTHENTICATION_FAILED, ILLEGAL_SASL_STATE])('repeats no short token with error %i', async (error) => {
  const file = join(import.meta.dirname, '../../support/kafka/bystander.jwt');
  const token = readFileSync(file, 'utf8').trim();
  const login: Login = { mechanism: 'oauthbearer', extensions: [], source: { file } };
  const { message } = await faultOf(login, () => ({ error, errorMessage: `Unknown token ${token}` }));
  expect(message).not.toContain('Unknown token');
});

it('can leave the reason out for an assistant', async () => {
  const { message } = await faultOf(PLAIN, () => refusal('No user "ann" here'));
  expect(withoutLogin(`${message}.`)).toMatch(/in the broker's URL or client file\.$/);
});

it('cuts a long reason, and escapes its controls', async () => {
  const { message } = await faultOf(PLAIN, () => refusal(`a\nb\u001b${'word '.repeat(5000)}`));
  expect(message).toMatch(/says: "a b\\u001b[word ]{296}…"$/);
});

it('tries again if MSK takes no more logins just now', async () => {
  for (const _ of ['first', 'second'])
    expect(await faultOf({ ...IAM, region: 'busy' }, () => refusal('[1]: Too many connects'))).toMatchObject({
      isFinal: false,
    });
});

it("starts a broker's time to answer only once the keys are found", async () => {
  vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);
  const deadlines = vi.spyOn(AbortSignal, 'timeout');
  onTestFinished(() => void [vi.unstubAllEnvs(), deadlines.mockRestore()]);
  const login = { ...IAM, region: 'keyless' };
  const cluster = new Cluster('main', { addresses: [{ host: '127.0.0.1', port: 9 }], login });
  const lookup = new KafkaOffsetLookup(cluster, new AbortController().signal);
  await expect(lookup.fetchCommits('group', 'orders')).rejects.toThrow('needs AWS keys');
  expect(deadlines).not.toHaveBeenCalled();
});

it('signs each login anew', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const sent = new Set<string>();
  for (const _ of ['first', 'second']) {
    await faultOf(IAM, (message) => refusal(`${sent.add(message).size}: Too many connects`));
    vi.setSystemTime(Date.now() + 1000);
  }
  expect(sent.size).toBe(2);
});

it.each([
  IAM,
  { mechanism: 'oauthbearer', extensions: [], source: { url: '', client: '', assertionFile: '', form: {} } } as const,
])('$mechanism goes to no advertised broker beyond this machine without TLS', async (login) => {
  const opened = BrokerConnection.open({ host: 'broker.invalid', port: 9092 }, { login, tls: undefined });
  await expect(opened).rejects.toMatchObject({ message: expect.stringContaining('needs TLS'), isFinal: true });
});
