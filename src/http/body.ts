/**
 * Reads request bodies up to a size limit and decodes them by content type (docs/contract/scan-protocol.md).
 *
 * We don't use Fastify's reader, for three reasons:
 * - An oversized body should get an error reply, not a closed connection. The server drains the rest afterwards.
 * - A shutdown must be able to interrupt an upload.
 * - Inline segments should be copied only once on their way to the workers.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Readable } from 'node:stream';
import type { Config } from '../config/load.js';
import { copyBytes } from '../core/copy-bytes.js';
import { Refusal, type Problem } from '../core/error-codes.js';
import { SHARED_BODY_BYTES_MIN } from '../core/limits/service-limits.js';
import { readJsonBody } from '../wire/body.js';
import { readMsgpackBody } from '../wire/msgpack-body.js';
import { JSON_TYPE, MSGPACK_TYPE } from './accept.js';
import { unsupportedMediaType } from './problem-reply.js';

/**
 * Registers readers for JSON and MessagePack and removes all others. `begin` is called just before a body is read. It
 * returns a signal that aborts on shutdown.
 */
export function addBodyReaders(
  app: FastifyInstance,
  http: Config['http'],
  begin: (request: FastifyRequest) => AbortSignal,
): void {
  const readers = [
    { type: JSON_TYPE, limit: http.json_body_max, read: readJsonBody, isShared: false },
    { type: MSGPACK_TYPE, limit: http.msgpack_body_max, read: readMsgpackBody, isShared: true },
  ];
  app.removeAllContentTypeParsers();
  for (const { type, limit, read, isShared } of readers) {
    app.addContentTypeParser(type, async (request: FastifyRequest, body: FastifyRequest['raw']) => {
      if (isEncoded(request.headers)) throw new Refusal(unsupportedMediaType());
      const announced = request.headers['content-length'];
      if (announced !== undefined && Number(announced) > limit) {
        throw new Refusal(tooLarge(limit, Number(announced)));
      }
      const place =
        isShared && Number(announced) >= SHARED_BODY_BYTES_MIN ? new SharedPlace(Number(announced)) : new Chunks();
      const whole = await readBody(body, limit, begin(request), place);
      // Some clients set a content type on every request, even on those without a body.
      return whole.byteLength === 0 && request.routeOptions.config.route?.mayLackBody ? undefined : read(whole);
    });
  }
}

/** True for a compressed body and for a charset other than UTF-8. */
function isEncoded(headers: FastifyRequest['headers']): boolean {
  const charset = /;\s*charset\s*=\s*"?([^";\s]+)/i.exec(headers['content-type'] ?? '')?.[1];
  const coding = headers['content-encoding'] ?? 'identity';
  return coding.toLowerCase() !== 'identity' || (charset !== undefined && charset.toLowerCase() !== 'utf-8');
}

/** Collects the chunks of a body. */
interface BodyPlace {
  add(chunk: Buffer): void;
  whole(): Uint8Array;
}

/** Keeps the chunks and concatenates them at the end. */
class Chunks implements BodyPlace {
  private readonly chunks: Buffer[] = [];

  add(chunk: Buffer): void {
    this.chunks.push(chunk);
  }

  whole(): Uint8Array {
    return Buffer.concat(this.chunks);
  }
}

/**
 * Collects a body of known length in shared memory, so that workers can read inline segments in place.
 *
 * The memory is allocated when the first chunk arrives, and the system maps its pages only as they are written. A
 * client that announces a large body and sends nothing therefore uses no memory.
 */
class SharedPlace implements BodyPlace {
  private readonly announcedBytes: number;
  private memory: Uint8Array | undefined;
  private bytes = 0;

  constructor(announcedBytes: number) {
    this.announcedBytes = announcedBytes;
  }

  /** This can't overflow: the HTTP parser never delivers more than `Content-Length` bytes. */
  add(chunk: Buffer): void {
    this.memory ??= new Uint8Array(new SharedArrayBuffer(this.announcedBytes));
    copyBytes(chunk, this.memory, this.bytes);
    this.bytes += chunk.byteLength;
  }

  whole(): Uint8Array {
    return this.memory === undefined ? new Uint8Array(0) : this.memory.subarray(0, this.bytes);
  }
}

/**
 * Reads a whole body into `place`. Throws `too_large` if it exceeds `limit` (the rest is drained), `unavailable` if
 * `stopped` aborts, and `invalid_request` if the client disconnects.
 */
function readBody(body: Readable, limit: number, stopped: AbortSignal, place: BodyPlace): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    let bytes = 0;
    const settle = (problem: Problem | null): void => {
      body.off('data', onData).off('end', onEnd).off('close', onClose);
      stopped.removeEventListener('abort', onStop);
      if (problem !== null) reject(new Refusal(problem));
      else resolve(place.whole());
    };
    const onData = (chunk: Buffer): void => {
      bytes += chunk.byteLength;
      if (bytes > limit) settle(tooLarge(limit, bytes));
      else place.add(chunk);
    };
    const onEnd = (): void => settle(null);
    const onClose = (): void =>
      settle({
        code: 'invalid_request',
        detail: 'The connection closed before the whole body arrived. Send the request again.',
      });
    const onStop = (): void => settle({ code: 'unavailable', detail: 'The service is shutting down.' });
    if (stopped.aborted) return onStop();
    stopped.addEventListener('abort', onStop, { once: true });
    body.on('data', onData).on('end', onEnd).on('close', onClose);
  });
}

function tooLarge(limit: number, given: number): Problem {
  return {
    code: 'too_large',
    detail: `The body is larger than ${limit} bytes. Send less per request, or put large segments in a store.`,
    limit,
    given,
  };
}
