/** Which clients the proxy admits while the broker's ACLs change, or can't be listed. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { KafkaProxySettings } from '../../../src/config/kafka-proxy-settings.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { BrokerFault } from '../../../src/connectors/remote/retries.js';
import { isFromThisMachine } from '../../../src/core/dual-stack.js';
import { type GuardedClient, RightsGuard } from '../../../src/views/proxy/rights-guard.js';

const ACL = { principal: 'User:ann', host: '10.0.0.5', operation: 3, permissionType: 2 };
const NO_ACLS = { error: KAFKA_ERRORS.none, resources: [] };
const DENIAL = { ...NO_ACLS, resources: [{ type: 2, name: 'orders', patternType: 3, acls: [ACL] }] };
const WITHOUT_LOGIN = { hasLogin: false, isLocal: true };

let answer: object;
let listings: number;

beforeEach(() => {
  [answer, listings] = [NO_ACLS, 0];
  vi.useFakeTimers();
  const send = vi.spyOn(Cluster.prototype, 'send').mockImplementation(async () => {
    listings += 1;
    if (answer instanceof BrokerFault) throw answer;
    return answer;
  });
  return () => {
    send.mockRestore();
    vi.useRealTimers();
  };
});

function openGuard(tls?: { ca: string }): RightsGuard {
  const settings = { tls, broker: { addresses: [{ host: '127.0.0.1', port: 1 }] } } as unknown as KafkaProxySettings;
  const guard = new RightsGuard(settings, { nowMs: Date.now }, (fault) => expect.unreachable(String(fault)));
  onTestFinished(() => guard.close());
  return guard;
}

function createClient(more: Partial<GuardedClient> = {}) {
  const connection = new AbortController();
  const end = vi.fn(() => connection.abort());
  const login = { hasLogin: true, user: 'ann' };
  return {
    clientId: 'app',
    address: '10.0.0.5',
    isLocal: false,
    ...login,
    ...more,
    disconnected: connection.signal,
    end,
  };
}

it('ends an open connection within a second of a denial, and names the client until it is admitted again', async () => {
  const [guard, client] = [openGuard(), createClient()];
  await guard.admit(client);
  answer = DENIAL;
  await vi.advanceTimersByTimeAsync(1000);
  expect(client.end).toHaveBeenCalledOnce();
  expect(guard.listRefused()).toEqual([
    { client_id: 'app', address: '10.0.0.5', reason: expect.stringContaining('denies') },
  ]);
  answer = NO_ACLS;
  await vi.advanceTimersByTimeAsync(1);
  await guard.admit(createClient());
  expect(guard.listRefused()).toEqual([]);
});

it('keeps connections through 30 s without an answer, and no longer', async () => {
  const [guard, client] = [openGuard(), createClient()];
  await guard.admit(client);
  answer = new BrokerFault("can't be reached");
  await vi.advanceTimersByTimeAsync(29_000);
  expect(client.end).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(2000);
  expect(client.end).toHaveBeenCalledOnce();
});

it('lists the ACLs once for clients that connect together, and not at all while no connection depends on them', async () => {
  const guard = openGuard();
  await guard.admit(createClient({ isLocal: true }));
  await vi.advanceTimersByTimeAsync(5000);
  expect(listings).toBe(0);
  const clients = [createClient(), createClient()];
  await Promise.all(clients.map((client) => guard.admit(client)));
  for (const client of clients) client.end();
  await vi.advanceTimersByTimeAsync(5000);
  expect(listings).toBe(1);
});

it('admits a certificate without a login only if the broker says that it has no authorizer', async () => {
  for (answer of [NO_ACLS, { error: KAFKA_ERRORS.clusterForbidden }, new BrokerFault('refuses the user')])
    await expect(openGuard({ ca: 'ca.pem' }).admit(createClient(WITHOUT_LOGIN))).rejects.toThrow('kafka.logins_file');
  answer = { error: KAFKA_ERRORS.securityDisabled };
  await expect(openGuard({ ca: 'ca.pem' }).admit(createClient(WITHOUT_LOGIN))).resolves.toBeUndefined();
});

it.each([
  ['127.0.0.1', '127.0.0.2', true],
  ['::ffff:127.0.0.1', '::ffff:127.0.0.1', true],
  ['::1', '::1', true],
  ['10.0.0.9', '10.0.0.9', true],
  ['10.0.0.5', '10.0.0.9', false],
  ['127.0.0.2', '127.0.0.2', false],
  [undefined, undefined, false],
])('a client at %s that connects to %s is on this machine: %s', (remoteAddress, localAddress, isLocal) => {
  expect(isFromThisMachine({ remoteAddress, localAddress })).toBe(isLocal);
});
