/**
 * Spreads the fetches of searches over several connections to one distant broker.
 *
 * A broker's socket buffer limits what a connection carries in a round trip. With Kafka's default, that is 8 MB/s from
 * 30 ms away. So while fetches queue up, the connections are doubled, for as long as each doubling raises the
 * throughput.
 *
 * Invariants:
 * - A nearby broker gets one connection for fetches.
 * - A failure on an extra connection fails no fetch. The fetch is sent again on an older connection.
 */
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { BrokerFault } from '../../remote/retries.js';
import type { BrokerRequest } from './requests.js';

/** From this round-trip time on, a broker is distant: one connection is four times slower than it is locally. */
const DISTANT_MS = 2;

/** The gain that a doubling must bring. If buffers are the limit it is nearly 2, and measuring noise is below this. */
const GAIN_MIN = 1.5;

/** One fetch is answered while the next is in transit. The rest stay queued, so a new connection can take them. */
const FETCHES_PER_CONNECTION = 2;

/** After a failed connection or throttling, no connections are added for this long. Kafka's quota window is 11 s. */
const GROWTH_PAUSE_MS = 60_000;

export interface FetchConnectionsDeps {
  send<Answer>(request: BrokerRequest<Answer>, connectionName: string): Promise<Answer>;
  /** Closes a connection once it is idle. */
  retire(connectionName: string): void;
  connectionsMax(): number;
}

export interface FetchTurn {
  /** True if a worker is waiting for this fetch. It then goes before the queued prefetches. */
  readonly isUrgent: boolean;
  /** Called just before the fetch is sent. If it returns false, the fetch is dropped. */
  isWanted(): boolean;
}

export class FetchConnections {
  /** The shortest time that any reply has taken. */
  roundTripMs = Infinity;
  hasFetched = false;
  readonly #deps: FetchConnectionsDeps;
  #count = 1;
  /** The fetches in flight, by connection index. */
  readonly #busy = [0];
  readonly #queue: ((index: number) => void)[] = [];
  /** What has arrived since the connections last had spare capacity, or were doubled. */
  #measured = { sinceMs: 0, bytes: 0, fetches: 0 };
  /** In bytes per ms: the throughput before the last doubling. */
  #throughput = 0;
  #givesWayUntilMs = -Infinity;

  constructor(deps: FetchConnectionsDeps) {
    this.#deps = deps;
  }

  get isDistant(): boolean {
    return this.roundTripMs >= DISTANT_MS && this.roundTripMs < Infinity;
  }

  /** Throws a {@link BrokerFault}. */
  async fetch<Answer>(request: BrokerRequest<Answer>, turn: FetchTurn): Promise<Answer> {
    this.hasFetched = true;
    if (this.#busy.every((fetches) => fetches === 0)) this.#measureAnew();
    const index = await new Promise<number>((begin) => {
      if (turn.isUrgent) this.#queue.unshift(begin);
      else this.#queue.push(begin);
      this.#deal();
    });
    const isWanted = turn.isWanted();
    try {
      if (!isWanted) throw new BrokerFault('was disconnected by Winnow');
      return await this.#deps.send(request, nameOf(index));
    } catch (thrown) {
      if (index === 0 || !isWanted || !(thrown instanceof BrokerFault)) throw thrown;
      // A broker that limits connections must have some left for others at this address.
      this.shedConnections(Math.max(index >> 1, 1));
    } finally {
      this.#busy[index]! -= 1;
      this.#deal();
    }
    return this.fetch(request, { ...turn, isUrgent: true });
  }

  /** Counts a fetch's reply. */
  noteReply(bytes: number): void {
    const measured = this.#measured;
    measured.bytes += bytes;
    if ((measured.fetches += 1) < FETCHES_PER_CONNECTION * this.#count) return;
    const throughput = measured.bytes / (PROCESS_CLOCK.nowMs() - measured.sinceMs);
    if (!this.#mayGrow || this.#queue.length === 0) return this.#measureAnew();
    // Keep measuring instead of starting again. Of many short measurements, some would show a gain by chance.
    if (throughput < GAIN_MIN * this.#throughput) return;
    this.#measureAnew();
    this.#throughput = throughput;
    this.#count = Math.min(2 * this.#count, this.#deps.connectionsMax());
  }

  /** Closes all but `countMax` connections, and opens no more for {@link GROWTH_PAUSE_MS}. */
  shedConnections(countMax = 1): void {
    this.#givesWayUntilMs = PROCESS_CLOCK.nowMs() + GROWTH_PAUSE_MS;
    this.#throughput = 0;
    while (this.#count > countMax) this.#deps.retire(nameOf((this.#count -= 1)));
  }

  get #mayGrow(): boolean {
    return (
      this.isDistant && this.#count < this.#deps.connectionsMax() && PROCESS_CLOCK.nowMs() >= this.#givesWayUntilMs
    );
  }

  /** Gives the waiting fetches to the least busy connections. */
  #deal(): void {
    const busy = this.#busy;
    while (busy.length < this.#count) busy.push(0);
    while (this.#queue.length > 0) {
      const least = busy.slice(0, this.#count).reduce((a, b) => Math.min(a, b));
      if (least >= FETCHES_PER_CONNECTION && this.#mayGrow) return;
      const index = busy.indexOf(least);
      busy[index]! += 1;
      this.#queue.shift()!(index);
    }
  }

  #measureAnew(): void {
    this.#measured = { sinceMs: PROCESS_CLOCK.nowMs(), bytes: 0, fetches: 0 };
  }
}

/** Connection 0 is the one that all other fetches to this broker use too. */
function nameOf(index: number): string {
  return index === 0 ? 'fetch' : `fetch ${index}`;
}
