/**
 * Looks up metadata and offsets of the bases (source topics) of private views, with the principal in `kafka.broker`
 * (docs/contract/views.md, "Private views"). `../view-logs/` fetches their records.
 *
 * Invariants:
 * - The caller has first confirmed that the reader has the right to use the view.
 * - A failure of Winnow's own client returns undefined, so it never closes a reader's connection.
 */
import { addressText, type BrokerAddress } from '../../../config/broker-url.js';
import type { KafkaProxySettings } from '../../../config/kafka-proxy-settings.js';
import { isListed } from '../../../config/name-patterns.js';
import type { Clock } from '../../../core/clock.js';
import { JointRequests } from '../../../core/joint-requests.js';
import { Cluster } from '../../../connectors/kafka/client/cluster.js';
import { type BrokerRequest, METADATA_WITH_IDS } from '../../../connectors/kafka/client/requests.js';
import { BrokerFault } from '../../../connectors/remote/retries.js';
import { PRIVATE_BASE_LIMITS } from '../limits.js';
import type { TopicMetadata } from '../topic-ids.js';

const { metadataMsMax, offsetsMsMax, restMs } = PRIVATE_BASE_LIMITS;

/** The kind of a request. Each kind has its own connection, because a lookup by timestamp can be slow. */
export type Purpose = 'metadata' | 'offsets' | 'time';

export type DescribedBases = ReadonlyMap<string | null, TopicMetadata>;

export class PrivateBases {
  readonly #settings: KafkaProxySettings;
  readonly #clock: Clock;
  readonly #onFailure: (reason: string) => void;
  readonly #cluster: Cluster;
  /** By connection: when the backoff after a failure ends. Readers retry many times a second, each causing a login. */
  readonly #backoffUntilMs = new Map<string, number>();
  readonly #joint = new JointRequests<undefined, DescribedBases>(() => true);
  /** By base. Only bases of the catalog's views are added, which bounds its size. */
  readonly #partitionCounts = new Map<string, number>();
  #isClosed = false;

  constructor(settings: KafkaProxySettings, clock: Clock, onFailure: (reason: string) => void) {
    this.#settings = settings;
    this.#clock = clock;
    this.#onFailure = onFailure;
    this.#cluster = new Cluster('of the listener', settings.broker);
  }

  isListed(topic: string): boolean {
    return isListed(this.#settings.private_bases, topic);
  }

  /**
   * Returns the topics by name, with Winnow's authorized operations. Topics outside `kafka.private_bases` or without an
   * answer are missing. The broker answers after all earlier requests of this `purpose`. Equal calls share a request.
   */
  async describe(
    broker: BrokerAddress,
    names: readonly string[],
    purpose: Purpose = 'metadata',
  ): Promise<DescribedBases> {
    const listed = [...new Set(names)].filter((name) => this.isListed(name));
    if (listed.length === 0) return new Map();
    return this.#joint.request(`${addressText(broker)} ${purpose} ${listed.join()}`, undefined, async (all) => {
      const asked = { topics: listed.map((name) => ({ name })), createsTopics: false, wantsTopicOperations: true };
      const request = METADATA_WITH_IDS.createRequest(asked, (reply) => reply.topics);
      const found = new Map((await this.send(broker, request, purpose))?.map((topic) => [topic.name, topic]));
      for (const name of listed) this.#partitionCounts.set(name, found.get(name)?.partitions.decode().length ?? 0);
      return all.map(() => found);
    });
  }

  /** True if the base had that partition when it was last described. */
  hadPartition(base: string, index: number): boolean {
    return index >= 0 && index < (this.#partitionCounts.get(base) ?? 0);
  }

  close(): void {
    this.#isClosed = true;
    void this.#cluster.close();
  }

  async send<Answer>(
    broker: BrokerAddress,
    request: BrokerRequest<Answer>,
    purpose: Purpose,
  ): Promise<Answer | undefined> {
    const waitMsMax = purpose === 'metadata' ? metadataMsMax : offsetsMsMax;
    const connectionName = `${addressText(broker)} ${purpose}`;
    if (this.#isClosed || this.#clock.nowMs() < (this.#backoffUntilMs.get(connectionName) ?? -Infinity))
      return undefined;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new BrokerFault(`(${addressText(broker)}) doesn't answer in time`)), waitMsMax);
    });
    try {
      return await Promise.race([this.#cluster.send(broker, request, connectionName), late]);
    } catch (thrown) {
      if (!(thrown instanceof BrokerFault)) throw thrown;
      this.#backoffUntilMs.set(connectionName, this.#clock.nowMs() + restMs);
      if (!this.#isClosed) this.#onFailure(`the broker of kafka.broker ${thrown.message}`);
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }
}
