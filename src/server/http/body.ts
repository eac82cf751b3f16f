/**
 * Reads request bodies up to a size limit and decodes them by content type (docs/reference/http.md "Encodings").
 *
 * We don't use Fastify's reader, for three reasons:
 * - An oversized body should get an error reply, not a closed connection. The server drains the rest afterwards.
 * - A shutdown must be able to interrupt an upload.
 * - Inline segments should be copied only once on their way to the workers.
 *
 * Invariant: on every route, a body over SMALL_BODY_BYTES_MAX is read only while the request holds an admission slot
 * and a share of `admission.inline_bytes_max`.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';
import { copyBytes } from '../../core/copy-bytes.js';
import { Refusal, type Problem } from '../../core/error-codes.js';
import { FREED_CHUNK_BYTES_MIN, freeBytes } from '../../core/free-bytes.js';
import { SMALL_BODY_BYTES_MAX } from '../../core/limits/service-limits.js';
import type { BodyMemory } from '../run/body-memory.js';
import { JSON_TYPE, MSGPACK_TYPE } from './accept.js';
import type { AppOptions } from './app-options.js';
import { decodeBody } from './decode-body.js';
import { KnownFilters } from './known-filters.js';
import { unsupportedMediaType } from './problem-reply.js';
import type { RequestTrace } from './trace.js';
import type { Runner } from '../run/runner.js';
import { bytesIn } from '../../engine/body/segment-room.js';

/** The share of `http.request_timeout` for which a request may wait for body memory. The rest is for the upload. */
const MEMORY_WAIT_SHARE = 1 / 2;

/** Registers readers for JSON and MessagePack and removes all others. `begin` is called just before a body is read. */
export function addBodyReaders(
  app: FastifyInstance,
  { config: { http }, runner }: Pick<AppOptions, 'config' | 'runner'>,
  begin: (request: FastifyRequest) => void,
): void {
  const readers = [
    { type: JSON_TYPE, limit: http.json_body_max, isMsgpack: false },
    { type: MSGPACK_TYPE, limit: http.msgpack_body_max, isMsgpack: true },
  ];
  const knownFilters = new KnownFilters();
  app.removeAllContentTypeParsers();
  for (const { type, limit, isMsgpack } of readers) {
    app.addContentTypeParser(type, async (request: FastifyRequest, body: FastifyRequest['raw']) => {
      if (isEncoded(request.headers)) throw new Refusal(unsupportedMediaType());
      const announced = Number(request.headers['content-length'] ?? 0);
      if (announced > limit) throw new Refusal(tooLarge(limit, announced));
      const { trace } = request;
      const { stopped } = runner();
      const bytes = new BodyBytes(announced, limit, trace.bodyMemory);
      const waitEndsAtMs = trace.arrivedAtMs + http.request_timeout * MEMORY_WAIT_SHARE;
      if (announced > SMALL_BODY_BYTES_MAX) await admitLargeBody(announced, waitEndsAtMs, trace, runner());
      begin(request);
      try {
        let allowedBytes = Math.min(limit, Math.max(announced, SMALL_BODY_BYTES_MAX));
        // A chunked body has no Content-Length, so it is admitted in steps as it grows.
        while (!(await readBody(body, bytes, allowedBytes, stopped))) {
          if (bytes.length > limit) throw new Refusal(tooLarge(limit, bytes.length));
          allowedBytes = Math.min(limit, 2 * bytes.length);
          await admitLargeBody(allowedBytes, waitEndsAtMs, trace, runner());
        }
      } catch (thrown) {
        trace.bodyMemory.release();
        throw thrown;
      } finally {
        // Drain what is left of a refused body.
        body.resume();
      }
      const whole = bytes.whole();
      // Some clients set a content type on every request, even on those without a body.
      if (whole.byteLength === 0 && request.routeOptions.config.route?.mayLackBody) return undefined;
      trace.bodyBudget?.countArrived(bytes.length);
      const known = trace.route === 'scan' ? knownFilters : undefined;
      const decoded = await decodeBody(whole, isMsgpack, trace, runner(), known);
      trace.bodyBudget?.countDecoded(Math.max(bytes.length, segmentMemoryOf(decoded)));
      return decoded;
    });
  }
}

