/**
 * Adds up the load of the last minute by view, by principal and by reader (docs/operating/monitoring.md).
 *
 * Workers measure their time per filter. That time is split among the filter's readers in proportion to the bytes
 * examined for each, so no time counts twice.
 */
import type { Clock } from '../../../core/clock.js';
import { LOAD_ROWS_MAX, type LoadList } from '../../../api/load-orders.js';
import type { ResolvedEntry } from '../../../engine/scan/plan/plan-resolved.js';
import type { LoadReport, LoadRow } from '../../../api/kafka-load.js';
import { ConnectionLoad, type Counts, noCounts, type TopicLoad } from './connection-load.js';

/** A minute evens out the pauses between fetches, and still shows what happens now. */
const WINDOW_MS = 60_000;
/** The window moves on in steps of this length. Each step keeps its own rows. */
const PERIOD_MS = 15_000;
/** A report walks over all connections, and any tenant can ask for one. */
const REPORT_KEPT_MS = 1_000;
/** Closed connections stay in memory until `#collect` runs. So it also runs after this many new connections. */
const OPENED_MAX = 1_000;
/** A client chooses its id, which can have 32 kB. */
const CLIENT_ID_LENGTH_MAX = 128;

type Names = Partial<Record<'view' | 'topic' | 'principal' | 'address' | 'client_id', string>>;

/** One step of the window. Each map's key is a row's `Names` as JSON. */
interface Period extends Record<LoadList, Map<string, Counts>> {
  readonly fromMs: number;
  isComplete: boolean;
}

interface FilterCost {
  /** Worker time that no reader has been charged with yet. */
  spentMs: number;
}

export type CostOf = (entry: ResolvedEntry) => FilterCost | undefined;

export class RecentLoad {
  readonly #clock: Clock;
  readonly #costOf: CostOf | undefined;
  readonly #connections = new Set<ConnectionLoad>();
  /** Oldest first. */
  readonly #periods: Period[];
  #opened = 0;
  #reported: { readonly atMs: number; readonly report: LoadReport } | undefined;

  constructor(clock: Clock, costOf?: CostOf) {
    this.#clock = clock;
    this.#costOf = costOf;
    this.#periods = [newPeriod(clock.nowMs())];
  }

  /** The connection counts until its socket is destroyed. */
  open(...parts: ConstructorParameters<typeof ConnectionLoad>): ConnectionLoad {
    if (++this.#opened > OPENED_MAX) this.#collect();
    const connection = new ConnectionLoad(...parts);
    this.#connections.add(connection);
    return connection;
  }

  /** Moves the window on. Call it regularly. */
  advance(): void {
    const [nowMs, periods] = [this.#clock.nowMs(), this.#periods];
    if (nowMs - periods.at(-1)!.fromMs < PERIOD_MS) return;
    this.#collect();
    periods.push(newPeriod(nowMs));
    if (periods.length > WINDOW_MS / PERIOD_MS + 1) periods.shift();
  }

  report(): LoadReport {
    const atMs = this.#clock.nowMs();
    if (this.#reported === undefined || atMs - this.#reported.atMs >= REPORT_KEPT_MS)
      this.#reported = { atMs, report: this.#newReport() };
    return this.#reported.report;
  }

  #newReport(): LoadReport {
    const open = new Map<string, number>();
    this.#collect(open);
    const rowsOf = (list: LoadList): LoadRow[] => {
      const rows = new Map<string, LoadRow>();
      for (const period of this.#periods) {
        for (const [key, counts] of period[list]) {
          if (rows.has(key)) addTo(rows.get(key)!, counts);
          else rows.set(key, { ...(JSON.parse(key) as Names), ...counts, connections: open.get(key) ?? 0 });
        }
      }
      return [...rows.values()];
    };
    return {
      window_ms: Math.max(Math.round(this.#clock.nowMs() - this.#periods[0]!.fromMs), 1),
      complete: this.#periods.every(({ isComplete }) => isComplete),
      views: rowsOf('views'),
      principals: rowsOf('principals'),
      readers: rowsOf('readers'),
    };
  }

  /** Moves the connections' counts into the current period. `open` gets the open connections of each row. */
  #collect(open?: Map<string, number>): void {
    const nowMs = this.#clock.nowMs();
    this.#opened = 0;
    this.#chargeWorkerTime();
    for (const connection of this.#connections) {
      const { identity, readings, socket } = connection;
      const { caller, address } = identity.reader;
      const who = caller === null ? { address } : { principal: caller };
      const client_id = connection.clientId.slice(0, CLIENT_ID_LENGTH_MAX);
      const counted = socket.destroyed ? undefined : open;
      const sum = noCounts();
      for (const [name, reading] of readings) {
        const { names, counts } = reading;
        if (counts.requests + counts.bytes_sent > 0 || reading.activeAtMs === undefined) reading.activeAtMs = nowMs;
        if (nowMs - reading.activeAtMs >= WINDOW_MS) readings.delete(name);
        if ('view' in names) this.#add('views', names, counts, counted);
        this.#add('readers', { ...names, ...who, client_id }, counts, counted);
        addTo(sum, counts);
        reading.counts = noCounts();
      }
      this.#add('principals', who, { ...sum, ...connection.takeTraffic() }, counted);
      if (socket.destroyed) this.#connections.delete(connection);
    }
  }

  #chargeWorkerTime(): void {
    const readersOf = new Map<FilterCost, TopicLoad[]>();
    for (const { readings } of this.#connections) {
      for (const reading of readings.values()) {
        const cost = reading.entry && this.#costOf?.(reading.entry);
        if (cost === undefined) continue;
        readersOf.getOrInsert(cost, []).push(reading);
      }
    }
    for (const [cost, readers] of readersOf) {
      const bytes = readers.reduce((sum, { counts }) => sum + counts.bytes_examined, 0);
      for (const { counts } of readers)
        counts.worker_ms += cost.spentMs * (bytes === 0 ? 1 / readers.length : counts.bytes_examined / bytes);
      cost.spentMs = 0;
    }
  }

  #add(list: LoadList, names: Names, counts: Counts, open: Map<string, number> | undefined): void {
    const period = this.#periods.at(-1)!;
    const [rows, key] = [period[list], JSON.stringify(names)];
    open?.set(key, (open.get(key) ?? 0) + 1);
    if (rows.has(key)) addTo(rows.get(key)!, counts);
    else if (rows.size < LOAD_ROWS_MAX) rows.set(key, { ...counts });
    else period.isComplete = false;
  }
}

function newPeriod(fromMs: number): Period {
  return { fromMs, isComplete: true, views: new Map(), principals: new Map(), readers: new Map() };
}

function addTo(sums: Counts, counts: Counts): void {
  for (const name in counts) sums[name as keyof Counts] += counts[name as keyof Counts];
}
