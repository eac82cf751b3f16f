/** Reads files and pipes as streams of bytes. Whatever arrived before an error is handed on before it is thrown. */
import { createReadStream, open, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { addAbortSignal, Readable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { refuse } from '../../core/error-codes.js';
import type { SegmentSource } from '../../source/segment-source.js';
import { CHUNK_BYTES, GATHER_MS, STEP_BYTES } from './limits.js';

export type ByteChunks = AsyncGenerator<Buffer, void, void>;

/** Reads to the end; `-` is standard input. `signal` ends a read that waits. */
export async function* bytesOf(path: string, signal: AbortSignal): ByteChunks {
  if (path !== '-') yield* addAbortSignal(signal, await streamOf(path));
  else if (!process.stdin.destroyed) yield* addAbortSignal(signal, process.stdin);
}

async function streamOf(path: string): Promise<Readable> {
  const stats = statSync(path);
  if (!stats.isFIFO())
    return createReadStream(path, { highWaterMark: stats.size > STEP_BYTES ? CHUNK_BYTES : STEP_BYTES });
  // A file read that waits on a pipe can't be cancelled, and would keep the process from ending.
  return new Socket({ fd: await promisify(open)(path, 'r'), writable: false });
}

/**
 * Reads an open file from `start` to its end, which may move on meanwhile. The first steps are short, for early matches.
 * Refuses if the file loses bytes that weren't read yet, as when a log is rotated with `copytruncate`.
 */
export async function* bytesFrom(file: SegmentSource, start: number): ByteChunks {
  for (let position = start; ;) {
    const room = Buffer.allocUnsafe(Math.min(Math.max(position - start, STEP_BYTES), CHUNK_BYTES));
    const length = file.read(position, room, 0, room.length);
    if (length === 0 && position < file.length)
      refuse('source_changed', 'The file became shorter while it was read, so some of its records were not searched.');
    if (length === 0) return;
    position += length;
    yield room.subarray(0, length);
  }
}

/** Cuts large parts up. A decompressor works on one for long, and no progress would show meanwhile. */
export async function* inSteps(source: ByteChunks): ByteChunks {
  for await (const bytes of source)
    for (let at = 0; at < bytes.length; at += STEP_BYTES) yield bytes.subarray(at, at + STEP_BYTES);
}

/** Tells `reach` the position after each part, once its reader asks for more. `source` begins at `start`. */
export async function* tracked(source: ByteChunks, reach: (position: number) => void, start: number = 0): ByteChunks {
  let position = start;
  for await (const bytes of source) {
    position += bytes.length;
    yield bytes;
    reach(position);
  }
}

/** Reads until the first bytes are enough or the stream ends. Returns them, and the stream from its start. */
export async function peek(
  source: ByteChunks,
  isEnough: (head: Buffer) => boolean,
): Promise<[head: Buffer, all: ByteChunks]> {
  const failures: unknown[] = [];
  let room: Buffer = Buffer.alloc(0);
  let head = room;
  while (!isEnough(head)) {
    const value = (await source.next().catch((thrown: unknown) => void failures.push(thrown)))?.value;
    if (value === undefined) break;
    if (head.length === 0) {
      head = room = value;
      continue;
    }
    // Doubling keeps the copying linear, however small the parts are.
    if (head.length + value.length > room.length) room = Buffer.concat([head], 2 * head.length + value.length);
    head = room.subarray(0, head.length + value.copy(room, head.length));
  }
  async function* all(): ByteChunks {
    try {
      for (let at = 0; at < head.length; at += CHUNK_BYTES) yield head.subarray(at, at + CHUNK_BYTES);
      if (failures.length > 0) throw failures[0];
      yield* source;
    } finally {
      await source.return();
    }
  }
  return [head, all()];
}

/** Reads ahead while the consumer is busy, and yields all that has arrived at once. It pauses after a small part. */
export async function* gathered(source: ByteChunks): ByteChunks {
  const failures: unknown[] = [];
  async function* untilFailure(): ByteChunks {
    try {
      for await (const bytes of source) if (bytes.length > 0) yield bytes;
    } catch (thrown) {
      failures.push(thrown);
    }
  }
  const ahead = Readable.from(untilFailure(), { objectMode: false, highWaterMark: CHUNK_BYTES });
  for await (const first of ahead) {
    // One read gives all that is buffered up to Node 24, but only one part in Node 26.
    const parts: Buffer[] = [first];
    for (let part = ahead.read(); part !== null; part = ahead.read()) parts.push(part);
    const bytes: Buffer = parts.length === 1 ? first : Buffer.concat(parts);
    yield bytes;
    if (bytes.length < CHUNK_BYTES / 2) await setTimeout(GATHER_MS);
  }
  if (failures.length > 0) throw failures[0];
}
