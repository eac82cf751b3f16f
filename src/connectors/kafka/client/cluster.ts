/**
 * Keeps connections to the brokers of a configured Kafka cluster, and retries temporary failures.
 *
 * Scans can share a connection, because brokers answer in order and scans never ask them to wait for records. A moved
 * leader, a restarting broker and a lost connection are temporary. A request that may take the broker long, such as a
 * fetch, names a separate connection, so that other requests don't queue behind it.
 */
import { addressText, type BrokerAddress, type BrokerSettings } from '../../../config/broker-url.js';
import { destinationOf, isSameAddress } from '../../../config/broker-url.js';
import { checkTokenFiles, currentTls, type FollowedTls, followedTls } from '../../../config/followed-tls.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import type { Refusal } from '../../../core/error-codes.js';
import { JointRequests } from '../../../core/joint-requests.js';
import { BROKER_ANSWER_MS_MAX, NARROW_TOPIC_PARTITIONS_MAX } from '../../../core/limits/broker-limits.js';
import { JOINT_TOPICS_MAX, RECENT_TOPIC_MS_MAX, RECENT_TOPICS_KEPT } from '../../../core/limits/broker-limits.js';
import {
  CLUSTER_FETCH_CONNECTIONS_MAX,
  FETCH_CONNECTIONS_MAX,
  FALLBACK_BROKERS_MAX,
} from '../../../core/limits/broker-limits.js';
import { isLoopback } from '../../../core/loopback.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { faultOfAll, firstAnswer } from '../../remote/first-answer.js';
import { ConnectionPool } from '../../remote/reply-socket.js';
import { BrokerFault, tryRequest, Retries } from '../../remote/retries.js';
import { type RightsKind, rightsKindOf } from '../rights-kind.js';
import { MissingRight, NeverReached } from './broker-fault.js';
import { BrokerConnection, type BrokerConnectionOptions } from './connection.js';
import { FetchConnections } from './fetch-connections.js';
import { JointFetches } from './joint-fetches.js';
import { type BrokerRequest, CLUSTER_METADATA, type TopicOutline, topicsNamed } from './requests.js';
import { iamKeysFor } from './tokens.js';

export class Cluster extends Retries {
  /** Called with the time for which a broker's quota throttles Winnow. Times that overlap count once. */
  onThrottle: ((ms: number) => void) | undefined;
  readonly jointFetches: JointFetches = new JointFetches(this);
  private readonly settings: BrokerSettings;
  /** The addresses at which a connection has ever been opened. */
  private readonly reached = new Set<string>();
  /** The cluster id, as last reported by one of the configured bootstrap addresses. */
  private id: string | undefined;
  private readonly rightsKind: RightsKind;
  /** Some other brokers from the cluster's metadata, to try if the bootstrap addresses are down. */
  private fallbackBrokers: readonly BrokerAddress[] = [];
  private readonly options: Omit<BrokerConnectionOptions, 'tls'>;
  private readonly tls: FollowedTls | undefined;
  /** By `HOST:PORT` and connection name. */
  private readonly connections = new ConnectionPool<BrokerConnection>();
  /** By `HOST:PORT`. */
  private readonly fetchConnectionsByBroker = new Map<string, FetchConnections>();
  /** The last broker to answer a request that any of them can answer. */
  private preferred: BrokerAddress | undefined;
  /** How often {@link close} was called. A closed cluster can be used again. */
  private closes = 0;
  private readonly jointTopics = new JointRequests<string, TopicOutline>((names) => names.length < JOINT_TOPICS_MAX);
  private readonly topicsInFlight = new Map<string, Promise<TopicOutline>>();
  private readonly recentTopics = new RecentlyUsed<{ topic: TopicOutline; untilMs: number }>(
    RECENT_TOPICS_KEPT,
    Infinity,
  );

