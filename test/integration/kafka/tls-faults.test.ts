/** What users are told when TLS fails, and that the advice works. */
import { execSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer as createPlainServer } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { Connection } from '../../../src/client/connection.js';
import { type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { readTlsFiles } from '../../../src/config/tls-files.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { CLUSTER_METADATA } from '../../../src/connectors/kafka/client/requests.js';
import { getJson } from '../../../src/connectors/registry/request.js';
import { type Identity, makeIdentity } from '../../support/certificates.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-tls-'));
afterAll(() => rmSync(folder, { recursive: true }));
const [good, expired] = [makeIdentity(folder, 'good'), makeIdentity(folder, 'expired', -1)];

async function addressOf(identity?: Identity): Promise<string> {
  const pem = identity && readFileSync(identity.both);
  const server: Server = pem === undefined ? createPlainServer() : createServer({ cert: pem, key: pem });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `localhost:${(server.address() as AddressInfo).port}`;
}

function visit(url: string): Promise<unknown> {
  return new Cluster('main', readBrokerUrl(url) as BrokerSettings).send(undefined, CLUSTER_METADATA);
}

describe('a failed handshake', () => {
  it("says what is wrong with a broker's certificate", async () => {
    const address = await addressOf(good);
    await expect(visit(`kafkas://${address}`)).rejects.toThrow(/isn't trusted.*ca=FILE/);
    const byNumber = address.replace('localhost', '127.0.0.1');
    await expect(visit(`kafkas://${byNumber}?ca=${good.cert}`)).rejects.toThrow(/another host.*advertised.listeners/);
    await expect(visit(`kafkas://${await addressOf(expired)}?ca=${expired.cert}`)).rejects.toThrow('has expired');
  });

  it.each([
    [good, "isn't trusted .*NODE_EXTRA_CA_CERTS", /isn't trusted .*ca=FILE/],
    [undefined, 'write http:// instead of https://', /write http:/],
  ])('is explained alike for a token endpoint, a registry and the service', async (identity, advice, forRegistry) => {
    const address = await addressOf(identity);
    const url = `https://${address}`;
    const expected = new RegExp(advice);
    await expect(visit(`kafka://a:b@${address}?sasl=oauthbearer&token_url=${url}`)).rejects.toThrow(expected);
    await expect(getJson({ url, closed: new AbortController().signal, retriesMax: 0 }, '/')).rejects.toThrow(
      forRegistry,
    );
    await expect(new Connection({ address: url }).ask({ method: 'GET', path: '/' })).rejects.toThrow(expected);
  });
});

describe('a TLS file', () => {
  const shell = (command: string): unknown => execSync(command, { cwd: folder, stdio: 'pipe' });
  const faultOf = (cert: string, key: string): string => {
    try {
      readTlsFiles('Broker main', { cert: join(folder, cert), key: join(folder, key) });
      return 'none';
    } catch (thrown) {
      return (thrown as Error).message;
    }
  };
  /** Runs the command at the end of a message. Options stand in for the passwords that a user would type. */
  const follow = (message: string): unknown =>
    shell(
      message
        .split('from: ')[1]!
        .replace(/openssl \w+/, '$& -passin pass:changeit')
        .replace('-importkeystore', '$& -srcstorepass changeit -deststorepass changeit'),
    );

  it('that is missing, swapped or of another pair is named', () => {
    shell('openssl genpkey -algorithm ed25519 -out other-type.key');
    expect(faultOf('good.crt', 'missing')).toMatch(/missing can't be read \(ENOENT\)/);
    expect(faultOf('good.key', 'good.crt')).toMatch(/good.key has no certificate/);
    expect(faultOf('good.crt', 'good.crt')).toMatch(/good.crt has no private key/);
    for (const key of ['expired.key', 'other-type.key']) expect(faultOf('good.crt', key)).toMatch(/isn't that of/);
  });

  it('with a password gets a command that removes it', () => {
    shell('openssl pkey -in good.key -aes128 -passout pass:changeit -out locked.key');
    follow(faultOf('good.crt', 'locked.key'));
    expect(faultOf('good.crt', 'plain.key')).toBe('none');
  });

  it.each(['PKCS12', 'JKS', 'JCEKS'])('of the type %s gets a command that converts it', (type) => {
    for (const name of ['store.pem', 'store.p12']) rmSync(join(folder, name), { force: true });
    const passwords = '-storepass changeit -keypass changeit';
    shell(`keytool -genkeypair -keyalg EC -dname CN=a -storetype ${type} -keystore ${type} ${passwords}`);
    follow(faultOf(type, type));
    expect(faultOf('store.pem', 'store.pem')).toBe('none');
  });
});
