/** What `createFetchHandler(options): FetchHandler` in `../fetch/handler.ts` needs from the service. */
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Clock } from '../../core/clock.js';
import type { Metrics } from '../../server/metrics/metrics.js';
import type { CatalogGrace } from '../../server/run/groups/catalog-grace.js';
import type { GroupMonitor } from '../../server/status/group-monitor.js';
import type { Policies } from '../../server/run/groups/policies.js';
import type { OffsetLookup } from '../../connectors/remote/remote-log.js';
import type { ProxyState } from '../status/proxy-state.js';
import type { FiltersFetches } from './passes/filter-request.js';

export interface FilteringOptions {
  readonly settings: Pick<
    KafkaProxySettings,
    | 'stream'
    | 'compression'
    | 'require_filter'
    | 'broker'
    | 'fetch_once'
    | 'private_bases'
    | 'quota'
    | 'tail_interval'
    | 'cache_max'
  >;
  /** The groups' filters, from the catalog. Required, because only the catalog can say that a group has no filter. */
  readonly policies: Policies;
  /** Present with `catalog.grace`. */
  readonly grace?: CatalogGrace | undefined;
  /** Looks up partitions' offset ranges at the broker, as the principal in `kafka.broker`. */
  readonly rangesOf: OffsetLookup['ranges'];
  readonly groupMonitor: GroupMonitor;
  readonly proxyState: ProxyState;
  readonly fetchFilter: FiltersFetches;
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly log: { warn(fields: object, message: string): void };
  /** Receives unexpected exceptions, which mean a bug in Winnow. */
  onFault(fault: unknown): void;
}
