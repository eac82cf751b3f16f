/** A caller of a channel, for tests. It keeps a queue of unanswered messages, as a broker does. */
import { once } from 'node:events';
import type { SecureContextOptions } from 'node:tls';
import { WebSocket } from 'ws';
import { decodeMsgpack, encodeMsgpack } from '../../src/api/msgpack.js';

export const CHANNEL_WORKER = new URL('../../dist/test/support/channel-worker.js', import.meta.url);

export interface TestChannel {
  readonly socket: WebSocket;
  /** Resolves with the close code. */
  readonly closed: Promise<number>;
  /** Sends a message, as it is if it is text or bytes. Resolves with its reply, or with `closed`. */
  send(message: object | string, encoding?: 'json' | 'msgpack'): Promise<any>;
}

/** Rejects with the status and the problem if the handshake is refused. */
export async function openChannel(
  { port }: { readonly port: number },
  headers: Record<string, string> = {},
  query = 'stream=s&topic=t',
  tls?: SecureContextOptions,
): Promise<TestChannel> {
  const socket = new WebSocket(`${tls ? 'wss' : 'ws'}://127.0.0.1:${port}/v1/channel?${query}`, { headers, ...tls });
  const unanswered: ((reply: unknown) => void)[] = [];
  socket.on('message', (bytes: Buffer, isBinary) =>
    unanswered.shift()!(isBinary ? decodeMsgpack(bytes) : JSON.parse(bytes.toString())),
  );
  socket.on('unexpected-response', async (_request, response) => {
    const problem: unknown = JSON.parse(Buffer.concat(await response.toArray()).toString());
    socket.emit('error', Object.assign(new Error('refused'), { status: response.statusCode, problem }));
  });
  await once(socket, 'open');
  const closed = new Promise<number>((resolve) => socket.on('error', () => undefined).once('close', resolve));
  void closed.then(() => unanswered.splice(0).forEach((resolve) => resolve('closed')));
  const send: TestChannel['send'] = (message, encoding = 'json') => {
    const isRaw = typeof message === 'string' || message instanceof Uint8Array;
    const binary = encoding === 'msgpack';
    socket.send(isRaw ? message : binary ? encodeMsgpack(message) : JSON.stringify(message), { binary });
    return new Promise((resolve) => unanswered.push(resolve));
  };
  return { socket, closed, send };
}

export function add(id: string, text: string, more: object = {}): { add: object } {
  return { add: { id, dialect: 'cel', filter_text: text, ...more } };
}

/** A batch with one record for each payload. A string is taken as it is, and anything else as JSON. */
export function batch(...payloads: unknown[]): { records: object[] } {
  return { records: payloads.map((one) => ({ payload_text: typeof one === 'string' ? one : JSON.stringify(one) })) };
}

/** Returns a batch's matches as offsets by id. */
export function matchesOf(reply: { matches: { id: string; offsets: number[] }[] }): Record<string, number[]> {
  const byId = Object.fromEntries(reply.matches.map(({ id, offsets }) => [id, offsets]));
  if (Object.keys(byId).length < reply.matches.length) throw new Error('a filter is listed twice');
  return byId;
}
