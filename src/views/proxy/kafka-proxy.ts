/** The Kafka proxy (docs/guides/kafka-listener.md): accepts connections, gives each a relay, and shuts down. */
import type { Socket } from 'node:net';
import type { Audit } from '../../server/audit/audit.js';
import { BrokenMessage } from '../../connectors/kafka/protocol/message-reader.js';
import { addressText } from '../../config/broker-url.js';
import type { CertifiedNames } from '../../config/certified-names.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import { followLoginsFile, type LoginTable } from '../../config/logins-file.js';
import type { Renewals } from '../../config/renewals.js';
import { BROKER_REPLY_BYTES_MAX } from '../../core/limits/broker-limits.js';
import type { Clock } from '../../core/clock.js';
import { clientAddress } from '../../core/dual-stack.js';
import { portTrouble } from '../../core/port-trouble.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { CatalogGrace } from '../../server/run/groups/catalog-grace.js';
import { RELAY_DRAIN_MS_MAX, TRANSFER_STEP_MS_MAX, WARNING_PAUSE_MS, WARNINGS_KEPT_MAX } from './limits.js';
import { Arrivals } from './arrivals.js';
import { ConnectionFault } from './connection-fault.js';
import { Discovery } from './discovery.js';
import type { FetchHandler } from './exchange.js';
import { GroupKeeper, type KeeperOptions } from './commits/group-keeper.js';
import { type CostOf, RecentLoad } from './load/recent-load.js';
import { Handover } from './handover.js';
import { NO_SASL } from './logins/refuse-sasl.js';
import { MessageMemory } from './message-memory.js';
import { ConnectLimiter } from './connect-limiter.js';
import { RateLimiter } from './rate-limiter.js';
import { type FindRoute, Ports } from './ports.js';
import { PortRefusal } from './port-refusal.js';
import { Readers } from './readers.js';
import type { RelayContext } from './relay-context.js';
import { Relay } from './relay.js';
import { RightsGuard } from './rights-guard.js';
import { TopicIds } from './topic-ids.js';
import { createConnector, type Greet, createAcceptor, type OnGreeted } from './transport.js';
import { UserConnections } from './user-connections.js';
import type { FindsLostViews } from './views/lost-views.js';
import { PrivateBases } from './views/private-bases.js';
import { type TopicSource, ViewRequests } from './views/view-requests.js';
import { resolvedWithin } from '../../connectors/remote/resolved-within.js';

const USE_OAUTHBEARER =
  "AWS_MSK_IAM signs the listener's host name, and MSK takes only its own. The client keeps its IAM identity with " +
  'sasl.mechanism=OAUTHBEARER, ' +
  'sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required; and ' +
  'sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler. ' +
  "Remove sasl.client.callback.handler.class, and set AWS_REGION to the cluster's region";

export interface ProxyOptions {
  readonly settings: KafkaProxySettings;
  readonly clock: Clock;
  readonly handleFetch: FetchHandler;
  /** Without it, no topic is a view. */
  readonly topics?: TopicSource;
  readonly grace?: CatalogGrace | undefined;
  /** Without it, Winnow makes no commits for groups. */
  readonly commits?: Pick<KeeperOptions, 'policies' | 'rangesOf' | 'admin'>;
  readonly lostViews: FindsLostViews;
  readonly costOf?: CostOf;
  readonly audit?: Pick<Audit, 'note'> | undefined;
  readonly renewals: Renewals;
  warn(fields: object, message: string): void;
  /** Receives unexpected exceptions, which mean a bug in Winnow. */
  onFault(fault: unknown): void;
}

const CLOSED = 'a Kafka connection was closed';
const LEFT_WAITING =
  'the client left while it waited for its TLS handshake. If that goes on, add replicas (docs/operating/replicas.md)';
/** How many times a message in transfer is checked for progress within its timeout. */
const CHECKS_PER_LIMIT = 8;
/** A client id is cut to this length in the log. */
const SHOWN_LENGTH_MAX = 256;

