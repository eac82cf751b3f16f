/** Tokens for OAUTHBEARER, from an endpoint that works, fails or misbehaves. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type BrokerSettings, readBrokerUrl, type TokenLogin } from '../../../src/config/broker-url.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { tokenFor } from '../../../src/connectors/kafka/client/tokens.js';
import { TokenServer } from '../../support/kafka/token-server.js';

describe('a token from an endpoint', () => {
  let server: TokenServer;
  let login: TokenLogin;
  const loginOf = (url: string): TokenLogin => (readBrokerUrl(url) as BrokerSettings).login as TokenLogin;
  const textAt = async (seconds: number): Promise<string> => {
    vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(seconds * 1000);
    return (await tokenFor(login)).text;
  };

  beforeEach(async () => {
    server = await TokenServer.start();
    login = loginOf(`${server.brokerUrl('host')}&scope=read+write&audience=kafka`);
  });

  afterEach(async () => {
    vi.restoreAllMocks();
    await server.stop();
  });

  it('is shared between connections, and renewed before it expires', async () => {
    const [first, second] = await Promise.all([textAt(0), textAt(0)]);
    expect([second, await textAt(479)]).toEqual([first, first]);
    expect(server.requests).toEqual([{ grant_type: 'client_credentials', scope: 'read write', audience: 'kafka' }]);
    expect(await textAt(480)).not.toBe(first);
  });

  it('is used to its end while the endpoint is down', async () => {
    const first = await textAt(0);
    server.answer = (reply) => reply.writeHead(503).end('<html>');
    expect(await textAt(599)).toBe(first);
    await expect(textAt(600)).rejects.toMatchObject({ message: expect.stringContaining('503'), isFinal: false });
    server.answer = undefined;
    expect(await textAt(601)).not.toBe(first);
  });

  it('gets a second chance after a refusal only if it was an old one', async () => {
    await tokenFor(login);
    expect((await tokenFor(login)).drop()).toBe(true);
    expect((await tokenFor(login)).drop()).toBe(false);
    expect(server.requests).toHaveLength(2);
  });

  it('names wrong credentials, and repeats nothing else of the reply', async () => {
    await expect(tokenFor(loginOf(server.brokerUrl('host', 'wrong')))).rejects.toMatchObject({
      message:
        'needs a token, but the token endpoint refuses with invalid_client. Check CLIENT_ID:SECRET in the URL or client file',
      isFinal: true,
    });
  });

  it.each([
    ['a redirect', 307, ''],
    ['no JSON', 200, '<html>'],
    ['null', 200, 'null'],
    ['a separator in the token', 200, '{"access_token": "a\\u0001b=c"}'],
    ['a huge token', 200, JSON.stringify({ access_token: 'a'.repeat(600_000) })],
  ])('is refused if the reply has %s', async (_, status, body) => {
    server.answer = (reply) => reply.writeHead(status, { location: '/other' }).end(body);
    await expect(tokenFor(login)).rejects.toThrow(`status ${status} and no token`);
    expect(server.requests).toHaveLength(1);
  });

  it('is worth another try if the endpoint hangs up or says nothing', async () => {
    server.answer = (reply) => reply.destroy();
    await expect(tokenFor(login)).rejects.toMatchObject({ message: expect.stringMatching(/reached/), isFinal: false });
    const late = new AbortController();
    vi.spyOn(AbortSignal, 'timeout').mockReturnValue(late.signal);
    server.answer = () => late.abort();
    await expect(tokenFor(login)).rejects.toMatchObject({ message: expect.stringMatching(/within/), isFinal: false });
  });
});
