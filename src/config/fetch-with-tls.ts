/** Like `fetch`, but it can take a CA and a client certificate, and knows `HTTPS_PROXY`. It follows no redirect. */
import type { IncomingMessage } from 'node:http';
import type { TlsOptions } from '../core/tls/options.js';
import { givenProxy } from './proxy-variables.js';

export interface HttpRequest {
  readonly method?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** The part of a `Response` that is read. */
export interface HttpReply {
  readonly status: number;
  readonly headers: Headers;
  readonly body: AsyncIterable<Uint8Array> | null;
}

/** Node's agent pools connections by their TLS options, so none is used with a certificate other than its own. */
export async function fetchWithTls(
  url: string,
  { body, ...options }: HttpRequest & { readonly signal: AbortSignal },
  tls?: TlsOptions,
): Promise<HttpReply> {
  if ((tls === undefined && givenProxy() === undefined) || new URL(url).protocol === 'http:')
    return fetch(url, { ...options, body: body ?? null, redirect: 'manual' });
  const { request } = await import('node:https');
  const { POOLED_AGENT, ProxyAgent } = await import('./proxy-agent.js');
  // The agent's pool doesn't separate connections by `checkServerIdentity`. So a connection that skips the host name
  // check gets its own agent, where no other request can reuse it.
  const anyHost = tls?.acceptsAnyHost && { checkServerIdentity: () => undefined, agent: new ProxyAgent() };
  // The pool also ignores `allowPartialTrustChain`, but it does separate connections by `sessionIdContext`.
  const partial = tls?.allowPartialTrustChain && { sessionIdContext: 'partial chain' };
  // Node would send the body of a DELETE without its length, so the server would take it for the next request.
  const length = body && { 'content-length': Buffer.byteLength(body) };
  // `fetch` sends a User-Agent too, and web firewalls refuse a request without one.
  const sent = {
    ...options,
    connectSignal: options.signal,
    headers: { 'user-agent': 'node', ...length, ...options.headers },
  };
  const reply = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { agent: POOLED_AGENT, ...tls, ...anyHost, ...partial, ...sent }, resolve)
      .on('error', reject)
      .end(body);
  });
  const headers = new Headers(Object.entries(reply.headers).map(([name, value]) => [name, String(value)]));
  return { status: reply.statusCode!, headers, body: reply };
}

/** Reads a reply's body. Returns undefined as soon as the body has more than `bytesMax` bytes. */
export async function readText({ body }: HttpReply, bytesMax: number): Promise<string | undefined> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > bytesMax) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
