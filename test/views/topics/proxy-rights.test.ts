/** What Winnow says about rights that don't pass a proxy (docs/guides/kafka-listener.md "Security"). */
import { describe, expect, it } from 'vitest';
import type { BrokerSettings } from '../../../src/config/broker-url.js';
import type { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { BrokerFault } from '../../../src/connectors/remote/retries.js';
import { hostAclWarnings } from '../../../src/views/topics/host-acls.js';
import { certificateRights, logProxyRights } from '../../../src/views/topics/proxy-rights.js';
import type { AclAnswer } from '../../../src/views/topics/topic-admin.js';

const PLAIN: BrokerSettings = { addresses: [{ host: 'one', port: 9092 }] };
const SASL: BrokerSettings = { ...PLAIN, login: { mechanism: 'plain', user: 'winnow', password: 'secret' } };
const SETTINGS = { tls: { cert: 'a', key: 'b', ca: 'c' }, logins_file: '', broker: PLAIN };
const [DENY, ALLOW, READ, WRITE, CLUSTER_ACTION] = [2, 3, 3, 4, 9];

function aclOf(user: string, host: string, permissionType: number, operation = READ) {
  return { principal: `User:${user}`, host, permissionType, operation };
}

function answerWith(...acls: ReturnType<typeof aclOf>[]): AclAnswer {
  return { error: 0, resources: [{ type: 2, name: 'eu-', patternType: 4, acls }] } as unknown as AclAnswer;
}

describe('clients with certificates', () => {
  it.each([
    [PLAIN, true, 'the permissions of User:ANONYMOUS'],
    [{ ...PLAIN, tls: { cert: '/being-renewed.pem', key: '/key' } }, true, "Winnow's own permissions"],
    [SASL, false, 'has the permissions of that principal'],
    [{ ...SASL, tls: { cert: '/cert', key: '/key' } }, false, 'has the permissions of that principal'],
  ])('are told whose rights they get with the broker %j', (broker, shared, words) => {
    const rights = certificateRights({ ...SETTINGS, broker });
    expect(rights).toEqual({ shared, detail: expect.stringContaining(words) });
    expect(rights!.detail).toContain('set kafka.logins_file');
  });

  it('need no word without kafka.tls_ca, or with kafka.logins_file', () => {
    expect(certificateRights({ ...SETTINGS, tls: { cert: 'a', key: 'b' } })).toBeUndefined();
    expect(certificateRights({ ...SETTINGS, logins_file: 'logins.toml' })).toBeUndefined();
  });
});

describe('ACLs by host', () => {
  it('are named once for all their operations, and denials apart from the others', async () => {
    const acls = [aclOf('a', '10.0.0.1', ALLOW), aclOf('a', '10.0.0.1', ALLOW, WRITE), aclOf('b', '10.0.0.2', DENY)];
    expect(await hostAclWarnings(answerWith(...acls), SASL)).toEqual([
      expect.stringMatching(/^ACLs that deny .*: User:b from 10\.0\.0\.2 on topic eu-\*\. .*gets through/),
      expect.stringMatching(/^ACLs that allow .*: User:a from 10\.0\.0\.1 on topic eu-\*\. .*is refused/),
    ]);
  });

  it("leave out those for all hosts, for Winnow's login and for brokers", async () => {
    const acls = [aclOf('a', '*', DENY), aclOf('winnow', '::1', ALLOW), aclOf('kafka', '::1', ALLOW, CLUSTER_ACTION)];
    expect(await hostAclWarnings(answerWith(...acls), SASL)).toEqual([]);
  });

  it('give a short warning, however many and long they are', async () => {
    const acls = Array.from({ length: 1000 }, (_, at) => aclOf(`${at}${'x'.repeat(5000)}`, '10.0.0.1', DENY));
    const [warning] = await hostAclWarnings(answerWith(...acls), SASL);
    expect(warning).toContain('and 995 more');
    expect(warning!.length).toBeLessThan(2000);
  });
});

describe('the start-up log', () => {
  async function linesAfter(ask: (stop: AbortController) => Promise<unknown>): Promise<string[]> {
    const lines: string[] = [];
    const at = (level: string) => (_fields: object, message: string) => void lines.push(`${level}: ${message}`);
    const stop = new AbortController();
    const broker = {
      cluster: { send: async () => ask(await Promise.resolve(stop)) } as unknown as Cluster,
      stopped: stop.signal,
    };
    await logProxyRights(SETTINGS, broker, { info: at('info'), warn: at('warn') });
    expect(lines.shift()).toMatch(/^warn: Every client with a certificate/);
    return lines;
  }

  it('warns of ACLs by host', async () => {
    const lines = await linesAfter(async () => answerWith(aclOf('b', '10.0.0.2', DENY)));
    expect(lines).toEqual([expect.stringMatching(/^warn: ACLs that deny by host/)]);
  });

  it("only notes that it couldn't look", async () => {
    const forbidden = await linesAfter(async () => ({ error: KAFKA_ERRORS.clusterForbidden, resources: [] }));
    expect(forbidden).toEqual([expect.stringMatching(/^info: Couldn't look .* Describe on the cluster/)]);
    const refused = await linesAfter(() => Promise.reject(new BrokerFault('refuses the user', true)));
    expect(refused).toEqual([expect.stringMatching(/^info: Couldn't look .* refuses the user/)]);
  });

  it('says nothing of a broker without ACLs, or once the service stops', async () => {
    expect(await linesAfter(async () => ({ error: KAFKA_ERRORS.securityDisabled, resources: [] }))).toEqual([]);
    expect(await linesAfter((stop) => new Promise(() => stop.abort()))).toEqual([]);
  });
});
