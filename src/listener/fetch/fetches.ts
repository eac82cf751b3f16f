/**
 * Answers Fetch requests (docs/contract/kafka-listener.md).
 *
 * Invariants:
 * - The group and its filter are looked up after the broker has answered. So a record that was written after a change
 *   of the filter is never judged by the old one, however long the broker waited for it.
 * - Every partition of a reply starts out empty, and gets records only from a selection.
 * - A partition that can't be served is held: it is left out of requests for a while. Otherwise the broker would
 *   answer at once with the same records, and the client would spin.
 * - A paused partition gets no error, because clients have no common code for "try again later". kafkajs discards a whole
 *   reply for an error in one partition, and `@platformatic/kafka` ends its stream after a few retries.
 */
import { isDeepStrictEqual } from 'node:util';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { NO_BYTES } from '../../kafka/protocol/fields.js';
import { FETCH_TOPIC_IDS_FROM } from '../../kafka/protocol/messages.js';
import { BrokenMessage } from '../../kafka/protocol/message-reader.js';
import type { Problem } from '../../core/error-codes.js';
import { FILTERED_BYTES_MAX, PAUSE_MS, PAUSE_NAME_CHARS_KEPT, PAUSES_KEPT } from '../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { FilteredRecords, FetchFilterRequest } from '../filtering/filter-request.js';
import type { FetchCall } from '../exchange.js';
import { stopOf } from '../filtering/group-stops.js';
import type { Warnings } from '../filtering/warnings.js';
import type { FilteringOptions } from '../filtering/options.js';
import type { Filtered, KnownReader, Selections } from '../filtering/selections.js';
import { advertise } from '../replies.js';
import { keyOf, readFetchReply, readFetchRequest, writeFetchReply, writeFetchRequest } from './messages.js';
import type { Answered, AskedPartition, FetchedPartition, FetchRequest, PartitionName } from './messages.js';
import { PartitionTurns } from './partition-turns.js';
import type { TimedCall } from './timed-call.js';

interface Wanted extends AskedPartition {
  readonly topicName: string;
}

/** A partition for which the broker sent records. */
interface Piece {
  readonly wanted: Wanted;
  readonly fetched: FetchedPartition;
}

interface Reading {
  readonly call: FetchCall;
  readonly reader: KnownReader;
  readonly request: FetchRequest;
}

export class Fetches {
  readonly #options: FilteringOptions;
  readonly #selections: Selections;
  readonly #obstacles: Warnings;
  /** By reader, then by partition and offset: when the hold ends. A client that seeks elsewhere is served at once. */
  readonly #holds = new RecentlyUsed<Map<string, number>>(PAUSES_KEPT, PAUSE_NAME_CHARS_KEPT);
  /** By connection. */
  readonly #turns = new WeakMap<FetchCall['gone'], PartitionTurns>();

  constructor(options: FilteringOptions, selections: Selections, warnings: Warnings) {
    this.#options = options;
    this.#selections = selections;
    this.#obstacles = warnings;
  }

