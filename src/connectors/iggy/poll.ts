/**
 * Iggy's poll command, which reads records. Its reply is a segment in the format `iggy_polled`
 * (`segment/iggy/polled.ts`).
 *
 * Only the records' headers are read here, to check that they follow each other and to find the last one. A worker
 * verifies their checksums. Iggy 0.8 with encryption at rest sends plain records with the checksums of the encrypted
 * ones, so the first record's checksum is verified here, to report that cause.
 *
 * From 0.9.0 on, a server leaves out offsets after a crash. A reply is cut before such a gap, so no segment has one.
 */
import { OFFSET_MAX } from '../../core/limits/limits.js';
import type { RecordStamp } from '../../core/log-identity.js';
import { hasXxh3 } from '../../engine/segment/checksum.js';
import { readU32 } from '../../engine/segment/little-endian.js';
import type { TopicName } from '../../engine/source/files/listed-partition.js';
import { BrokerFault } from '../remote/retries.js';
import { type Command, type BodyReader, CONTEXT_BYTES, identifiers, NOT_FOUND, u32 } from './messages.js';
import type { Protocol } from './versions.js';

export interface PolledPartition extends TopicName {
  readonly partition: number;
}

export type PollStart = { readonly offset: number } | { readonly timeUs: number } | 'first' | 'last';

export interface Polled {
  readonly protocol: Protocol;
  /** The partition's highest offset. It is also 0 if the partition is empty, or if the server has failed to read it. */
  readonly current: number;
  /** The size of the reply, even if that was too long to receive. */
  readonly size: number;
  /** The number of records in the reply, or of those before its first gap in the offsets. */
  readonly records: number;
  readonly first: RecordStamp | undefined;
  /**
   * The reply's bytes and last record. Absent if it is empty, too long or goes past the end, and for a poll by time.
   */
  readonly whole?: { readonly bytes: Uint8Array<SharedArrayBuffer>; readonly last: RecordStamp };
}

/** Encodes a plain consumer (not a group) with id 0. The server stores nothing for it, because no poll commits. */
const CONSUMER = Buffer.of(1, 1, 4, 0, 0, 0, 0);
const NO_COMMIT = Buffer.of(0);

/** Where a reply has its count of records. */
const COUNT_AT = 12;

/** The statuses for a wrong checksum, offset or header in the server's own files. */
const DAMAGED = [4027, 4100, 4101];

export const AFTER_PURGE =
  "Iggy 0.8 does so after a purge of records that weren't flushed. Then create the topic again";

export function partitionText({ stream, topic, partition }: PolledPartition): string {
  return `partition ${partition} of topic ${stream}/${topic}`;
}

/** The answer is null if there is no such partition. */
export function poll(
  partitionName: PolledPartition,
  start: PollStart,
  count: number,
  bytesMax: number,
  isEncrypted = false,
): Command<Polled | null> {
  const [kind, value] =
    typeof start === 'string'
      ? [start === 'first' ? 3 : 4, 0]
      : 'offset' in start
        ? [1, start.offset]
        : [2, start.timeUs];
  const strategy = Buffer.alloc(9, kind);
  strategy.writeBigUInt64LE(BigInt(value), 1);
  const source = [identifiers(partitionName.stream, partitionName.topic), Buffer.of(1), u32(partitionName.partition)];
  return {
    code: 100,
    what: `${partitionText(partitionName)}${kind === 1 && value < OFFSET_MAX ? ` from offset ${value}` : ''}`,
    body: Buffer.concat([CONSUMER, ...source, strategy, u32(count), NO_COMMIT]),
    bytesMax,
    place: partitionName,
    read(fields, protocol) {
      const [partition, current, records] = [fields.u32(), fields.u64(), fields.u32()];
      if (records > count) fields.fail(`there are ${records} records, but ${count} were asked for`);
      if (records > 0 && partition !== partitionName.partition) fields.fail(`it names partition ${partition}`);
      if (protocol === '0.10') fields.skip(CONTEXT_BYTES);
      // A poll by time, or a reply of 0.8 that goes past the log's end, may have gaps. Read only its first record.
      const isWanted = (first: number): boolean =>
        kind !== 2 && (protocol !== '0.8' || records === 1 || first + records <= current + 1);
      return {
        protocol,
        current,
        records,
        size: fields.size,
        ...readRecords(fields, { protocol, current, records }, isEncrypted, isWanted),
      };
    },
    refused(status) {
      if (!DAMAGED.includes(status)) return NOT_FOUND.includes(status) ? null : undefined;
      const advice = `${AFTER_PURGE}. After a crash, read its files instead`;
      throw new BrokerFault(
        `finds damage in ${partitionText(partitionName)} (Iggy's error ${status}). ${advice}`,
        true,
      );
    },
  };
}

