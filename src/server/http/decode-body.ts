/**
 * Decodes a received request body: on the main thread if that is cheap, and otherwise in a worker, queued under the
 * request's shard. Inline segments are decoded into a pooled buffer that is allocated in advance (`segmentBuffer`).
 *
 * Invariant: afterwards a request holds at most one pooled buffer, which has all its inline segments.
 */
import { Refusal, refuse } from '../../core/error-codes.js';
import {
  SMALL_BODY_BYTES_MAX,
  WORKER_BODY_BYTES_MIN,
  WORKER_LIST_BYTES_MIN,
  WORKER_SEGMENTS_BYTES_MIN,
} from '../../core/limits/service-limits.js';
import type { BodyMemory } from '../run/body-memory.js';
import type { Runner } from '../run/runner.js';
import { type BodyTask, readJsonBody } from '../../engine/body/body.js';
import type { FilterListRange } from '../../api/filter-list-range.js';
import { readJsonFast } from '../../engine/body/json-body.js';
import { readMsgpackInPlace } from '../../engine/body/msgpack-body.js';
import { looksLikeOtherEncoding } from '../../engine/body/other-encoding.js';
import { bytesIn, SegmentArena } from '../../engine/body/segment-room.js';
import { JSON_TYPE, MSGPACK_TYPE } from './accept.js';
import type { KnownFilters } from './known-filters.js';
import type { RequestTrace } from './trace.js';

/**
 * Buffer bytes for each body byte. Encoding a listed record adds up to 60 bytes, so this fits records of 240 or more.
 */
const BUFFER_PER_LIST_BYTE = 1.25;
const BUFFER_PER_BASE64_BYTE = 0.75;

const BYTES_NAME = Buffer.from('"bytes"');

