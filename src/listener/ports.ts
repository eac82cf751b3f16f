/**
 * Opens the listener's ports, and knows to which broker each leads.
 *
 * Invariant: a broker's port follows from its node id and the settings alone. Clients keep addresses over our restart,
 * and replicas behind one name must agree. Only with port 0 in `listen` does every broker get a free one.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { ListenerSettings } from '../config/listener-settings.js';
import { isLoopback } from '../core/loopback.js';
import { BROKER_PORTS_MAX } from './limits.js';
import { ConnectionFault } from './connection-fault.js';
import type { BrokerAddress } from './exchange.js';

/** Where a connection leads. */
export interface PortRoute {
  /** To be tried in this order. */
  readonly addresses: readonly BrokerAddress[];
  /** The port's own broker isn't known yet, so another one answers until it has told us. */
  readonly isStandIn: boolean;
}

const PORT_MAX = 65_535;

export class Ports {
  /** The port of `listen`. */
  first = 0;
  private readonly settings: ListenerSettings;
  private readonly accept: (socket: Socket, route: PortRoute) => void;
  private readonly servers: Server[] = [];
  private readonly ports = new Map<number, Promise<number>>();
  private readonly brokers = new Map<number, BrokerAddress>();
  /** The broker that shares the port of `listen`, if one does. */
  private firstNodeId: number | undefined;
  private turn = 0;
  private isClosed = false;

  constructor(settings: ListenerSettings, accept: (socket: Socket, route: PortRoute) => void) {
    this.settings = settings;
    this.accept = accept;
  }

  get knowsBrokers(): boolean {
    return this.brokers.size > 0 || this.firstNodeId !== undefined;
  }

  /** Opens the ports that the settings name. */
  async open(): Promise<void> {
    this.first = await this.listen(this.settings.listen.port, undefined);
    for (const nodeId of this.settings.ports.keys()) await this.portOf(nodeId);
  }

  /** Learns a broker's address, and returns ours for it once that port is open. */
  async advertised(nodeId: number, address: BrokerAddress): Promise<BrokerAddress> {
    const host = this.settings.advertised_host;
    if (nodeId < 0 || address.port < 1 || address.port > PORT_MAX) {
      throw new ConnectionFault(`broker ${nodeId} has an invalid address`);
    }
    const isOurHost = address.host === host || (isLoopback(address.host) && isLoopback(host));
    if (isOurHost && address.port === this.first) return { host, port: this.shareFirst(nodeId) };
    const port = await this.portOf(nodeId);
    if (isOurHost && address.port === port) {
      throw new ConnectionFault(`broker ${nodeId} advertises the listener's port ${port}. Let it advertise its own`);
    }
    this.brokers.set(nodeId, address);
    return { host, port };
  }

  /** Stops accepting connections. */
  close(): void {
    this.isClosed = true;
    for (const server of this.servers.splice(0)) server.close();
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
    if (this.ports.size === BROKER_PORTS_MAX) throw new ConnectionFault(`there are over ${BROKER_PORTS_MAX} brokers`);
    const opened = this.listen(port, nodeId).catch(({ code }: NodeJS.ErrnoException) => {
      this.ports.delete(nodeId);
      throw new ConnectionFault(`port ${port} for broker ${nodeId} can't be opened (${code}). Set one in kafka.ports`);
    });
    this.ports.set(nodeId, opened);
    return opened;
  }

  private async listen(port: number, nodeId: number | undefined): Promise<number> {
    const server = createServer((socket) => this.accept(socket, this.routeOf(nodeId)));
    await once(server.listen(port, this.settings.listen.host), 'listening');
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
