/**
 * Opens the proxy's ports, and maps each port or TLS server name (SNI) to a broker.
 *
 * Server names are case-insensitive, and a missing or unknown name leads to any broker. A dead broker's port stays
 * open, because only a connection attempt can show that the broker is back.
 *
 * Invariants:
 * - A broker's port or name depends only on its node id and the settings, because clients keep addresses across our
 *   restart, and Winnow replicas behind one host name must agree. The exception is port 0 in `listen`, which gives
 *   every broker an arbitrary free port.
 * - A client's server name only selects among addresses from the settings and from the brokers. It is never stored.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { ServerNames } from '../../config/server-names.js';
import { listenOn } from '../../core/dual-stack.js';
import { isLoopback } from '../../core/loopback.js';
import { BROKER_PORTS_MAX } from './limits.js';
import { ConnectionFault } from './connection-fault.js';
import type { BrokerAddress } from './exchange.js';

/** Where a connection leads. */
export interface PortRoute {
  /** To be tried in this order. */
  readonly addresses: readonly BrokerAddress[];
  /** True if the broker for this port or name isn't known yet. Another broker answers until we learn the address. */
  readonly isStandIn: boolean;
}

/** Finds a connection's route, once its handshake has told the server name. */
export type FindRoute = (serverName: string | undefined) => PortRoute;

export interface PortEvents {
  onConnection(socket: Socket, findRoute: FindRoute): void;
  /** Called once for each broker. */
  onNewBroker(nodeId: number): void;
}

const PORT_MAX = 65_535;
const TOO_MANY = `there are over ${BROKER_PORTS_MAX} brokers`;

export class Ports {
  /** The port of `listen`. */
  private first = 0;
  private readonly settings: KafkaProxySettings;
  private readonly events: PortEvents;
  private readonly servers: Server[] = [];
  private readonly ports = new Map<number, Promise<number>>();
  private readonly brokers = new Map<number, BrokerAddress>();
  /** The broker that shares the port of `listen`, if one does. */
  private firstNodeId: number | undefined;
  private turn = 0;
  private isClosed = false;

  constructor(settings: KafkaProxySettings, events: PortEvents) {
    this.settings = settings;
    this.events = events;
  }

  /** The address for `bootstrap.servers`. */
  get bootstrap(): BrokerAddress {
    return { host: this.settings.advertised_host, port: this.settings.advertisedPort ?? this.first };
  }

  get nodeIds(): Iterable<number> {
    return this.brokers.keys();
  }

  get knowsBrokers(): boolean {
    return this.brokers.size > 0 || this.firstNodeId !== undefined;
  }

  /** Opens the ports that the settings name. */
  async open(): Promise<void> {
    this.first = await this.listen(this.settings.listen.port, undefined);
    for (const nodeId of this.settings.ports.keys()) await this.portOf(nodeId);
  }

  /** Records a broker's address. Returns the proxy's address for that broker, once its port is open. */
  async advertised(nodeId: number, address: BrokerAddress): Promise<BrokerAddress> {
    const { advertised_host: host, serverNames } = this.settings;
    if (nodeId < 0 || address.port < 1 || address.port > PORT_MAX) {
      throw new ConnectionFault(`broker ${nodeId} has an invalid address`);
    }
    if (serverNames !== undefined) return this.named(nodeId, address, serverNames);
    if (this.leadsTo(address, this.first)) return { host, port: this.outer(this.shareFirst(nodeId)) };
    const port = await this.portOf(nodeId);
    if (this.leadsTo(address, port)) {
      throw new ConnectionFault(
        `broker ${nodeId} advertises the listener's port ${address.port}. Let it advertise its own`,
      );
    }
    this.learn(nodeId, address);
    return { host, port: this.outer(port) };
  }

  /** Stops accepting connections. */
  close(): void {
    this.isClosed = true;
    for (const server of this.servers.splice(0)) server.close();
  }