  async answer(call: FetchCall, timed: TimedCall): Promise<Uint8Array[]> {
    const { version } = call;
    const request = readFetchRequest(call.body, version);
    // Such a request lists only what changed in a session.
    if (request.sessionEpoch > 0) return writeFetchReply({ error: KAFKA_ERRORS.fetchSessionIdNotFound }, [], version);
    const reader = call.reader();
    const isKnown = reader.is === 'group' || reader.is === 'named';
    const { wanted, left } = isKnown ? this.#sort({ call, reader, request }) : leaveAll(request, reader.is);
    const waitMs = left.length > 0 ? Math.min(request.waitMs, PAUSE_MS) : request.waitMs;
    // Even an empty request goes to the broker, which closes a connection that hasn't logged in.
    const body = writeFetchRequest({ ...request, waitMs, partitions: this.#turnsOf(call).toAsk(wanted) }, version);
    const reply = readFetchReply(await timed.forward(body), version);
    const pieces = piecesOf(reply.partitions, wanted);
    if (!isKnown) this.#obstacles.noGroup(call, reader);
    if (wanted.size === 0 && left.length > 0) await timed.idle(waitMs);
    const isSame = isKnown && isDeepStrictEqual(reader, call.reader());
    const served = isSame ? await this.#serve({ call, reader, request }, pieces) : undefined;
    const partitions = reply.partitions.map((one) => served?.get(one) ?? withRecords(one, NO_BYTES));
    const endpoints = reply.endpoints && (await advertise(reply.endpoints, call));
    // Java discards a reply that lacks one of the partitions that it asked for.
    return writeFetchReply({ ...reply, endpoints }, [...partitions, ...left], version);
  }

  /** Separates the partitions to ask the broker for from those that are answered here. */
  #sort({ call, reader, request }: Reading): Sorted {
    const { wanted, left }: Sorted = { wanted: new Map(), left: [] };
    const hasTopicIds = call.version >= FETCH_TOPIC_IDS_FROM;
    const holds = this.#holdsOf(reader);
    for (const asked of request.partitions) {
      const topicName = hasTopicIds ? call.topicNamed(asked.topic) : asked.topic;
      if (topicName === undefined) left.push(unfetched(asked, KAFKA_ERRORS.unknownTopicId));
      else if (holds?.has(holdKey(asked, Number(asked.offset)))) left.push(unfetched(asked, KAFKA_ERRORS.none));
      else wanted.set(keyOf(asked), { ...asked, topicName });
    }
    if (left.some(({ error }) => error === KAFKA_ERRORS.unknownTopicId)) this.#obstacles.noTopic(call);
    return { wanted, left };
  }

  /** Returns what the client gets in place of each fetched partition. */
  async #serve(reading: Reading, sent: readonly Piece[]): Promise<Map<FetchedPartition, FetchedPartition>> {
    const { call, reader, request } = reading;
    const { fetchFilter, metrics } = this.#options;
    const turns = this.#turnsOf(call);
    const pieces = turns.toServe(new Map(sent.map((piece) => [keyOf(piece.wanted), piece])));
    const selections = await this.#selections.ofFetched(
      reader,
      pieces.map(({ wanted }) => wanted.topicName),
    );
    const bytesFetched = pieces.reduce((sum, { fetched }) => sum + fetched.records.length, 0);
    const orders = pieces.flatMap((piece) => {
      const selection = selections.get(piece.wanted.topicName)!;
      return selection.is === 'filtered' ? [orderOf(piece, selection, request, bytesFetched)] : [];
    });
    const results = (orders.length === 0 ? [] : await fetchFilter.trim(orders, call.gone)).values();
    const served = new Map<FetchedPartition, FetchedPartition>();
    let bytesServed = 0;
    const add = ({ wanted, fetched }: Piece, partition: FetchedPartition): boolean => {
      const { length } = partition.records;
      // As with a broker, only the records that are served first may exceed the limits, so that the client moves on.
      if (bytesServed > 0 && length > Math.max(Math.min(wanted.bytesMax, request.bytesMax - bytesServed), 0)) {
        turns.notePassedOver(wanted);
        return false;
      }
      bytesServed += length;
      served.set(fetched, partition);
      return true;
    };
    for (const piece of pieces) {
      const { wanted, fetched } = piece;
      const selection = selections.get(wanted.topicName)!;
      if (selection.is === 'problem') this.#withhold(reading, wanted, selection.problem);
      else if (selection.is === 'everything') {
        if (add(piece, fetched)) metrics.fetches.recordUnfiltered(fetched.records.length);
      } else {
        const trimmed = results.next().value!;
        if ('problem' in trimmed) this.#withhold(reading, wanted, trimmed.problem);
        else if (add(piece, withRecords(fetched, trimmed.records))) this.#note(reading, wanted, selection, trimmed);
      }
    }
    return served;
  }

  #note({ call, reader }: Reading, wanted: Wanted, { stops }: Filtered, trimmed: FilteredRecords): void {
    this.#options.metrics.fetches.recordFiltered(stops?.reader.group, wanted.index, trimmed);
    stops?.noteProgress(wanted.index, trimmed.lastOffset);
    const stop = stopOf(trimmed);
    if (stop === undefined) return;
    stops?.noteStop(wanted.index, stop);
    this.#obstacles.stuck(call, reader, wanted.topicName, wanted.index, stop);
    this.#hold(call, reader, wanted, trimmed.lastOffset + 1);
  }

  #withhold({ call, reader }: Reading, wanted: Wanted, problem: Problem): void {
    if (call.gone.aborted) return;
    this.#obstacles.problem(call, reader, wanted.topicName, problem);
    this.#hold(call, reader, wanted, Number(wanted.offset));
  }

  #turnsOf({ gone }: FetchCall): PartitionTurns {
    if (!this.#turns.has(gone)) this.#turns.set(gone, new PartitionTurns());
    return this.#turns.get(gone)!;
  }

  #hold(call: FetchCall, reader: KnownReader, wanted: Wanted, offset: number): void {
    this.#turnsOf(call).noteHeld(wanted);
    const name = JSON.stringify(reader);
    const key = holdKey(wanted, offset);
    const holds = this.#holds.get(name) ?? new Map<string, number>();
    holds.set(key, this.#options.clock.nowMs() + PAUSE_MS);
    this.#holds.set(name, holds, name.length + holds.size * key.length);
  }

  #holdsOf(reader: KnownReader): ReadonlyMap<string, number> | undefined {
    const holds = this.#holds.get(JSON.stringify(reader));
    const nowMs = this.#options.clock.nowMs();
    for (const [key, endsAtMs] of holds ?? []) if (endsAtMs <= nowMs) holds!.delete(key);
    return holds;
  }
}

