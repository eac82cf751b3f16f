/**
 * Asks the cluster for its brokers. Clients that outlive our restart come straight back to the brokers' ports, so these
 * must open before any client has asked. A broker that can't be reached may have a new address. And a client may come
 * for a new broker that only another replica has heard of.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from '../../connectors/kafka/client/cluster.js';
import { OUTLINE } from '../../connectors/kafka/client/requests.js';
import type { BrokerSettings } from '../../config/broker-url.js';
import { BROKER_PAUSE_MS_MAX } from '../../core/limits/broker-limits.js';
import { DISCOVERY_PAUSE_MS_MAX } from './limits.js';
import { advertise, type ClusterView } from './replies.js';

export interface DiscoveryOptions {
  readonly broker: BrokerSettings;
  readonly view: ClusterView;
  /** Replies to clients tell the brokers too. */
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

  /** Asks once, and again until some broker is known. Does nothing if it has just asked. Never rejects. */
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
    const { nodes } = await this.cluster.send(undefined, OUTLINE);
    const brokers = [...nodes].map(([nodeId, address]) => ({ nodeId, ...address }));
    await advertise(brokers, this.options.view);
  }
}
