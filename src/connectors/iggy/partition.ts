/**
 * Reads one partition of an Iggy server.
 *
 * Invariants:
 * - All chunks come from the same log. Iggy gives a log no id, so after each poll the latest record that was read is
 * fetched again. If it is unchanged, the partition wasn't purged before that poll.
 * - In Iggy 0.8, a purge leaves the unflushed records, and polls return them instead of the new ones. So while a log is
 *   small enough to be unflushed, each read also checks for such leftovers.
 * - An empty poll proves nothing, because Iggy 0.9 also answers that way when it can't read its files. The end of the
 *   log is the current offset that the server reports, and records count as deleted only if the log starts after them.
 * - From Iggy 0.9.0 on, a crash leaves a gap in the offsets. A gap is accepted only if the server's record count is
 *   lower than its offset range by at least that much. Until the next record arrives, the log may end with a gap.
 */
import { refuse } from '../../core/error-codes.js';
import { BROKER_CHUNK_BYTES, BROKER_CHUNK_GROWTH, BROKER_REPLY_BYTES_MAX } from '../../core/limits/broker-limits.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { type RecordStamp, stampOfIdentity } from '../../core/log-identity.js';
import type { LogState, ReaderPosition } from '../../core/same-log.js';
import type { LogChunk } from '../../engine/source/log-chunk.js';
import type { RemotePartition } from '../remote/remote-log.js';
import { type PartitionSize, partitionsOf } from './messages.js';
import { AFTER_PURGE, type PolledPartition, partitionText, poll, type Polled, type PollStart } from './poll.js';
import { type IggyServer, isName } from './server.js';

/** The assumed record size until some records were read. So a first chunk of 64 KiB asks for 16 records. */
const FIRST_RECORD_BYTES = 4096;

/**
 * The most records in one poll, which is 1 MiB of the smallest ones. A poll has no limit in bytes, so this is all that
 * protects the server's memory if records suddenly become large.
 */
const POLL_RECORDS_MAX = 8192;

/** A longer reply is dropped, and fewer records are asked for. A single record may take BROKER_REPLY_BYTES_MAX. */
const POLL_BYTES_MAX = 4 * BROKER_CHUNK_BYTES;

/** By default, 0.8 flushes a partition once it holds this much in memory. */
const UNFLUSHED_MAX = { records: 1024, bytes: 1024 * 1024 };

/** A poll's reply, and the offset after the log's last record. */
type Found = Polled & { readonly end: number; readonly isAfterGap?: true };

export class IggyPartition implements RemotePartition {
  /** The rate limit that this partition's reads count against. Set only for searches. */
  byteRate: IggyServer['byteRate'];
  readonly #server: IggyServer;
  readonly #partitionName: PolledPartition;
  /** The end offset that the server last reported. */
  #end = 0;
  /** The latest record that a reader has seen. It is fetched again to detect a purge. */
  #known: RecordStamp | undefined;

  constructor(server: IggyServer, partitionName: PolledPartition) {
    this.#server = server;
    this.#partitionName = partitionName;
  }

