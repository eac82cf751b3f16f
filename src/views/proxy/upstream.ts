/** Connects one client's relay to its broker, and logs in there if `kafka.logins_file` says so. */
import { addressText, type BrokerAddress } from '../../config/broker-url.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Clock } from '../../core/clock.js';
import { BROKER_CONNECT_MS_MAX } from '../../core/limits/broker-limits.js';
import { LOGIN_APIS } from '../../connectors/kafka/protocol/apis.js';
import { addressAdvice, failureOf, isTurnedAway } from './broker-failure.js';
import { BrokerSocket } from './broker-socket.js';
import { ConnectionFault } from './connection-fault.js';
import { GREETING_MS_MAX } from './limits.js';
import type { ClientLogin } from './logins/client-login.js';
import type { MessageMemory, PooledBuffer } from './message-memory.js';
import type { Attempt, ConnectLimiter } from './connect-limiter.js';
import type { Request } from './request.js';
import type { Rights } from './rights.js';
import type { Dial } from './transport.js';
import type { UserConnections } from './user-connections.js';

export interface UpstreamContext {
  readonly settings: KafkaProxySettings;
  readonly clock: Clock;
  readonly replies: MessageMemory;
  readonly dial: Dial;
  readonly connectLimiter: ConnectLimiter;
  readonly users: Pick<UserConnections, 'refusals'>;
}

export interface UpstreamOptions {
  readonly addresses: readonly BrokerAddress[];
  readonly rights: Rights;
  /** Aborts when the client's connection ends. */
  readonly disconnected: AbortSignal;
  /** True if the client has closed its connection, and has sent no further request. */
  hasClientLeft(): boolean;
  /** The broker was reached, and has closed the connection. */
  onClose(): void;
  onUnreachable(): void;
}

const NO_LOGIN_REPLY = "doesn't answer the authentication with the credentials from kafka.logins_file";

export class Upstream {
  /** Set it before the first request. */
  login: ClientLogin | undefined;
  broker: BrokerSocket | undefined;
  /** Undefined until a broker has been reached. */
  address: BrokerAddress | undefined;
  private readonly context: UpstreamContext;
  private readonly options: UpstreamOptions;

  constructor(context: UpstreamContext, options: UpstreamOptions) {
    this.context = context;
    this.options = options;
  }

  /** Returns the broker's connection, ready for this request. */
  async brokerFor(request: Request): Promise<BrokerSocket> {
    const { broker } = this;
    if (broker === undefined) return this.reach(request, async (reached) => reached);
    if (this.login?.isDue !== true || (await this.logIn(broker, request, true))) return broker;
    throw new ConnectionFault(`the broker ${failureOf(broker, this.login, NO_LOGIN_REPLY)}`);
  }

  /**
   * Logs in with the credentials from `kafka.logins_file`, if any. Returns false if the broker doesn't answer. The
   * timeout is short unless `isLast`, which means that there is no other broker to try.
   */
  private async logIn(broker: BrokerSocket, next: Request, isLast: boolean): Promise<boolean> {
    if (this.login === undefined) return true;
    const { clock, settings } = this.context;
    const startMs = clock.nowMs();
    const lifeMs = await this.login.logIn(broker, next, isLast ? settings.transfer_timeout : GREETING_MS_MAX);
    if (lifeMs !== undefined) this.options.rights.noteLogin(startMs, lifeMs);
    return lifeMs !== undefined;
  }

  /** Forwards a client's first ApiVersions. If a broker accepts the connection but doesn't answer, tries the next. */
  forwardFirstApiVersions(request: Request, body: Uint8Array): Promise<PooledBuffer> {
    return this.reach(request, async (broker, isLast) => {
      const timer = isLast ? undefined : setTimeout(() => broker.destroy(), GREETING_MS_MAX);
      await broker.write([request.header, body]);
      return broker.read().finally(() => clearTimeout(timer));
    });
  }

  /** Tries the route's addresses in turn, until one takes the connection and `begin` gets a result from it. */
  private async reach<Result>(
    request: Request,
    begin: (broker: BrokerSocket, isLast: boolean) => Promise<Result | undefined>,
  ): Promise<Result> {
    const { addresses } = this.options;
    const { refusals } = this.context.users;
    const faults = new Set<string>();
    for (const [at, address] of addresses.entries()) {
      const broker = await this.dialLimited(address, request);
      if (broker === undefined) {
        faults.add(`the broker at ${addressText(address)} can't be reached (ETIMEDOUT)`);
        continue;
      }
      const isConnected = !broker.socket.destroyed;
      const isLast = at === addresses.length - 1;
      const isReady = isConnected && (await this.logIn(broker, request, isLast));
      this.options.disconnected.throwIfAborted();
      const result = isReady ? await begin(broker, isLast) : undefined;
      if (result !== undefined) {
        broker.socket.on('close', () => (refusals.broker_closed += Number(isTurnedAway(broker))));
        broker.socket.on('close', this.options.onClose);
        this.address = address;
        return result;
      }
      this.options.disconnected.throwIfAborted();
      const failure = isConnected
        ? failureOf(broker, this.login, isReady ? "doesn't answer ApiVersions" : NO_LOGIN_REPLY)
        : failureOf(broker, this.login, "can't be reached", 'ETIMEDOUT');
      // A route with several addresses begins with the configured ones. If those fail too, a broker's advertised
      // address isn't the cause, so give no advice about it.
      const advice =
        isConnected || addresses.length > 1 ? '' : addressAdvice(broker, address, this.context.settings.broker);
      faults.add(`the broker at ${addressText(address)} ${failure}${advice}`);
    }
    refusals[this.broker && isTurnedAway(this.broker) ? 'broker_closed' : 'broker_unreachable'] += 1;
    this.options.onUnreachable();
    throw new ConnectionFault([...faults].join(', and '));
  }

  /**
   * Queues for a connection attempt, and connects. Returns undefined if another attempt finds the broker unresponsive.
   */
  private async dialLimited(address: BrokerAddress, { name }: Request): Promise<BrokerSocket | undefined> {
    const hasDialled = await this.context.connectLimiter.enqueue(addressText(address), (hasWaited) => {
      // Give up only for a login or a Fetch. Any other request may be, or precede, a Produce with acks=0, which must be
      // delivered even if its client has disconnected.
      if (hasWaited && (LOGIN_APIS.has(name) || name === 'Fetch') && this.options.hasClientLeft())
        throw new ConnectionFault('the client left while many connections to the broker were being opened');
      return this.dial(address);
    });
    this.options.disconnected.throwIfAborted();
    return hasDialled ? this.broker : undefined;
  }

  /** Sets `broker`, whose socket is destroyed if the broker can't be reached. */
  private async dial(address: BrokerAddress): Promise<Attempt> {
    const { dial, replies } = this.context;
    this.options.disconnected.throwIfAborted();
    const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
    const broker = new BrokerSocket({
      peer: 'broker',
      memory: replies,
      open: (receiver) => dial(address, receiver, settle, this.login?.certificate).once('close', settle),
    });
    this.broker = broker;
    let attempt: Attempt = 'answered';
    const timer = setTimeout(() => {
      attempt = 'timed out';
      broker.destroy();
    }, BROKER_CONNECT_MS_MAX);
    await settled;
    clearTimeout(timer);
    this.options.disconnected.throwIfAborted();
    return attempt;
  }
}
