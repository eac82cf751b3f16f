/** Reads files and pipes as streams of bytes. Whatever arrived before an error is handed on before it is thrown. */
import { createReadStream, open, readSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import { addAbortSignal, type Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { refuse } from '../../core/error-codes.js';
import type { SegmentSource } from '../../engine/source/segment-source.js';
import { CHUNK_BUFFERS, STEP_BUFFERS } from './buffer-pool.js';
import { CHUNK_BYTES, STEP_BYTES } from './limits.js';

/**
 * The parts of a stream. A part is valid only until its consumer asks for the next part or ends the stream, because the
 * producer may then overwrite it. A consumer copies the bytes that it needs for longer.
 */
export type ByteChunks = AsyncGenerator<Buffer, void, void>;

/** Returns the memory to which a producer writes its next part. `length` is at most `STEP_BYTES`. */
export type OutputSpace = (length: number) => Buffer;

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
 * Reads an open file from `start` to its end, even if it grows. The first reads are small, so that matches show early.
 * Refuses if the file loses bytes that weren't read yet, as when a log is rotated with `copytruncate`.
 */
export async function* bytesFrom(file: SegmentSource, start: number): ByteChunks {
  for (let position = start; ;) {
    const wanted = Math.min(Math.max(position - start, STEP_BYTES), CHUNK_BYTES);
    const pool = wanted > STEP_BYTES ? CHUNK_BUFFERS : STEP_BUFFERS;
    const buffer = pool.take();
    try {
      const length = file.read(position, buffer, 0, wanted);
      if (length === 0 && position < file.length)
        refuse(
          'source_changed',
          'The file became shorter while it was read, so some of its records were not searched.',
        );
      if (length === 0) return;
      position += length;
      yield buffer.subarray(0, length);
    } finally {
      pool.giveBack(buffer);
    }
  }
}

/** Reads a compressed file from the descriptor's position to the end. The event loop turns after each full step. */
export async function* stepsOfFile(descriptor: number, signal: AbortSignal): ByteChunks {
  const buffer = STEP_BUFFERS.take();
  try {
    for (let length; (length = readSync(descriptor, buffer)) > 0;) {
      yield buffer.subarray(0, length);
      if (length === buffer.length) await setImmediate(undefined, { signal });
    }
  } finally {
    STEP_BUFFERS.giveBack(buffer);
  }
}

/** Splits large parts. Otherwise a decompressor would work on one for a long time, and show no progress. */
export async function* inSteps(source: ByteChunks): ByteChunks {
  for await (const bytes of source)
    for (let at = 0; at < bytes.length; at += STEP_BYTES) yield bytes.subarray(at, at + STEP_BYTES);
}

/** Calls `reach` with the byte position after each part has been consumed. `source` begins at `start`. */
export async function* tracked(source: ByteChunks, reach: (position: number) => void, start: number = 0): ByteChunks {
  let position = start;
  for await (const bytes of source) {
    position += bytes.length;
    yield bytes;
    reach(position);
  }
}

/**
 * Reads until the first bytes are enough or the stream ends. Returns them, and the stream from its start.
 * The first bytes are valid until that stream is read.
 */
export async function peek(
  source: ByteChunks,
  isEnough: (head: Buffer) => boolean,
): Promise<[head: Buffer, all: ByteChunks]> {
  const failures: unknown[] = [];
  let scratch: Buffer = Buffer.alloc(0);
  let head = scratch;
  let isBorrowed = false;
  while (!isEnough(head)) {
    // Copy the first part: it is still the source's buffer, which the source may overwrite with the second part.
    if (isBorrowed) head = scratch = Buffer.from(head);
    const value = (await source.next().catch((thrown: unknown) => void failures.push(thrown)))?.value;
    if (value === undefined) break;
    isBorrowed = head.length === 0;
    if (isBorrowed) {
      head = scratch = value;
      continue;
    }
    // Doubling keeps the copying linear, however small the parts are.
    if (head.length + value.length > scratch.length) scratch = Buffer.concat([head], 2 * head.length + value.length);
    head = scratch.subarray(0, head.length + value.copy(scratch, head.length));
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
