/**
 * The floor of an inline scan: bare Fastify hands each body to a Piscina worker, which returns its last twentieth.
 * With `FLOOR_UNPACKS`, the worker first unpacks the body's zstd batches. Nothing is decoded or logged.
 *
 * This file is both the server and its worker, and starts and stops like `winnow serve`.
 */
import { availableParallelism } from 'node:os';
import { isMainThread } from 'node:worker_threads';
import { move, Piscina } from 'piscina';
import { RECORDS_AT } from '../../../src/engine/segment/kafka/layout.js';
import { UnpackedBytes } from '../../../src/engine/segment/unpacked-bytes.js';
import { unpackZstd } from '../../../src/engine/segment/kafka/zstd.js';

const ZSTD_MAGIC = Buffer.of(0x28, 0xb5, 0x2f, 0xfd);
/** A batch's length stands after its offset, and counts from the byte after itself. */
const [LENGTH_AT, LENGTH_FROM] = [8, 12];
const unpacked = process.env['FLOOR_UNPACKS'] ? new UnpackedBytes() : undefined;

export default function lastTwentieth(body: Uint8Array): unknown {
  if (unpacked !== undefined) unpackAll(Buffer.from(body.buffer, body.byteOffset, body.length), unpacked);
  return move(body.slice(-Math.ceil(body.length / 20)));
}

function unpackAll(body: Buffer, into: UnpackedBytes): void {
  let start = body.indexOf(ZSTD_MAGIC);
  if (start < 0) throw new Error('The body has no zstd.');
  while (start >= 0) {
    const batchAt = start - RECORDS_AT;
    const end = batchAt + LENGTH_FROM + body.readInt32BE(batchAt + LENGTH_AT);
    const fault = unpackZstd(body, start, end, 2 ** 26, into, true);
    if (fault !== '') throw new Error(fault);
    start = body.indexOf(ZSTD_MAGIC, end);
  }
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