  /** Refuses `not_found` where there is no such partition. */
  static async open(server: IggyServer, partitionName: PolledPartition, signal: AbortSignal): Promise<IggyPartition> {
    const { stream, topic, partition } = partitionName;
    const opened = new IggyPartition(server, partitionName);
    await server.withRetries(signal, async () => {
      // Try a poll first, which is cheaper than listing all partitions of a large topic.
      const mayExist = isName(stream) && isName(topic);
      const polled = mayExist
        ? await server.sendToPrimary(partitionName, poll(partitionName, { offset: OFFSET_MAX }, 1, POLL_BYTES_MAX))
        : null;
      if (polled !== null && polled.current > 0) return void (opened.#end = polled.current + 1);
      const sizes = (await server.listed(partitionName)) ?? server.refuseMissing(partitionName);
      const { length } = sizes;
      if (partition < length)
        return void (opened.#end = (await server.confirmSize(partitionName, sizes[partition]!)).end);
      const detail = `Topic ${stream}/${topic} of broker ${server.name} has no partition ${partition}: it has ${length}, numbered from 0.`;
      refuse('not_found', detail, { field: '/partition_id', limit: length - 1, given: partition });
    });
    return opened;
  }

  async stateFor(
    stored: readonly ReaderPosition[],
    continued: readonly (string | undefined)[],
    signal: AbortSignal,
    before: readonly number[] = [],
  ): Promise<LogState> {
    const identities = [...stored.map((partitionName) => partitionName.log_identity), ...continued];
    const offsets = [...stored, ...identities.flatMap((one) => stampOfIdentity(one) ?? [])].map(({ offset }) => offset);
    const stamps: RecordStamp[] = [];
    const lost: number[] = [];
    let end = Infinity;
    // Fetch the highest offset first. It is the one that is remembered, so a purge during this loop is detected.
    for (const offset of new Set([...offsets, ...before].toSorted((a, b) => b - a))) {
      if (offset < 0) break;
      const found = await this.#server.withRetries(signal, () => this.#from(offset, 1));
      if (found.first?.offset === offset) stamps.push(found.first);
      if (found.isAfterGap) lost.push(offset);
      end = Math.min(end, found.end);
    }
    this.#remember(stamps[0]);
    return { stamps, lost, end: Math.min(end, this.#end) };
  }

  async end(signal: AbortSignal): Promise<number> {
    return (await this.#server.withRetries(signal, () => this.#poll({ offset: OFFSET_MAX }))).end;
  }

  async nearLast(signal: AbortSignal): Promise<number> {
    const { first, end } = await this.#server.withRetries(signal, () => this.edge('last'));
    return first?.offset ?? Math.max(0, end - 1);
  }

  offsetAt(timeUs: number, signal: AbortSignal): Promise<number> {
    return this.#server.withRetries(signal, async () => {
      const found = await this.firstSince(timeUs, (await this.edge('last')).first);
      this.#remember(found);
      return found?.offset ?? -1;
    });
  }

  read(fromOffset: number, bytesMax: number, signal: AbortSignal): Promise<LogChunk> {
    return this.#server.withRetries(signal, async () => {
      const found = await this.#records(fromOffset, bytesMax, signal);
      const { first, whole, end } = found;
      this.byteRate?.count(whole?.bytes.length ?? 0);
      await this.#checkSameLog();
      await this.#checkLeftovers(found);
      if (fromOffset > end)
        this.#refuseChanged(`its next offset is ${end}, which is before ${fromOffset}. Start at an earlier offset`);
      this.#remember(whole?.last);
      const firstOffset = first?.offset ?? end;
      return {
        bytes: whole?.bytes ?? new Uint8Array(new SharedArrayBuffer(0)),
        firstOffset,
        nextOffset: whole === undefined ? end : whole.last.offset + 1,
        logStart: firstOffset > fromOffset && !found.isAfterGap ? firstOffset : 0,
        end,
        aborted: [],
      };
    });
  }

  /** Finds the log's first or last record. There is none only if the log is empty. Throws a `BrokerFault`. */
  async edge(which: 'first' | 'last'): Promise<Found> {
    const found = await this.#poll(which);
    if (found.first !== undefined || (await this.#size()).count === 0) return found;
    const last = which === 'last' ? await this.#lastBeforeGap() : undefined;
    if (last !== undefined) return last;
    const advice = found.protocol === '0.8' ? AFTER_PURGE : 'See its log';
    throw this.#server.fault(`doesn't send the ${which} record of ${partitionText(this.#partitionName)}. ${advice}`);
  }

  /**
   * Finds the first record at or after a time, given the log's `last` one. Throws a `BrokerFault`.
   *
   * The server's answer is only a guess, because 0.8 picks any of the records that have exactly that time. If the
   * record before it isn't older, the offsets are bisected.
   */
  async firstSince(timeUs: number, last: RecordStamp | undefined): Promise<RecordStamp | undefined> {
    if (last === undefined || last.timestamp < timeUs) return undefined;
    const guess = (await this.#poll({ timeUs: Math.max(0, Math.ceil(timeUs)) })).first;
    let found = guess !== undefined && guess.timestamp >= timeUs ? guess : last;
    for (let low = 0, high = found.offset, at = high - 1; low < high; at = low + Math.floor((high - low) / 2)) {
      const { first, isAfterGap } = await this.#from(at, 1);
      if (first === undefined) return undefined;
      if (first.timestamp < timeUs) low = first.offset + 1;
      else if (first.offset > at && !isAfterGap) return first;
      else [found, high] = [first, at];
    }
    return found;
  }

  /**
   * Polls about `bytesMax`. The record count follows the size of recent records: it falls at once, and rises slowly.
   */
  async #records(offset: number, bytesMax: number, signal: AbortSignal): Promise<Found> {
    const { recordBytes } = this.#server;
    const key = JSON.stringify(this.#partitionName);
    for (let countMax = POLL_RECORDS_MAX; ; signal.throwIfAborted()) {
      const expected = recordBytes.get(key) ?? FIRST_RECORD_BYTES;
      const count = Math.max(1, Math.min(countMax, Math.floor(bytesMax / expected)));
      const found = await this.#from(offset, count);
      const { first, whole, size, end } = found;
      if (first === undefined) return found;
      const sent = whole === undefined ? Math.min(count, end - first.offset) : whole.last.offset - first.offset + 1;
      recordBytes.set(key, Math.max(size / sent, expected / BROKER_CHUNK_GROWTH), 0);
      if (whole !== undefined) return found;
      countMax = sent >> 1;
      if (count > 1) continue;
      const detail = `Record ${first.offset} of ${partitionText(this.#partitionName)} has ${size} bytes, but Winnow reads at most ${BROKER_REPLY_BYTES_MAX}. Go on at offset ${first.offset + 1}.`;
      refuse('too_large', detail, { limit: BROKER_REPLY_BYTES_MAX, given: size });
    }
  }

  /** Polls from `offset`, or from the next record that exists. It finds no record only if none is left. */
  async #from(offset: number, count: number): Promise<Found> {
    const found = await this.#poll({ offset }, count);
    if (found.first === undefined ? offset >= found.end : found.first.offset === offset) return found;
    const start = await this.edge('first');
    if (start.first === undefined) return start;
    if (start.first.offset > offset) return this.#from(start.first.offset, count);
    if (found.first !== undefined && found.first.offset > offset && found.protocol !== '0.8') {
      const size = await this.#size();
      const unused = size.end - start.first.offset - size.count;
      if (found.first.offset - offset <= unused) return { ...found, isAfterGap: true };
    }
    const last = found.first === undefined ? (await this.#lastBeforeGap())?.first : undefined;
    if (last !== undefined && last.offset < offset) return { ...found, isAfterGap: true };
    throw this.#server.fault(
      `doesn't send record ${offset} of ${partitionText(this.#partitionName)}, although it has it. See its log`,
    );
  }

  /**
   * Finds the last record of a log that ends with a gap. The server saves its end offset to disk periodically, and
   * keeps that offset even if a crash loses the records before it.
   *
   * An unreadable file gives the same empty polls as a gap. So the records must stop exactly at first offset + record
   * count. If the log has an earlier gap too they don't, and the two cases can't be told apart.
   */
  async #lastBeforeGap(): Promise<Found | undefined> {
    const { first, protocol } = await this.#poll('first');
    if (first === undefined || protocol === '0.8') return undefined;
    const { count, end } = await this.#size();
    const gap = first.offset + count;
    if (count === 0 || gap >= end) return undefined;
    const [last, next] = [await this.#poll({ offset: gap - 1 }), await this.#poll({ offset: gap })];
    return last.first?.offset === gap - 1 && next.first === undefined ? last : undefined;
  }

  async #poll(start: PollStart, count = 1): Promise<Found> {
    const bytesMax = count > 1 ? POLL_BYTES_MAX : BROKER_REPLY_BYTES_MAX;
    const command = poll(this.#partitionName, start, count, bytesMax, this.#server.settings.isEncrypted);
    const polled = (await this.#server.sendToPrimary(this.#partitionName, command)) ?? this.#refuseDeleted();
    const { protocol, current, first, records, size } = polled;
    const reached = first === undefined ? -1 : first.offset + records - 1;
    // A wrong end would cut a scan short. If it is 0, has fallen, or is below these records, get the topic's size.
    const isDoubtful = current === 0 || current + 1 < this.#end || current < reached;
    const end = (this.#end = isDoubtful ? (await this.#size()).end : current + 1);
    if (reached < end) return { ...polled, end };
    // These records are leftovers of a purge in Iggy 0.8.
    if (first!.offset >= end) return { protocol, current, records: 0, first: undefined, size, end };
    return this.#refuseChanged(`it was purged, but the server still sends the old records. ${AFTER_PURGE}`);
  }

  async #size(): Promise<PartitionSize> {
    return (
      (await this.#server.sendToPrimary(this.#partitionName, partitionsOf(this.#partitionName)))?.[
        this.#partitionName.partition
      ] ?? this.#refuseDeleted()
    );
  }

  /** Throws `source_changed` if the last known record has changed or is lost. Deletion by retention is accepted. */
  async #checkSameLog(): Promise<void> {
    const known = this.#known;
    if (known === undefined) return;
    const { offset, fingerprint, timestamp } = known;
    const { first, end, isAfterGap } = await this.#from(offset, 1);
    const isOther = first?.offset === offset && (first.fingerprint !== fingerprint || first.timestamp !== timestamp);
    if (offset < end && !isOther && !isAfterGap) return;
    const cause = 'It was purged or created again, or the server has lost records';
    this.#refuseChanged(`record ${offset} is ${isOther ? 'now another one' : 'gone'}. ${cause}. Start a new scan`);
  }

  /** Refuses if 0.8 has kept records through a purge. A poll by time then announces more records than the log has. */
  async #checkLeftovers({ protocol, first, whole, end }: Found): Promise<void> {
    const timeUs = Math.min(this.#known?.timestamp ?? Infinity, first?.timestamp ?? Infinity);
    if (protocol !== '0.8' || end > UNFLUSHED_MAX.records || timeUs === Infinity) return;
    // That poll reads to the log's end, so skip it if the unread part may be too large to be unflushed.
    if ((whole?.last.offset ?? end) + 1 < end && (await this.#size()).bytes > UNFLUSHED_MAX.bytes) return;
    await this.#poll({ timeUs }, UNFLUSHED_MAX.records + 1);
  }

  #remember(stamp: RecordStamp | undefined): void {
    if (stamp !== undefined && stamp.offset > (this.#known?.offset ?? -1)) this.#known = stamp;
  }

  #refuseDeleted(): never {
    return this.#refuseChanged('it was deleted. Start a new scan');
  }

  #refuseChanged(how: string): never {
    return refuse('source_changed', `Winnow can't go on in ${partitionText(this.#partitionName)}: ${how}.`);
  }
}
