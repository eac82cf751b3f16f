/**
 * Opens the service's port. `localhost` often has two addresses, 127.0.0.1 and ::1, and clients may choose either.
 *
 * Invariant: one HTTP server handles the connections of all addresses. Fastify would start a second server, which has
 * neither our connection limit nor our error replies, and which a shutdown doesn't wait for.
 */
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import type { FastifyInstance } from 'fastify';
import type { Config } from '../../config/load.js';
import { listenOn } from '../../core/dual-stack.js';
import type { Logger } from './log.js';

/** The errors for an address that this machine doesn't have, such as ::1 when IPv6 is switched off. */
const NO_SUCH_ADDRESS: readonly unknown[] = ['EADDRNOTAVAIL', 'EAFNOSUPPORT'];

export class HttpListener {
  private readonly app: FastifyInstance;
  private readonly log: Pick<Logger, 'warn'>;
  /** The listening sockets of all addresses but the first. */
  private readonly others: Server[] = [];

  constructor(app: FastifyInstance, log: Pick<Logger, 'warn'>) {
    this.app = app;
    this.log = log;
  }

  /** Starts listening and returns the URL of the first address. Rejects only if that address can't be used. */
  async open({ host, port, tls }: Config['http']): Promise<string> {
    const found = host === 'localhost' ? await dns.lookup(host, { all: true }) : [{ address: host }];
    const [first, ...others] = new Set(found.map(({ address }) => address));
    const url = await listenOn(first!, (address) => this.app.listen({ host: address, port }));
    for (const other of others) await this.openOther(other);
    return tls === undefined ? url : url.replace('http:', 'https:');
  }

  /** Stops accepting connections. Resolves when the open ones have ended, on every address. */
  async close(): Promise<void> {
    await Promise.all([this.app.close(), ...this.others.map((other) => once(other.close(), 'close'))]);
  }

  private async openOther(host: string): Promise<void> {
    const { server } = this.app;
    const { port } = server.address() as AddressInfo;
    // Node's HTTP server gives its own sockets these options.
    const other = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => server.emit('connection', socket));
    try {
      await once(other.listen({ host, port }), 'listening');
      this.others.push(other);
    } catch (thrown) {
      const { code } = thrown as NodeJS.ErrnoException;
      if (!NO_SUCH_ADDRESS.includes(code))
        this.log.warn({ host, port, code }, 'cannot listen on this address of localhost');
    }
  }
}
