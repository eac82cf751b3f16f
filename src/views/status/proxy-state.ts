/**
 * What this replica's Kafka proxy has learned while it served Fetch requests. The Fetch path writes this state, and the
 * status routes and the gauges read it. The state is in memory only, except what it passes on to the `GroupMonitor`.
 */
import type { NotedReader } from '../../server/catalog/catalog.js';
import type { GroupMonitor } from '../../server/status/group-monitor.js';
import type { ReadCounts } from '../../server/status/group-tallies.js';
import { BaseReads } from './base-reads.js';
import { ByteRates } from './byte-rates.js';
import { Gaps, type GapsOptions } from './gaps.js';
import { NamedReads } from './named-reads.js';
import { WaitingClients } from './waiting-clients.js';

export class ProxyState {
  readonly namedReads = new NamedReads();
  readonly gaps: Gaps;
  readonly baseReads: BaseReads;
  readonly byteRates: ByteRates;
  /** The clients that wait because the proxy doesn't know their consumer group. */
  readonly unknownReaders: WaitingClients;
  /** The clients that wait for a view that the catalog doesn't have. */
  readonly lostViewReaders: WaitingClients;
  readonly #groupMonitor: GroupMonitor;

  constructor(groupMonitor: GroupMonitor, options: GapsOptions) {
    this.#groupMonitor = groupMonitor;
    this.gaps = new Gaps(options);
    this.baseReads = new BaseReads(options.clock);
    this.byteRates = new ByteRates(options.clock);
    this.unknownReaders = new WaitingClients(options.clock);
    this.lostViewReaders = new WaitingClients(options.clock);
  }

  /** Counts what the proxy has served to a group or a view. */
  countServed(reader: NotedReader, counts: ReadCounts): void {
    this.#groupMonitor.tallies.count(reader, counts);
  }
}