interface Sorted {
  readonly wanted: Map<string, Wanted>;
  readonly left: Answered<FetchedPartition>[];
}

function leaveAll({ partitions }: FetchRequest, group: 'unknown' | 'unclear'): Sorted {
  const error = group === 'unclear' ? KAFKA_ERRORS.invalidGroupId : KAFKA_ERRORS.none;
  return { wanted: new Map(), left: partitions.map((asked) => unfetched(asked, error)) };
}

function unfetched({ topic, index }: PartitionName, error: number): Answered<FetchedPartition> {
  return { topic, index, error };
}

function piecesOf(partitions: readonly FetchedPartition[], asked: ReadonlyMap<string, Wanted>): Piece[] {
  return partitions.flatMap((fetched) => {
    const wanted = asked.get(keyOf(fetched));
    if (wanted === undefined) throw new BrokenMessage('a partition that was not asked for');
    return fetched.error === KAFKA_ERRORS.none && fetched.records.length > 0 ? [{ wanted, fetched }] : [];
  });
}

function orderOf(
  { wanted, fetched }: Piece,
  { order, stops }: Filtered,
  request: FetchRequest,
  bytesFetched: number,
): FetchFilterRequest {
  // Records can grow when they lose their compression. Each partition gets the share that it had in the broker's reply.
  const share = Math.floor(Math.min(request.bytesMax, FILTERED_BYTES_MAX) * (fetched.records.length / bytesFetched));
  return {
    ...order,
    partition: wanted.index,
    records: fetched.records,
    // An offset beyond 2^53 is rounded here. The broker gets it unchanged, and answers that it is out of range.
    from: Number(wanted.offset),
    aborted: request.isCommitted ? fetched.aborted : undefined,
    skips: stops?.skipsIn(wanted.index),
    bytesMax: Math.max(Math.min(wanted.bytesMax, share), 0),
  };
}

function withRecords(fetched: FetchedPartition, records: Uint8Array): FetchedPartition {
  return { ...fetched, records, aborted: [] };
}

function holdKey(asked: AskedPartition, offset: number): string {
  return `${offset} ${keyOf(asked)}`;
}
