/**
 * Asks the cluster for its list of brokers. The proxy listens on a port for each broker, and the brokers named in
 * replies to clients aren't enough in three cases:
 * - After our restart, running clients reconnect straight to those ports, so they must open before any client asks.
 * - A broker that can't be reached may have a new address.
 * - A client may connect for a new broker that only another Winnow replica has heard of.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from '../../connectors/kafka/client/cluster.js';
import { CLUSTER_METADATA } from '../../connectors/kafka/client/requests.js';
import type { BrokerSettings } from '../../config/broker-url.js';
import { BROKER_PAUSE_MS_MAX } from '../../core/limits/broker-limits.js';
import { DISCOVERY_PAUSE_MS_MAX } from './limits.js';
import { advertise, type ClusterView } from './replies.js';

export interface DiscoveryOptions {
  readonly broker: BrokerSettings;
  readonly view: ClusterView;
  /** True once any broker is known, whether from discovery or from a reply to a client. */
  knowsBrokers(): boolean;
  onFault(reason: string): void;
}

export class Discovery {
  private readonly options: DiscoveryOptions;
  private readonly cluster: Cluster;
  private readonly stopped = new AbortController();
  private isRunning = false;

  constructor(options: DiscoveryOptions) {
    this.options = options;
    this.cluster = new Cluster('of the listener', options.broker);
  }

  /** Asks the cluster, and retries until a broker is known. Does nothing if it has just asked. Never rejects. */
  async run(): Promise<void> {
    if (this.isRunning) return;
    this.isRunning = true;
    const { signal } = this.stopped;
    for (let pauseMs = BROKER_PAUSE_MS_MAX; !signal.aborted; pauseMs = Math.min(2 * pauseMs, DISCOVERY_PAUSE_MS_MAX)) {
      await this.ask().catch(({ message }: Error) => signal.aborted || this.options.onFault(message));
      await this.cluster.close();
      await pause(pauseMs, undefined, { ref: false });
      if (this.options.knowsBrokers()) break;
    }
    this.isRunning = false;
  }

  /** A connection that is still opening is closed as soon as it is open, or times out. */
  stop(): void {
    this.stopped.abort();
    void this.cluster.close();
  }

  private async ask(): Promise<void> {
    const { nodes } = await this.cluster.send(undefined, CLUSTER_METADATA);
    const brokers = [...nodes].map(([nodeId, address]) => ({ nodeId, ...address }));
    await advertise(brokers, this.options.view);
  }
}