/** Waits for a slot, unless the request has one, and for the memory of a body of this size. */
async function admitLargeBody(bytes: number, waitEndsAtMs: number, trace: RequestTrace, runner: Runner): Promise<void> {
  trace.slot ??= await runner.admitUpload(trace, trace.disconnected);
  // The reply may have closed just after the slot was granted. Nothing else would release it then.
  if (trace.disconnected.aborted) trace.slot.release();
  trace.bodyBudget ??= runner.newBodyBudget(trace.shard, waitEndsAtMs, trace.disconnected);
  await trace.bodyBudget.reserve(bytes);
}

/** Returns the size of the buffers in which a decoded body has its segments, including their unused parts. */
function segmentMemoryOf(body: unknown): number {
  const buffers = new Set(bytesIn(body).map(({ bytes }) => bytes.buffer));
  return [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
}

/** True for a compressed body and for a charset other than UTF-8. */
function isEncoded(headers: FastifyRequest['headers']): boolean {
  const charset = /;\s*charset\s*=\s*"?([^";\s]+)/i.exec(headers['content-type'] ?? '')?.[1];
  const coding = headers['content-encoding'] ?? 'identity';
  return coding.toLowerCase() !== 'identity' || (charset !== undefined && charset.toLowerCase() !== 'utf-8');
}

/**
 * Collects a body in one buffer. A list of chunks would cost a hundred times the body's size if each had one byte.
 *
 * The memory is allocated when the first chunk arrives, and the system maps its pages only as they are written. A
 * client that announces a large body and sends nothing therefore uses no memory.
 */
class BodyBytes {
  length = 0;
  private readonly announcedBytes: number;
  private readonly limit: number;
  private readonly pool: BodyMemory;
  private memory: Buffer = Buffer.alloc(0);

  /** A chunked body announces 0 bytes. */
  constructor(announcedBytes: number, limit: number, pool: BodyMemory) {
    this.announcedBytes = announcedBytes;
    this.limit = limit;
    this.pool = pool;
  }

  add(chunk: Buffer): void {
    const end = this.length + chunk.byteLength;
    if (end > this.memory.byteLength) {
      const larger = this.pool.take(Math.max(this.announcedBytes, end, Math.min(2 * this.length, this.limit)));
      copyBytes(this.whole(), larger, 0);
      this.pool.giveBack(this.memory);
      this.memory = larger;
    }
    copyBytes(chunk, this.memory, this.length);
    this.length = end;
  }

  whole(): Buffer {
    return this.memory.subarray(0, this.length);
  }
}

/**
 * Reads into `bytes` until the body ends, which gives true, or has more than `limit` bytes, which pauses it. Throws
 * `unavailable` if `stopped` aborts, and `invalid_request` if the client disconnects.
 */
function readBody(body: Readable, bytes: BodyBytes, limit: number, stopped: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const settle = (outcome: Problem | boolean): void => {
      body.off('data', onData).off('end', onEnd).off('close', onClose).pause();
      stopped.removeEventListener('abort', onStop);
      if (typeof outcome === 'boolean') resolve(outcome);
      else reject(new Refusal(outcome));
    };
    const onData = (chunk: Buffer): void => {
      bytes.add(chunk);
      // PERF: freeing the chunk now lets the next chunk reuse its memory, and avoids garbage collections.
      if (chunk.length >= FREED_CHUNK_BYTES_MIN && ownsChunks(body)) freeBytes(chunk);
      if (bytes.length > limit) settle(false);
    };
    const onEnd = (): void => settle(true);
    const onClose = (): void =>
      settle({
        code: 'invalid_request',
        detail: 'The connection closed before the whole body arrived. Send the request again.',
      });
    const onStop = (): void => settle({ code: 'unavailable', detail: 'The service is shutting down.' });
    if (stopped.aborted) return onStop();
    // Either can happen while the request waits for its slot.
    if (body.readableEnded) return onEnd();
    if (body.destroyed) return onClose();
    stopped.addEventListener('abort', onStop, { once: true });
    body.on('data', onData).on('end', onEnd).on('close', onClose).resume();
  });
}

/**
 * True if the body's chunks may be freed. Node's parser copies each chunk out of the socket's buffer, so no other
 * request shares it. But Fastify's `inject` passes on its caller's buffers, and another `data` listener, such as a
 * tracing agent, may keep the chunks.
 */
function ownsChunks(body: Readable): boolean {
  return body instanceof IncomingMessage && body.listenerCount('data') === 1;
}

function tooLarge(limit: number, given: number): Problem {
  return {
    code: 'too_large',
    detail: `The body is larger than ${limit} bytes. Send less per request, or put large segments in a store. By default, MessagePack bodies may be larger than JSON bodies.`,
    limit,
    given,
  };
}