export class KafkaProxy {
  readonly handover: Handover;
  private readonly options: ProxyOptions;
  private readonly ports: Ports;
  private readonly discovery: Discovery;
  private readonly greet: Greet;
  private readonly context: RelayContext;
  /** Connections whose TLS handshake hasn't ended. */
  private readonly arriving = new Set<Socket>();
  private readonly relays = new Map<Relay, Promise<unknown>>();
  private readonly warnedAtMs = new RecentlyUsed<number>(WARNINGS_KEPT_MAX, WARNINGS_KEPT_MAX);
  private certified: CertifiedNames | undefined;
  private logins: LoginTable | undefined;
  private checks: NodeJS.Timeout | undefined;

  private constructor(options: ProxyOptions) {
    const { settings, clock, handleFetch, renewals } = options;
    const topicIds = new TopicIds(clock);
    this.options = options;
    this.handover = new Handover(settings, clock);
    this.ports = new Ports(settings, {
      onConnection: (socket, findRoute) => this.accept(socket, findRoute),
      onNewBroker: (nodeId) => this.warnOfCertificate(this.certified?.brokerFault(nodeId)),
    });
    const watch = { renewals, onNames: (names: CertifiedNames) => this.useNames(names) };
    this.greet = createAcceptor(settings, (reason, client) => this.warn(CLOSED, reason, client), watch);
    if (settings.logins_file !== '') followLoginsFile(settings, renewals, (table) => this.useLogins(table));
    this.context = {
      settings,
      clock,
      handleFetch,
      requests: new MessageMemory(settings.buffer_max, settings.request_max),
      replies: new MessageMemory(settings.buffer_max, BROKER_REPLY_BYTES_MAX),
      filtered: new MessageMemory(settings.buffer_max, 0),
      topicIds,
      lostViews: options.lostViews,
      privateBases: new PrivateBases(settings, clock, (reason) => this.warn('readers of private views wait', reason)),
      views: options.topics && new ViewRequests(options.topics, settings.stream, options.grace),
      keeper:
        options.commits && new GroupKeeper({ ...options, ...options.commits, warn: (...line) => this.warn(...line) }),
      onViewTrouble: (reason, fields) => this.warn('a request for a view was refused', reason, fields),
      readers: new Readers(settings, clock),
      guard: new RightsGuard(settings, clock, options.onFault),
      users: new UserConnections(settings, clock),
      load: new RecentLoad(clock, options.costOf),
      connectLimiter: new ConnectLimiter(),
      audit: options.audit,
      rateLimiter: new RateLimiter(clock),
      arrivals: new Arrivals(clock),
      dial: createConnector(settings),
      logins: () => this.logins,
      hasOneBroker: () => [...this.ports.nodeIds].length < 2,
      onSaslRefused: (fields) => this.warn('a SASL request was refused', NO_SASL, fields),
      onMskIamRefused: (fields) => this.warn('the broker refused a login with AWS_MSK_IAM', USE_OAUTHBEARER, fields),
      cluster: {
        advertised: (nodeId, address) => this.ports.advertised(nodeId, address),
        noteTopic: (id, name) => topicIds.note(id, name),
      },
      onUnreachable: () => {
        this.context.readers.noteOutage();
        void this.discovery.run();
      },
      onFault: (fault, address, clientId) => {
        const fields = { address, client_id: clientId?.slice(0, SHOWN_LENGTH_MAX) };
        if (fault instanceof ConnectionFault) this.warn(CLOSED, fault.message, fields);
        else if (fault instanceof BrokenMessage)
          this.warn(CLOSED, 'a request or its reply breaks the protocol', { ...fields, found: fault.message });
        else options.onFault(fault);
      },
    };
    this.discovery = new Discovery({
      broker: settings.broker,
      view: this.context.cluster,
      knowsBrokers: () => this.ports.knowsBrokers,
      onFault: (reason) =>
        this.warn("the Kafka listener can't list the brokers, check kafka.broker and its login", reason),
    });
  }

  /** Throws if a TLS file or a configured port can't be used. The brokers needn't be up. */
  static async open(options: ProxyOptions): Promise<KafkaProxy> {
    const proxy = new KafkaProxy(options);
    try {
      await proxy.ports.open();
    } catch (thrown) {
      await proxy.close(0);
      const why = portTrouble(thrown, 'kafka.listen (WINNOW_KAFKA_LISTEN)') ?? `${(thrown as Error).message}.`;
      const detail = `The Kafka listener can't start: ${why}`;
      throw new PortRefusal({ code: 'invalid_request', detail });
    }
    const periodMs = Math.min(options.settings.transfer_timeout, TRANSFER_STEP_MS_MAX) / CHECKS_PER_LIMIT;
    proxy.checks = setInterval(() => {
      for (const relay of proxy.relays.keys()) relay.checkProgress(options.clock.nowMs());
      proxy.context.load.advance();
    }, periodMs);
    void proxy.discovery.run();
    // Load the views now: after our restart, running producers reconnect without asking for Metadata.
    proxy.context.views?.confirmed().catch(options.onFault);
    return proxy;
  }

