/** Certificates for a service whose HTTP port has TLS, and a caller that shows them. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { request, type RequestOptions } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SecureContextOptions } from 'node:tls';
import { afterAll } from 'vitest';
import { CA_KEY_USAGE, type Identity, issueIdentity } from './certificates.js';
import { type Reply, replyTo } from './http-service.js';

/** One CA, which has issued the two others. Make it at the top of a file. Its folder lasts until that has run. */
export class HttpTls {
  readonly folder = mkdtempSync(join(tmpdir(), 'winnow-https-'));
  readonly ca = issueIdentity(this.folder, 'ca', '/CN=ca', undefined, undefined, [CA_KEY_USAGE]);
  readonly server = issueIdentity(this.folder, 'server', '/CN=winnow', this.ca, undefined, [
    'basicConstraints=CA:FALSE',
  ]);
  readonly client = issueIdentity(this.folder, 'client', '/CN=broker', this.ca);
  /** The service's settings, without and with client certificates. */
  readonly oneWay = { WINNOW_HTTP_TLS_CERT: this.server.cert, WINNOW_HTTP_TLS_KEY: this.server.key };
  readonly mutual = { ...this.oneWay, WINNOW_HTTP_TLS_CA: this.ca.cert };

  constructor() {
    afterAll(() => rmSync(this.folder, { recursive: true }));
  }

  /** The options of a client that trusts the CA. */
  showing(identity?: Identity): SecureContextOptions {
    const pair = identity && { cert: readFileSync(identity.cert), key: readFileSync(identity.key) };
    return { ca: readFileSync(this.ca.cert), ...pair };
  }
}

/** Posts JSON, or gets if there is no body. Without an agent, it has its own connection. */
export function askSecurely(url: string, options: RequestOptions, body?: string): Promise<Reply> {
  const post = body !== undefined && { method: 'POST', headers: { 'content-type': 'application/json' } };
  return replyTo(request(url, { agent: false, ...post, ...options }).end(body));
}
