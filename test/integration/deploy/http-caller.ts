/** A caller of the HTTP API that does the same over HTTP/1.1 and HTTP/2, and controls when its body is sent. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent as PlainAgent, type IncomingHttpHeaders, request } from 'node:http';
import { connect } from 'node:http2';
import { Agent as SecureAgent } from 'node:https';
import type { Readable, Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { onTestFinished } from 'vitest';
import type { Variables } from './host.js';

export interface Endpoint {
  readonly address: string;
  /** The file of the CA, for an address with TLS. */
  readonly ca?: string;
  readonly isHttp2?: boolean;
}

export interface Exchange {
  readonly upload: Writable;
  /** Resolves when the reply's headers have arrived. */
  readonly reply: Promise<{ status: number; headers: IncomingHttpHeaders; body: Readable }>;
  /** Closes the connection, or in HTTP/2 resets the stream. */
  leave(): void;
}

export interface WholeReply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Begins a request on a new connection, which asks for keep-alive and ends with the test. */
export function begin(endpoint: Endpoint, method: string, path: string, given: Variables = {}): Exchange {
  const headers = { 'content-type': 'application/json', ...given };
  const trust = endpoint.ca === undefined ? {} : { ca: readFileSync(endpoint.ca) };
  // A connection may break after its reply. An earlier error rejects `reply`.
  const ignore = (): void => undefined;
  if (endpoint.isHttp2) {
    const session = connect(endpoint.address, trust).on('error', ignore);
    onTestFinished(() => session.destroy());
    const stream = session.request({ ':method': method, ':path': path, ...headers }, { endStream: false });
    const reply = once(stream, 'response').then(([head]) => ({ status: head[':status'], headers: head, body: stream }));
    reply.catch(ignore);
    return { upload: stream.on('error', ignore), reply, leave: () => stream.destroy(new Error('The caller left.')) };
  }
  const agent = new (endpoint.ca === undefined ? PlainAgent : SecureAgent)({ keepAlive: true, ...trust });
  onTestFinished(() => agent.destroy());
  const upload = request(endpoint.address + path, { method, headers, agent }).on('error', ignore);
  const reply = once(upload, 'response').then(([body]) => ({ status: body.statusCode, headers: body.headers, body }));
  reply.catch(ignore);
  return { upload, reply, leave: () => upload.destroy() };
}

export async function readWhole({ reply }: Exchange): Promise<WholeReply> {
  const { status, headers, body } = await reply;
  const bytes = await buffer(body);
  return { status, headers, text: (headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes).toString() };
}

/** Sends a whole request, and returns its whole reply. */
export function send(
  endpoint: Endpoint,
  method: string,
  path: string,
  body: string | Uint8Array = '',
  headers: Variables = {},
): Promise<WholeReply> {
  const exchange = begin(endpoint, method, path, { 'content-length': `${Buffer.byteLength(body)}`, ...headers });
  exchange.upload.end(body);
  return readWhole(exchange);
}