  /** Doesn't connect yet. Refuses if a file that the URL names can't be used. */
  constructor(name: string, settings: BrokerSettings, answerMsMax = BROKER_ANSWER_MS_MAX) {
    super(name, settings.byteRate);
    this.settings = settings;
    this.rightsKind = rightsKindOf(settings);
    const { tls, login, clientId } = settings;
    if (login?.mechanism === 'oauthbearer') checkTokenFiles(`Broker ${name}`, login.source);
    this.options = { login, clientId, answerMsMax };
    this.tls = tls && followedTls(`Broker ${name}`, tls);
  }

  /** The brokers for a request that any of them can answer, in the order in which they are tried. */
  get addresses(): readonly BrokerAddress[] {
    return this.preferredFirst([...this.settings.addresses, ...this.fallbackBrokers]);
  }

  /** True if some broker is so far away that a search needs several connections to it. */
  get hasLongRoundTrip(): boolean {
    for (const { isDistant } of this.fetchConnectionsByBroker.values()) if (isDistant) return true;
    return false;
  }

  /**
   * Sends a request to `address`. If that is undefined, several of the {@link addresses} may get it, so it must change
   * nothing. A request that the broker may delay needs its own connection: pass a `connectionName`.
   * Throws a {@link BrokerFault}.
   */
  async send<Answer>(
    address: BrokerAddress | undefined,
    request: BrokerRequest<Answer>,
    connectionName?: string,
  ): Promise<Answer> {
    if (address === undefined) return this.sendToAny(this.addresses, request, connectionName);
    try {
      return await this.sendToOne(address, request, connectionName);
    } catch (thrown) {
      if (!(thrown instanceof BrokerFault)) throw thrown;
      // The extra connections of searches may have hit the broker's connection limit, so close them.
      if (connectionName?.startsWith('fetch ') !== true) this.fetchConnectionsTo(address).shedConnections();
      const fault = faultOfAll([[this.textOf(address), this.addClusterAdvice(thrown)]]);
      throw fault.isFinal || this.isKnown(address) ? fault : new NeverReached(fault, address);
    }
  }

  /** Uses a separate connection, because a quota or remote storage can delay a fetch and all requests behind it. */
  sendFetch<Answer>(leader: BrokerAddress, request: BrokerRequest<Answer>, isSlowed = false): Promise<Answer> {
    return this.send(leader, request, isSlowed ? 'slow fetch' : 'fetch');
  }

  /**
   * Like {@link sendFetch}, but for a search, whose fetches count against `byteRate` and may use further connections.
   * A prefetch passes the signals of its searches as `isFor`. It is dropped if they all abort before it is sent.
   */
  sendSearchFetch<Answer>(
    leader: BrokerAddress,
    request: BrokerRequest<Answer>,
    { isSlowed = false, isFor }: { readonly isSlowed?: boolean; readonly isFor?: readonly AbortSignal[] },
  ): Promise<Answer> {
    const { closes } = this;
    const fetchConnections = this.fetchConnectionsTo(leader);
    const read: typeof request.read = (body, ...rest) => {
      this.byteRate?.count(body.length);
      fetchConnections.noteReply(body.length);
      return request.read(body, ...rest);
    };
    const isWanted = (): boolean => this.closes === closes && isFor?.every(({ aborted }) => aborted) !== true;
    if (!isSlowed) return fetchConnections.fetch({ ...request, read }, { isUrgent: isFor === undefined, isWanted });
    fetchConnections.shedConnections();
    return this.sendFetch(leader, { ...request, read }, true);
  }

  /** A lookup by timestamp uses a separate connection, because remote storage can delay it. */
  sendListOffsets<Answer>(leader: BrokerAddress, request: BrokerRequest<Answer>): Promise<Answer> {
    return this.send(leader, request, request.answerMsMax === undefined ? undefined : 'time');
  }

  /** Asks for a topic's id and leaders. Throws a {@link BrokerFault}. */
  async topic(name: string): Promise<TopicOutline> {
    return (await this.fetchTopicOutlines([name]))[0]!;
  }

  /** Like {@link topic}, but calls that are made at the same time are batched into one Metadata request. */
  jointTopic(name: string): Promise<TopicOutline> {
    return this.jointTopics.request('', name, (names) => this.fetchTopicOutlines(names));
  }