/**
 * The layouts are in `segment/iggy/frames.ts` for 0.8, and in `segment/iggy/batches.ts` for the others. It stops after
 * the first record unless the whole reply `isWanted`.
 */
function readRecords(
  fields: BodyReader,
  { protocol, current, records: count }: Pick<Polled, 'protocol' | 'current' | 'records'>,
  isEncrypted: boolean,
  isWanted: (first: number) => boolean,
): Pick<Polled, 'first' | 'whole'> & { records?: number } {
  const { bytes } = fields;
  const isBatched = protocol !== '0.8';
  const [headerBytes, lengthsAt] = isBatched ? [48, 32] : [64, 48];
  const numberAt = (at: number): number => readU32(bytes, at) + readU32(bytes, at + 4) * 2 ** 32;
  let [batch, frame, offset, leftInBatch] = [0, 0, 0, 0];
  const stamp = (): RecordStamp => {
    // Must equal `fingerprintOf`. That can't use a batched frame's checksum, which is lost in unpacking.
    const id = readU32(bytes, frame + 8) ^ readU32(bytes, frame + 20);
    const fingerprint = (isBatched ? id : id ^ readU32(bytes, frame)) >>> 0;
    return { offset, fingerprint, timestamp: numberAt(isBatched ? batch + 16 : frame + 32), position: 0 };
  };
  let first: RecordStamp | undefined;
  for (let index = 0; index < count; index += 1, leftInBatch -= 1) {
    if (isBatched && leftInBatch === 0) {
      const next = fields.skip(256);
      // Only a reply's first batch can be partial, so here the base offset is that of the batch's first record.
      const base = numberAt(next + 8);
      if (first !== undefined && base > offset + 1 && base <= current) {
        bytes.writeUInt32LE(index, COUNT_AT);
        return { first, records: index, whole: { bytes: bytes.subarray(0, next), last: stamp() } };
      }
      [batch, leftInBatch] = [next, readU32(bytes, next + 48)];
    }
    frame = fields.skip(headerBytes);
    offset = isBatched ? numberAt(batch + 8) + readU32(bytes, frame + 24) : numberAt(frame + 24);
    // 0 stands for no checksum.
    if (isEncrypted && !isBatched) bytes.fill(0, frame, frame + 8);
    first ??= stamp();
    if (offset !== first.offset + index || !Number.isSafeInteger(offset + 1))
      fields.fail(`record ${first.offset + index} has the offset ${offset}`);
    if (bytes.length < fields.size) return { first };
    fields.skip(readU32(bytes, frame + lengthsAt) + readU32(bytes, frame + lengthsAt + 4));
    if (index === 0 && !isBatched) checkChecksum(fields, frame, offset);
    if (index === 0 && !isWanted(offset)) return { first };
  }
  if (fields.at < fields.size) fields.fail(`more follows after ${count} records`);
  return first === undefined ? { first } : { first, whole: { bytes, last: stamp() } };
}

function checkChecksum(fields: BodyReader, frame: number, offset: number): void {
  const [low, high] = [readU32(fields.bytes, frame), readU32(fields.bytes, frame + 4)];
  if ((low | high) === 0 || hasXxh3(fields.bytes, frame + 8, fields.at, high, low)) return;
  const advice = 'If the server encrypts its records at rest, add encrypted=true to the options of the URL';
  fields.fail(`record ${offset} ends, and its checksum is wrong. ${advice}`, true);
}
