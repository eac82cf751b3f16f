/**
 * Keeps connections to the brokers of a configured Kafka cluster, and retries temporary failures.
 *
 * Scans can share a connection, because brokers answer in order and scans never ask them to wait for records. A moved
 * leader, a restarting broker and a lost connection are temporary.
 */
import type { BrokerAddress, BrokerSettings } from '../../config/broker-url.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { BROKER_ANSWER_MS_MAX, NARROW_TOPIC_PARTITIONS_MAX } from '../../core/limits/broker-limits.js';
import { JOINT_TOPICS_MAX, RECENT_TOPIC_MS_MAX, RECENT_TOPICS_KEPT } from '../../core/limits/broker-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { ConnectionPool } from '../../source/remote/reply-socket.js';
import { BrokerFault, Retries } from '../../source/remote/retries.js';
import { BrokerConnection, type BrokerConnectionOptions, connectionOptions } from './connection.js';
import { JointFetches } from './joint-fetches.js';
import { JointRequests } from './joint-requests.js';
import { type BrokerQuestion, type TopicOutline, topicsNamed } from './questions.js';

export class Cluster extends Retries {
  /** Called with each stretch of such waiting. Waits that overlap count once. */
  onThrottle: ((ms: number) => void) | undefined;
  readonly jointFetches = new JointFetches((leader, question) => this.askForBatches(leader, question));
  private readonly addresses: readonly BrokerAddress[];
  private readonly options: BrokerConnectionOptions;
  /** By `HOST:PORT` or line. */
  private readonly connections = new ConnectionPool<BrokerConnection>();
  /** The address for requests that any broker can answer. It moves to the next one after each failure. */
  private preferred = 0;
  private readonly jointTopics = new JointRequests<string, TopicOutline>((names) => names.length < JOINT_TOPICS_MAX);
  private readonly askedTopics = new Map<string, Promise<TopicOutline>>();
  private readonly recentTopics = new RecentlyUsed<{ topic: TopicOutline; untilMs: number }>(
    RECENT_TOPICS_KEPT,
    Infinity,
  );

  /** Doesn't connect yet. Refuses if a TLS file can't be read. */
  constructor(name: string, settings: BrokerSettings, answerMsMax = BROKER_ANSWER_MS_MAX) {
    super(name);
    this.addresses = settings.addresses;
    this.options = { ...connectionOptions(name, settings), answerMsMax };
  }

  /**
   * Sends a request to `address`, or to a configured broker if it is undefined. One that the broker holds back names a
   * `line`, which is a connection of its own. Throws a {@link BrokerFault}.
   */
  async ask<Answer>(
    address: BrokerAddress | undefined,
    question: BrokerQuestion<Answer>,
    line?: string,
  ): Promise<Answer> {
    const { preferred } = this;
    const { host, port } = address ?? this.addresses[preferred % this.addresses.length]!;
    try {
      const open = (): Promise<BrokerConnection> => BrokerConnection.open({ host, port }, this.options);
      const connection = await this.connections.get(line ?? `${host}:${port}`, open);
      return await connection.ask(question, (ms) => this.noteThrottle(ms));
    } catch (thrown) {
      if (!(thrown instanceof BrokerFault)) throw thrown;
      // Requests that fail together move it once. Otherwise two of them could come round to the same broker for ever.
      if (address === undefined && this.preferred === preferred) this.preferred += 1;
      throw new BrokerFault(`(${host}:${port}) ${thrown.message}`, thrown.isFinal);
    }
  }

  /** A quota mutes the connection of a fetch, and other requests must not wait for that. */
  askForBatches<Answer>(leader: BrokerAddress, question: BrokerQuestion<Answer>): Promise<Answer> {
    return this.ask(leader, question, `fetch ${leader.host}:${leader.port}`);
  }

  /** Asks for a topic's id and leaders. Throws a {@link BrokerFault}. */
  async topic(name: string): Promise<TopicOutline> {
    return (await this.outlines([name]))[0]!;
  }

  /** Like {@link topic}, but topics that are asked for together share a request. */
  jointTopic(name: string): Promise<TopicOutline> {
    return this.jointTopics.ask('', name, (names) => this.outlines(names));
  }

  /** Like {@link jointTopic}, but those who ask while a request is under way share its answer. */
  sharedTopic(name: string): Promise<TopicOutline> {
    const asked = this.askedTopics.get(name) ?? this.jointTopic(name).finally(() => this.askedTopics.delete(name));
    this.askedTopics.set(name, asked);
    return asked;
  }

  /**
   * Returns what {@link topic} found a moment ago, but only for a wide topic. Ask again if it turns out to be wrong.
   */
  recentTopic(name: string): TopicOutline | undefined {
    const known = this.recentTopics.get(name);
    return known !== undefined && PROCESS_CLOCK.nowMs() < known.untilMs ? known.topic : undefined;
  }

  /** Ends all connections. */
  close(): Promise<void> {
    return this.connections.close();
  }

  private async outlines(names: readonly string[]): Promise<readonly TopicOutline[]> {
    const untilMs = PROCESS_CLOCK.nowMs() + RECENT_TOPIC_MS_MAX;
    const topics = await this.ask(undefined, topicsNamed(names));
    for (const [at, name] of names.entries()) {
      const topic = topics[at]!;
      if (topic.leaders.length > NARROW_TOPIC_PARTITIONS_MAX) this.recentTopics.set(name, { topic, untilMs }, 0);
      else this.recentTopics.delete(name);
    }
    return topics;
  }

  private noteThrottle(ms: number): void {
    const nowMs = PROCESS_CLOCK.nowMs();
    const addedMs = nowMs + ms - Math.max(nowMs, this.throttledUntilMs);
    if (addedMs <= 0) return;
    this.throttledUntilMs = nowMs + ms;
    this.onThrottle?.(addedMs);
  }
}