  /** Like {@link jointTopic}, but a call also reuses a request for that topic that is already in flight. */
  sharedTopic(name: string): Promise<TopicOutline> {
    const asked =
      this.topicsInFlight.get(name) ?? this.jointTopic(name).finally(() => this.topicsInFlight.delete(name));
    this.topicsInFlight.set(name, asked);
    return asked;
  }

  /**
   * Returns the cached result of a recent {@link topic}, which may be stale. Only topics with many partitions are
   * cached.
   */
  recentTopic(name: string): TopicOutline | undefined {
    const known = this.recentTopics.get(name);
    return known !== undefined && PROCESS_CLOCK.nowMs() < known.untilMs ? known.topic : undefined;
  }

  /**
   * True if a replica can take over from a leader of the topic: it has several, and a broker answers at the address
   * that the cluster gives it. False too if `signal` aborts.
   */
  async mayElect({ topic }: { readonly topic: string }, signal: AbortSignal): Promise<boolean> {
    const { replicas = 0, brokers = [] } = (await tryRequest(signal, () => this.sharedTopic(topic))) ?? {};
    if (replicas < 2 || brokers.length === 0) return false;
    const some = this.preferredFirst(brokers).slice(0, FALLBACK_BROKERS_MAX);
    return (await tryRequest(signal, () => this.sendToAny(some, CLUSTER_METADATA))) !== undefined;
  }

  override refusalOf(fault: BrokerFault): Refusal {
    return super.refusalOf(this.addClusterAdvice(fault));
  }

  /**
   * Looks up the AWS keys of an IAM login. Returns undefined for any other login. The lookup can take seconds, so a
   * caller with a short timeout for the broker awaits it first. Rejects if there are no keys.
   */
  findKeys(signal: AbortSignal): Promise<unknown> | undefined {
    const { login } = this.options;
    return login?.mechanism === 'aws-iam' ? this.withRetries(signal, () => iamKeysFor(login)) : undefined;
  }