  /** Maps a port that we listen on to the port that clients connect to (`kafka.advertised_ports`). */
  private outer(port: number): number {
    return this.settings.advertised_ports.get(port) ?? port;
  }

  private leadsTo({ host, port }: BrokerAddress, bound: number): boolean {
    if (!isSameHost(host, this.settings.advertised_host)) return false;
    return port === this.outer(bound) || (port === bound && (isLoopback(host) || host === this.settings.listen.host));
  }

  private named(nodeId: number, address: BrokerAddress, names: ServerNames): BrokerAddress {
    const port = names.port ?? this.first;
    const entrances = [this.bootstrap, { host: this.settings.listen.host, port: this.first }];
    const isOurs =
      (names.nodeOf(address.host) !== undefined && address.port === port) ||
      entrances.some((one) => isSameHost(address.host, one.host) && address.port === one.port);
    if (isOurs)
      throw new ConnectionFault(`broker ${nodeId} advertises the listener's address. Let it advertise its own`);
    if (this.brokers.size === BROKER_PORTS_MAX && !this.brokers.has(nodeId)) throw new ConnectionFault(TOO_MANY);
    this.learn(nodeId, address);
    return { host: names.nameOf(nodeId), port };
  }

  private learn(nodeId: number, address: BrokerAddress): void {
    if (!this.brokers.has(nodeId)) this.events.onNewBroker(nodeId);
    this.brokers.set(nodeId, address);
  }

  private shareFirst(nodeId: number): number {
    this.firstNodeId ??= nodeId;
    if (this.firstNodeId === nodeId) return this.first;
    throw new ConnectionFault(`brokers ${this.firstNodeId} and ${nodeId} can't share the port ${this.first}`);
  }

  private async portOf(nodeId: number): Promise<number> {
    const known = this.ports.get(nodeId);
    if (known !== undefined) return known;
    const { listen, ports } = this.settings;
    const port = ports.get(nodeId) ?? (listen.port === 0 ? 0 : listen.port + 1 + nodeId);
    if (port === this.first) return this.shareFirst(nodeId);
    if (this.ports.size === BROKER_PORTS_MAX) throw new ConnectionFault(TOO_MANY);
    const opened = this.listen(port, nodeId).catch(({ code }: NodeJS.ErrnoException) => {
      this.ports.delete(nodeId);
      throw new ConnectionFault(`port ${port} for broker ${nodeId} can't be opened (${code}). Set one in kafka.ports`);
    });
    this.ports.set(nodeId, opened);
    return opened;
  }

  private async listen(port: number, nodeId: number | undefined): Promise<number> {
    const findRoute: FindRoute = (name = '') => this.routeOf(nodeId ?? this.settings.serverNames?.nodeOf(name));
    const server = createServer((socket) => this.events.onConnection(socket, findRoute));
    // Use a large backlog: after a restart all consumers connect at once, and one that finds the accept queue full
    // retries only after a second.
    const { listen, connections_max: backlog } = this.settings;
    await listenOn(listen.host, (host) => once(server.listen({ port, host, backlog }), 'listening'));
    // A failed accept, for lack of file descriptors for example, costs one connection, which the client retries.
    server.on('error', () => {});
    const address = server.address() as AddressInfo;
    if (this.isClosed) server.close();
    else this.servers.push(server);
    return address.port;
  }

  private routeOf(nodeId: number | undefined): PortRoute {
    const known = this.brokers.get(nodeId ?? this.firstNodeId ?? -1);
    if (known !== undefined) return { addresses: [known], isStandIn: false };
    const { addresses } = this.settings.broker;
    const start = this.turn++ % addresses.length;
    return {
      addresses: [...addresses.slice(start), ...addresses.slice(0, start), ...this.brokers.values()],
      isStandIn: nodeId !== undefined,
    };
  }
}

function isSameHost(one: string, other: string): boolean {
  return one === other || (isLoopback(one) && isLoopback(other));
}
