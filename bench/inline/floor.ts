/**
 * The floor of an inline scan: bare Fastify hands each body to a Piscina worker, which returns its last twentieth.
 * Nothing is decoded or logged. This file is both the server and its worker, and starts and stops like `winnow serve`.
 */
import { availableParallelism } from 'node:os';
import { isMainThread } from 'node:worker_threads';
import { move, Piscina } from 'piscina';

export default function lastTwentieth(body: Uint8Array): unknown {
  return move(body.slice(-Math.ceil(body.length / 20)));
}

if (isMainThread) {
  const { fastify } = await import('fastify');
  const threads = availableParallelism();
  const pool = new Piscina({ filename: import.meta.url, minThreads: threads, maxThreads: threads });
  const server = fastify({ bodyLimit: 2 ** 26 });
  server.removeAllContentTypeParsers();
  server.addContentTypeParser('*', { parseAs: 'buffer' }, (_, body, done) => done(null, body));
  server.post<{ Body: Buffer<ArrayBuffer> }>('/v1/scan', async ({ body }) => {
    // A small body lies in Node's shared pool, which can't be transferred.
    const own = body.length === body.buffer.byteLength ? body : new Uint8Array(body);
    const part: Uint8Array = await pool.run(own, { transferList: [own.buffer] as never });
    return Buffer.from(part.buffer);
  });
  process.once('SIGTERM', () => process.exit(0));
  console.log(JSON.stringify({ msg: 'listening', address: await server.listen({ host: '127.0.0.1', port: 0 }) }));
}
