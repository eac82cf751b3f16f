/**
 * Warns when consumers keep starting at the same offset, and disconnect before they reach a match or the log's end. A
 * batch job that exits at its first empty poll does that, if the range without matches grows faster than it reads.
 */
import type { Clock } from '../../../core/clock.js';
import { GAP_DEPARTURE_IDLE_MS, GAP_DEPARTURES_KEPT, GAP_DEPARTURES_WARNED } from '../../../core/limits/gap-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { readableEnd } from '../../../connectors/kafka/client/fetch-ends.js';
import { versionOf } from '../../status/gaps.js';
import type { FetchCall } from '../exchange.js';
import type { FilteredRecords } from '../passes/filter-request.js';
import type { Chunk, FetchIteration } from './gap-reader.js';
import { stopOf } from './group-stops.js';
import type { FilteredSelection, ReaderOfTopic } from './selections.js';
import type { Warnings } from './warnings.js';

/** Where a connection began to read a partition. */
interface Start {
  readonly key: string;
  readonly route: ReaderOfTopic;
  readonly partition_id: number;
  readonly offset: number;
}

interface Connection {
  /** By partition, for those with fetched records. `arrived`: it has reached a match, the log's end or a fault. */
  readonly starts: Map<string, Start | 'arrived'>;
  matchedAtMs: number;
}

export class Departures {
  readonly #clock: Clock;
  readonly #warnings: Warnings;
  readonly #connections = new WeakMap<FetchCall['disconnected'], Connection>();
  readonly #counts = new RecentlyUsed<number>(GAP_DEPARTURES_KEPT, Infinity);

  constructor(clock: Clock, warnings: Warnings) {
    this.#clock = clock;
    this.#warnings = warnings;
  }

  note(
    { call, request }: FetchIteration,
    { key, asked, route, fetched }: Chunk,
    { common }: FilteredSelection,
    filtered: FilteredRecords,
  ): void {
    const connection = this.#connections.get(call.disconnected) ?? this.#watch(call);
    if (filtered.lastKept >= 0) connection.matchedAtMs = this.#clock.nowMs();
    const start = connection.starts.get(key) ?? {
      key: `${asked.offset} ${key} ${versionOf(common.entry)}`,
      route,
      partition_id: asked.index,
      offset: Number(asked.offset),
    };
    if (start === 'arrived') return;
    const isAtEnd = filtered.lastOffset + 1 >= readableEnd(fetched, request.isCommitted);
    // A consumer that is blocked at a record gets a different warning.
    const hasArrived = isAtEnd || filtered.lastKept >= 0 || (stopOf(filtered) ?? filtered.unanswered) !== undefined;
    connection.starts.set(key, hasArrived ? 'arrived' : start);
    if (hasArrived) this.#counts.delete(start.key);
  }

  #watch({ disconnected, clientId }: FetchCall): Connection {
    const connection: Connection = { starts: new Map(), matchedAtMs: -Infinity };
    this.#connections.set(disconnected, connection);
    disconnected.addEventListener('abort', () => {
      if (this.#clock.nowMs() - connection.matchedAtMs < GAP_DEPARTURE_IDLE_MS) return;
      for (const start of connection.starts.values()) {
        if (start === 'arrived') continue;
        const { key, route, ...where } = start;
        const times = (this.#counts.get(key) ?? 0) + 1;
        this.#counts.set(key, times, 0);
        if (times >= GAP_DEPARTURES_WARNED) this.#warnings.leftInGap(clientId, route, { ...where, times });
      }
    });
    return connection;
  }
}
