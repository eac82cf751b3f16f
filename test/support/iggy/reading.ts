/** Connects the Iggy client to a stand-in, and reads chunks as a worker does. Both are closed when the test ends. */
import { onTestFinished } from 'vitest';
import { readIggyUrl } from '../../../src/config/iggy-url.js';
import { IggyLog } from '../../../src/connectors/iggy/iggy-log.js';
import { createReader } from '../../../src/engine/segment/formats.js';
import type { HeaderInput } from '../../../src/engine/segment/header-encode.js';
import { startMark } from '../../../src/engine/source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED } from '../../../src/engine/source/cursor-status.js';
import { FrameCursor } from '../../../src/engine/source/frame-cursor.js';
import { inlineSource } from '../../../src/engine/source/inline.js';
import type { LogChunk } from '../../../src/engine/source/log-chunk.js';
import { LogReading } from '../../../src/connectors/remote/log-reading.js';
import type { RemotePartition } from '../../../src/connectors/remote/remote-log.js';
import { readSegmentHead } from '../../../src/engine/source/segment-head.js';
import { ReadBuffer } from '../../../src/engine/source/read-buffer.js';
import { FIRST_BATCHES } from './fleet-records.js';
import { IggyStandIn, type StandInOptions } from './stand-in.js';

export const TOPIC = { stream: 'fleet', topic: 'changes' };
export const NEVER = new AbortController().signal;

/** Payloads from `${prefix}0` on. */
export function numbered(count: number, prefix = 'r'): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

export function logAt(url: string): IggyLog {
  const settings = readIggyUrl(url);
  if ('fault' in settings) throw new Error(settings.fault);
  const log = new IggyLog('main', settings);
  onTestFinished(() => log.close());
  return log;
}

/** Starts a stand-in that has {@link TOPIC} with two partitions, and `payloads` in the first. */
export async function standInWith(options: StandInOptions, payloads: readonly string[] = []): Promise<IggyStandIn> {
  const iggy = await IggyStandIn.start(options);
  onTestFinished(() => iggy.close());
  iggy.createTopic('fleet', 'changes', 2);
  iggy.append('fleet', 'changes', 0, payloads);
  return iggy;
}

/**
 * Starts a stand-in with `FIRST_BATCHES`. They get the ids and times that a real server's `answers` to `QUESTIONS`
 * have.
 */
export async function standInLikeRecorded(options: StandInOptions, answers: readonly unknown[]): Promise<IggyStandIn> {
  const assigned = (answers[0] as { id: string; timestamp: number; origin_timestamp: number }[]).values();
  const iggy = await standInWith(options);
  for (const batch of FIRST_BATCHES) {
    const records = batch.map(({ payload, headers }) => {
      const { id, timestamp, origin_timestamp: origin } = assigned.next().value!;
      const typed = headers.map(([key, kind, value]) => ({
        key,
        value: { kind, value: kind === 'i64' ? BigInt(value) : value },
      }));
      return {
        payload,
        headers: typed as HeaderInput[],
        id: BigInt(id),
        timestamp: BigInt(timestamp),
        originTimestamp: BigInt(origin),
      };
    });
    iggy.append('fleet', 'changes', 0, records);
  }
  return iggy;
}

/** Returns each record of a poll reply of partition 0 as its plain frame and its payload. Throws at damage. */
export function recordsOf(bytes: Uint8Array): { frame: string; payload: string }[] {
  if (bytes.length === 0) return [];
  const source = inlineSource(bytes);
  const options = { partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true };
  const cursor = new FrameCursor(new ReadBuffer(4096));
  const reader = createReader('iggy_polled', options, () => readSegmentHead(source));
  cursor.open(source, reader, { lastOffset: Infinity, mayBeTorn: false }, startMark());
  const text = (start: number, end: number): string =>
    Buffer.from(cursor.bytes.subarray(start, end)).toString('latin1');
  const records = [];
  for (let status = cursor.next(); ; status = cursor.next()) {
    if (status === CURSOR_DAMAGED) throw new Error(`${cursor.fault} at byte ${cursor.damagePosition}`);
    if (status === CURSOR_SKIPPED) continue;
    if (status !== CURSOR_FRAME) return records;
    const { frameStart, frameEnd, payloadStart, payloadEnd } = cursor.frame;
    records.push({ frame: text(frameStart, frameEnd), payload: text(payloadStart, payloadEnd) });
  }
}

/** Reads up to the end, in the chunks of a scan. */
export async function chunksOf(partition: RemotePartition, offset = 0): Promise<LogChunk[]> {
  const reading = new LogReading(partition);
  const chunks = [await reading.next({ offset, bytesMax: Infinity }, NEVER)];
  for (let last = chunks[0]!; last.nextOffset < last.end; chunks.push(last))
    last = await reading.next({ offset: last.nextOffset, bytesMax: Infinity }, NEVER);
  return chunks;
}

export function payloadsOf(chunks: readonly LogChunk[]): string[] {
  return chunks.flatMap(({ bytes }) => recordsOf(bytes).map(({ payload }) => payload));
}
