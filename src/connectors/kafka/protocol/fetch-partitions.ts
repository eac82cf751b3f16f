/**
 * The entries of a Fetch for one partition. A consumer without a session lists all its partitions in each request, and
 * gets them all back, so the proxy reads and writes tens of thousands of these a second.
 *
 * PERF: the closures of a `struct` take several times as long as plain code. So the usual entry, which has a recent
 * version, no tags and no aborted transactions, has a shortcut. A test compares it with the declaration.
 */
import { bytes, DROPPED, int16, int32, int64, list, NO_BYTES, offset, struct, withShortcut } from './fields.js';

const NONE_ABORTED: readonly never[] = [];

export const DECLARED_ASKED_PARTITION = struct({
  index: int32(),
  leaderEpoch: int32('9+', -1),
  offset: int64(),
  lastFetchedEpoch: int32('12+', -1),
  logStart: int64('5+', -1n),
  bytesMax: int32(),
});

export const DECLARED_FETCHED_PARTITION = struct({
  index: int32(),
  error: int16(),
  highWatermark: int64('0+', -1n),
  lastStableOffset: int64('4+', -1n),
  logStart: int64('5+', -1n),
  aborted: list(struct({ producerId: int64(), firstOffset: offset(), tags: DROPPED }), '4+'),
  preferredReplica: int32('11+', -1),
  records: bytes(),
});

export const ASKED_PARTITION = withShortcut(DECLARED_ASKED_PARTITION, 9, (isFlexible) => {
  // Flexible versions add `lastFetchedEpoch`, and the count of tags.
  const [logStartAt, width] = isFlexible ? [20, 33] : [16, 28];
  return {
    read(reader) {
      const { view } = reader;
      const at = reader.take(width);
      if (isFlexible && view.getInt8(at + width - 1) !== 0) return undefined;
      return {
        index: view.getInt32(at),
        leaderEpoch: view.getInt32(at + 4),
        offset: view.getBigInt64(at + 8),
        lastFetchedEpoch: isFlexible ? view.getInt32(at + 16) : -1,
        logStart: view.getBigInt64(at + logStartAt),
        bytesMax: view.getInt32(at + logStartAt + 8),
      };
    },
    write(writer, one) {
      if (one.tags?.length) return false;
      const at = writer.take(width);
      const { view } = writer;
      view.setInt32(at, one.index ?? 0);
      view.setInt32(at + 4, one.leaderEpoch ?? -1);
      view.setBigInt64(at + 8, one.offset ?? 0n);
      if (isFlexible) view.setInt32(at + 16, one.lastFetchedEpoch ?? -1);
      view.setBigInt64(at + logStartAt, one.logStart ?? -1n);
      view.setInt32(at + logStartAt + 8, one.bytesMax ?? 0);
      if (isFlexible) view.setInt8(at + width - 1, 0);
      return true;
    },
  };
});

export const FETCHED_PARTITION = withShortcut(DECLARED_FETCHED_PARTITION, 11, (isFlexible) => {
  const lengthType = isFlexible ? 'compact' : 'int32';
  const offsetsWidth = 30;
  return {
    read(reader) {
      const { view } = reader;
      const at = reader.take(offsetsWidth);
      if (reader.length(lengthType) > 0) return undefined;
      const preferredReplica = view.getInt32(reader.take(4));
      const length = reader.length(lengthType);
      const records = length > 0 ? reader.slice(length) : NO_BYTES;
      if (isFlexible && reader.varint() !== 0) return undefined;
      return {
        index: view.getInt32(at),
        error: view.getInt16(at + 4),
        highWatermark: view.getBigInt64(at + 6),
        lastStableOffset: view.getBigInt64(at + 14),
        logStart: view.getBigInt64(at + 22),
        aborted: NONE_ABORTED,
        preferredReplica,
        records,
      };
    },
    write(writer, one) {
      if (one.tags?.length || one.aborted?.length) return false;
      const at = writer.take(offsetsWidth);
      const { view } = writer;
      const records = one.records ?? NO_BYTES;
      view.setInt32(at, one.index ?? 0);
      view.setInt16(at + 4, one.error ?? 0);
      view.setBigInt64(at + 6, one.highWatermark ?? -1n);
      view.setBigInt64(at + 14, one.lastStableOffset ?? -1n);
      view.setBigInt64(at + 22, one.logStart ?? -1n);
      writer.length(lengthType, 0);
      writer.int32(one.preferredReplica ?? -1);
      writer.length(lengthType, records.length);
      writer.raw(records);
      if (isFlexible) writer.varint(0);
      return true;
    },
  };
});
