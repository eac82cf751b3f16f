/** `assertion_file` at a real OAuth provider, which takes each assertion only once. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import Provider from 'oidc-provider';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { type BrokerSettings, readBrokerUrl, type TokenLogin } from '../../../src/config/broker-url.js';
import { tokenFor } from '../../../src/connectors/kafka/client/tokens.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

afterAll(removeFolders);

it('reads the assertion anew for each request, and says what to check if it is refused', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const client = {
    client_id: 'app',
    token_endpoint_auth_method: 'private_key_jwt',
    jwks: { keys: [publicKey.export({ format: 'jwk' })] },
    grant_types: ['client_credentials'],
    response_types: [],
  };
  const features = { clientCredentials: { enabled: true }, devInteractions: { enabled: false } };
  server.on(
    'request',
    new Provider(issuer, { clients: [client], features, ttl: { ClientCredentials: 600 } }).callback(),
  );

  const folder = newFolder();
  const options = `sasl=oauthbearer&token_url=${issuer}/token&assertion_file=${join(folder, 'jwt')}`;
  const login = (readBrokerUrl(`kafka://app@localhost?${options}`) as BrokerSettings).login as TokenLogin;
  await expect(tokenFor(login)).rejects.toMatchObject({
    message: expect.stringContaining("assertion_file can't be read"),
    isFinal: false,
  });

  for (const _ of ['first', 'renewed']) {
    const jwt = new SignJWT({ iss: 'app', sub: 'app', aud: issuer, jti: randomUUID() }).setExpirationTime('5m');
    writeUnder(folder, 'jwt', `${await jwt.setProtectedHeader({ alg: 'ES256' }).sign(privateKey)}\n`);
    (await tokenFor(login)).drop();
  }
  await expect(tokenFor(login)).rejects.toThrow(/invalid_client. Check CLIENT_ID .* assertion_file$/);
});