  /** Ends all connections. */
  close(): Promise<void> {
    this.closes += 1;
    return this.connections.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private addClusterAdvice(fault: BrokerFault): BrokerFault {
    if (fault instanceof NeverReached) return new BrokerFault(`${fault.message}. ${fault.advice}`);
    return fault instanceof MissingRight ? new BrokerFault(fault.adviceIn(this.rightsKind), true) : fault;
  }

  /** True if the user has given this address, or it has worked before. */
  private isKnown(address: BrokerAddress): boolean {
    const { addresses, connectTo = [] } = this.settings;
    const given = [...addresses, ...connectTo.map(({ advertised }) => advertised)];
    return this.reached.has(addressText(address)) || given.some((one) => isSameAddress(one, address));
  }

  private textOf(address: BrokerAddress): string {
    const destination = destinationOf(address, this.settings);
    return addressText(address) + (isSameAddress(address, destination) ? '' : ` via ${addressText(destination)}`);
  }

  /** The faults that this throws don't name the address. The callers add it. */
  private async sendToOne<Answer>(
    address: BrokerAddress,
    request: BrokerRequest<Answer>,
    connectionName = '',
  ): Promise<Answer> {
    const open = async (wantsThread: boolean): Promise<BrokerConnection> => {
      const options = { ...this.options, wantsThread, tls: await currentTls(this.tls) };
      const opened = await BrokerConnection.open(destinationOf(address, this.settings), options);
      await this.checkCluster(address, opened).catch((thrown: unknown) => {
        opened.close();
        throw thrown;
      });
      this.reached.add(addressText(address));
      return opened;
    };
    const connection = await this.connections.get(`${addressText(address)} ${connectionName}`, open);
    const noteId = (id: string): void => {
      if (this.isConfigured(address)) this.id = id;
    };
    const answer = await connection.send(request, (ms) => this.noteThrottle(ms), noteId);
    const fetchConnections = this.fetchConnectionsTo(address);
    fetchConnections.roundTripMs = Math.min(fetchConnections.roundTripMs, connection.roundTripMs);
    return answer;
  }

  private fetchConnectionsTo(address: BrokerAddress): FetchConnections {
    const [all, name] = [this.fetchConnectionsByBroker, addressText(address)];
    const known = all.get(name);
    if (known !== undefined) return known;
    const brokers = (): number => [...all.values()].filter(({ hasFetched }) => hasFetched).length;
    const fetchConnections = new FetchConnections({
      send: (request, connectionName) => this.send(address, request, connectionName),
      retire: (connectionName) => this.connections.retire(`${name} ${connectionName}`),
      connectionsMax: () => Math.min(FETCH_CONNECTIONS_MAX, Math.floor(CLUSTER_FETCH_CONNECTIONS_MAX / brokers())),
    });
    all.set(name, fetchConnections);
    return fetchConnections;
  }

  /**
   * Checks that an advertised address leads to our cluster. Many clusters advertise localhost:9092, and a forwarded
   * port may lead anywhere. ListOffsets goes by topic name, so another cluster would answer it. The error is retryable,
   * because a cluster that is set up again has a new id.
   */
  private async checkCluster(address: BrokerAddress, connection: BrokerConnection): Promise<void> {
    const mayMislead = isLoopback(address.host) || this.settings.connectTo !== undefined;
    if (this.id === undefined || !mayMislead || this.isConfigured(address)) return;
    const { id } = await connection.send(CLUSTER_METADATA);
    if (id !== this.id)
      throw new BrokerFault(`belongs to another cluster: its cluster id is "${id}", not "${this.id}"`);
  }

  private isConfigured(address: BrokerAddress): boolean {
    return this.settings.addresses.some((one) => isSameAddress(one, address));
  }

  private async sendToAny<Answer>(
    addresses: readonly BrokerAddress[],
    request: BrokerRequest<Answer>,
    connectionName?: string,
  ): Promise<Answer> {
    const { closes } = this;
    const { address, answer } = await firstAnswer(addresses, this.textOf.bind(this), async (one) => {
      // A connection that is opened now would never be closed.
      if (this.closes > closes) throw new BrokerFault('was disconnected by Winnow');
      return this.sendToOne(one, request, connectionName);
    });
    this.preferred = address;
    return answer;
  }

  private async fetchTopicOutlines(names: readonly string[]): Promise<readonly TopicOutline[]> {
    const untilMs = PROCESS_CLOCK.nowMs() + RECENT_TOPIC_MS_MAX;
    const topics = await this.send(undefined, topicsNamed(names));
    this.noteBrokers(topics.find(({ brokers }) => brokers !== undefined)?.brokers);
    for (const [at, name] of names.entries()) {
      const topic = topics[at]!;
      if (topic.leaders.length > NARROW_TOPIC_PARTITIONS_MAX) this.recentTopics.set(name, { topic, untilMs }, 0);
      else this.recentTopics.delete(name);
    }
    return topics;
  }

  private preferredFirst(addresses: readonly BrokerAddress[]): BrokerAddress[] {
    return addresses.toSorted(
      (a, b) => Number(isSameAddress(b, this.preferred)) - Number(isSameAddress(a, this.preferred)),
    );
  }

  private noteBrokers(brokers: readonly BrokerAddress[] | undefined): void {
    this.fallbackBrokers =
      brokers?.filter((one) => !this.isConfigured(one)).slice(0, FALLBACK_BROKERS_MAX) ?? this.fallbackBrokers;
  }

  private noteThrottle(ms: number): void {
    const nowMs = PROCESS_CLOCK.nowMs();
    const addedMs = nowMs + ms - Math.max(nowMs, this.throttledUntilMs);
    if (addedMs <= 0) return;
    for (const fetchConnections of this.fetchConnectionsByBroker.values()) fetchConnections.shedConnections();
    this.throttledUntilMs = nowMs + ms;
    this.onThrottle?.(addedMs);
  }
}