  /** `HOST:PORT`, for `bootstrap.servers`. */
  get address(): string {
    return addressText(this.ports.bootstrap);
  }

  get connections(): number {
    return this.arriving.size + this.relays.size;
  }

  get usage(): Pick<RelayContext, 'load' | 'users' | 'guard' | 'keeper'> {
    return this.context;
  }

  /** The memory pools. `kafka.buffer_max` limits each pool separately. */
  get pools(): Pick<RelayContext, 'requests' | 'replies' | 'filtered'> {
    return this.context;
  }

  /** The memory of large messages in flight. */
  get heldBytes(): number {
    const { requests, replies, filtered } = this.context;
    return requests.heldBytes + replies.heldBytes + filtered.heldBytes;
  }

  /** Closes the ports, lets requests in flight finish within `graceMs`, and ends all connections. */
  async close(graceMs: number): Promise<void> {
    this.ports.close();
    this.discovery.stop();
    clearInterval(this.checks);
    for (const socket of this.arriving) socket.destroy();
    for (const relay of this.relays.keys()) relay.drain();
    await resolvedWithin(Promise.all(this.relays.values()), Math.min(graceMs, RELAY_DRAIN_MS_MAX));
    for (const relay of this.relays.keys()) relay.end();
    this.context.guard.close();
    this.context.privateBases.close();
    this.options.handleFetch.close?.();
    await this.context.keeper?.close();
  }

  private accept(socket: Socket, findRoute: FindRoute): void {
    const { users, settings, arrivals } = this.context;
    arrivals.note();
    const address = clientAddress(socket);
    const isFull = this.connections >= settings.connections_max;
    const refusal = isFull ? users.refuseAsFull() : users.assign(socket, { caller: null, address });
    if (refusal !== undefined) {
      this.warn(CLOSED, refusal, { address, held_by: users.largest() });
      socket.destroy();
      return;
    }
    const endArrival = (): void => {
      this.arriving.delete(socket);
      users.release(socket);
    };
    this.arriving.add(socket);
    socket.once('close', endArrival);
    const onGreeted: OnGreeted = (ready, { serverName, subject }) => {
      endArrival();
      const route = findRoute(serverName);
      if (route.isStandIn) void this.discovery.run();
      const relay = new Relay(ready, route, this.context, subject);
      const brokerNumber = settings.serverNames ? settings.serverNames.nodeOf(serverName ?? '') : socket.localPort;
      const running = relay.run().then(this.handover.add(relay, address, brokerNumber ?? 0));
      this.relays.set(
        relay,
        running.then(() => this.relays.delete(relay)),
      );
    };
    const greet = (): void => this.greet(socket, onGreeted);
    if (settings.tls === undefined) greet();
    else arrivals.enqueue(socket, greet, () => this.warn(CLOSED, LEFT_WAITING, { address }));
  }

  /** Applies a new `kafka.logins_file`. Connections still in their TLS handshake pick up the new table afterwards. */
  private useLogins(table: LoginTable): void {
    this.logins = table;
    for (const relay of this.relays.keys()) relay.followLogins(table);
  }

  private useNames(certified: CertifiedNames): void {
    this.certified = certified;
    this.warnOfCertificate(certified.bootstrapFault());
    for (const nodeId of this.ports.nodeIds) this.warnOfCertificate(certified.brokerFault(nodeId));
  }

  private warnOfCertificate(fault: string | undefined): void {
    if (fault !== undefined) this.warn("Kafka clients will refuse the listener's certificate", fault);
  }

  private warn(message: string, reason: string, fields: object = {}): void {
    const nowMs = this.options.clock.nowMs();
    if (nowMs - (this.warnedAtMs.get(reason) ?? -Infinity) < WARNING_PAUSE_MS) return;
    this.warnedAtMs.set(reason, nowMs, 1);
    this.options.warn({ ...fields, reason }, message);
  }
}
