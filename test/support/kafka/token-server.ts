/** An OAuth token endpoint on loopback. It signs JWTs for one client, as an identity provider would. */
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

export const ISSUER = 'winnow-tests';
const SECRET = 'hunter2+/:µ';

export class TokenServer {
  /** The forms of all requests. */
  readonly requests: Record<string, string>[] = [];
  lifeS = 600;
  /** Answers instead of the usual reply. */
  answer: ((reply: ServerResponse) => void) | undefined;
  readonly #keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  readonly #server = createServer((request, reply) => void this.#serve(request, reply));

  static async start(): Promise<TokenServer> {
    const tokens = new TokenServer();
    await once(tokens.#server.listen(0, '127.0.0.1'), 'listening');
    return tokens;
  }

  /** The JWKS file that a broker checks signatures with. */
  get keySet(): string {
    return JSON.stringify({ keys: [{ ...this.#keys.publicKey.export({ format: 'jwk' }), kid: 'one', use: 'sig' }] });
  }

  /** The URL of a broker whose tokens come from here. */
  brokerUrl(address: string, secret = SECRET): string {
    const { port } = this.#server.address() as AddressInfo;
    return `kafka://winnow:${encodeURIComponent(secret)}@${address}?sasl=oauthbearer&token_url=http://127.0.0.1:${port}/token`;
  }

  token(audience = 'kafka'): string {
    const now = Math.floor(Date.now() / 1000);
    const claims = {
      iss: ISSUER,
      sub: 'winnow',
      aud: audience,
      iat: now,
      exp: now + this.lifeS,
      jti: Math.random() + '',
    };
    const parts = [{ alg: 'ES256', kid: 'one' }, claims].map((part) => Buffer.from(JSON.stringify(part)));
    const signed = parts.map((part) => part.toString('base64url')).join('.');
    const signature = sign('sha256', Buffer.from(signed), { key: this.#keys.privateKey, dsaEncoding: 'ieee-p1363' });
    return `${signed}.${signature.toString('base64url')}`;
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await once(this.#server.close(), 'close');
  }

  async #serve(request: IncomingMessage, reply: ServerResponse): Promise<void> {
    const form = Object.fromEntries(new URLSearchParams(await text(request)));
    this.requests.push(form);
    if (this.answer !== undefined) return this.answer(reply);
    if (request.headers.authorization === `Basic ${btoa(`winnow:${encodeURIComponent(SECRET)}`)}`)
      reply.end(JSON.stringify({ access_token: this.token(form['audience']), expires_in: this.lifeS }));
    else reply.writeHead(401).end(JSON.stringify({ error: 'invalid_client', error_description: SECRET }));
  }
}