/** Look for `"records": [{`, since "records" is also a value of `reply`, and generated clients send an empty list. */
const LIST_NAME = Buffer.from('"records"');
const LIST_START = /^"records"\s*:\s*\[\s*\{/;
const LIST_START_BYTES = 64;
const LIST_GUESSES_MAX = 4;

/** The decoded body, or the task with which a worker decodes it. `segmentBuffer` is absent if it was read in place. */
type Reading = ({ readonly body: unknown } | { readonly task: BodyTask }) & {
  readonly segmentBuffer?: Buffer | undefined;
};

/** With `knownFilters`, a list of filters that the caller has sent before isn't parsed, or counted in the size. */
export async function decodeBody(
  bytes: Buffer,
  isMsgpack: boolean,
  { shard, disconnected, bodyMemory, caller }: RequestTrace,
  runner: Runner,
  knownFilters?: KnownFilters,
): Promise<unknown> {
  try {
    checkType(bytes, isMsgpack);
    const sender = { identity: caller?.identity, isMsgpack };
    const found = knownFilters?.find(bytes, sender);
    const filtersHint = knownFilters && { known: found?.range };
    const reading = chooseReader(bytes, isMsgpack, filtersHint, bodyMemory);
    const body = 'task' in reading ? await runner.parseBody(reading.task, shard, disconnected) : reading.body;
    knownFilters?.resolve(body, bytes, sender, found);
    if ('segmentBuffer' in reading) {
      bodyMemory.giveBack(bytes);
      gatherSegments(body, reading.segmentBuffer, bodyMemory);
    }
    return body;
  } catch (thrown) {
    // After any other failure, don't return the memory to the pool: a worker being killed may still write to it.
    if (thrown instanceof Refusal && ['invalid_request', 'too_large'].includes(thrown.code)) bodyMemory.release();
    throw thrown;
  }
}

/**
 * Tries the readers, cheapest first. Each one that gives up leaves the body to the next:
 * 1. MessagePack that can be read in place, without copying its segments
 * 2. the fast JSON reader, if the body is short or mostly a known list of filters
 * 3. the ordinary JSON reader, which is several times slower and skips nothing, if the body is small
 * 4. a worker
 */
function chooseReader(
  bytes: Buffer,
  isMsgpack: boolean,
  filtersHint: BodyTask['filtersHint'],
  memory: BodyMemory,
): Reading {
  const inPlace = isMsgpack ? readMsgpackInPlace(bytes, filtersHint) : undefined;
  if (inPlace !== undefined) return { body: inPlace };
  const parts = partsAround(bytes, filtersHint?.known);
  const unknownBytes = bytes.length - (filtersHint?.known?.length ?? 0);
  const mayBeList = isMsgpack || parts.some(seemsJsonList);
  const bufferPerByte = mayBeList ? BUFFER_PER_LIST_BYTE : parts.some(mayHaveBase64) ? BUFFER_PER_BASE64_BYTE : 0;
  const segmentBuffer = bufferPerByte > 0 ? memory.take(Math.ceil(unknownBytes * bufferPerByte)) : undefined;
  if (!isMsgpack && unknownBytes < (mayBeList ? WORKER_LIST_BYTES_MIN : WORKER_SEGMENTS_BYTES_MIN)) {
    const workBytesMax = unknownBytes < WORKER_BODY_BYTES_MIN ? WORKER_BODY_BYTES_MIN : SMALL_BODY_BYTES_MAX;
    const body = readJsonFast(bytes, new SegmentArena(segmentBuffer), filtersHint, workBytesMax);
    if (body !== undefined) return { body, segmentBuffer };
    if (bytes.length <= SMALL_BODY_BYTES_MAX)
      return { body: new SegmentArena(segmentBuffer).takeSegments(readJsonBody(bytes)), segmentBuffer };
  }
  return { task: { kind: 'body', bytes, isMsgpack, room: segmentBuffer, filtersHint }, segmentBuffer };
}

function checkType(bytes: Buffer, isMsgpack: boolean): void {
  if (!looksLikeOtherEncoding(bytes, isMsgpack)) return;
  const [given, found, right] = isMsgpack
    ? [MSGPACK_TYPE, 'JSON', JSON_TYPE]
    : [JSON_TYPE, 'MessagePack', MSGPACK_TYPE];
  const detail = `The body looks like ${found}, but its Content-Type is ${given}. Send Content-Type: ${right}.`;
  refuse('invalid_request', detail, { position: 0 });
}

function partsAround(bytes: Buffer, skipped: FilterListRange | undefined): Buffer[] {
  if (skipped === undefined) return [bytes];
  return [bytes.subarray(0, skipped.position), bytes.subarray(skipped.position + skipped.length)];
}

function mayHaveBase64(bytes: Buffer): boolean {
  // PERF: searching 8 MiB with many quotes would stop the main thread for 50 to 125 ms.
  return bytes.length >= WORKER_BODY_BYTES_MIN || bytes.includes(BYTES_NAME);
}

/** Guesses from its start whether a JSON body has a list of records. A wrong guess costs only time. */
function seemsJsonList(bytes: Buffer): boolean {
  const start = bytes.subarray(0, WORKER_BODY_BYTES_MIN);
  for (let guess = 0, at = -1; guess < LIST_GUESSES_MAX; guess += 1) {
    at = start.indexOf(LIST_NAME, at + 1);
    if (at < 0) break;
    if (LIST_START.test(bytes.toString('latin1', at, at + LIST_START_BYTES))) return true;
  }
  return false;
}

/**
 * If the buffer `segmentBuffer` was too small, moves all segments into one that fits. Without segments, releases the buffer,
 * since no budget would count it.
 */
function gatherSegments(body: unknown, segmentBuffer: Buffer | undefined, memory: BodyMemory): void {
  const segments = bytesIn(body);
  if (segments.length === 0) return memory.release();
  if (segments.every(({ bytes }) => bytes.buffer === segmentBuffer?.buffer)) return;
  const fitting = new SegmentArena(memory.take(segments.reduce((sum, { bytes }) => sum + bytes.length, 0)));
  for (const segment of segments) segment.bytes = fitting.copyOf(segment.bytes);
  if (segmentBuffer !== undefined) memory.giveBack(segmentBuffer);
}
