/** A TCP relay that makes a server on this machine seem far away. It keeps the order of bytes, and limits no rate. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';

export interface DelayingRelay {
  /** On 127.0.0.1. */
  readonly port: number;
  /** How late the server's bytes arrive. It is 0 at first, and a change also holds for open connections. */
  roundTripMs: number;
  /** Also cuts the connections. */
  stop(): void;
}

/** `target` is a port of 127.0.0.1, or a Unix socket. */
export async function startDelayingRelay(target: { port: number } | { path: string }): Promise<DelayingRelay> {
  const clients = new Set<Socket>();
  const listener = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', noDelay: true, ...target });
    let last: Promise<unknown> | undefined;
    const later = (step: () => void): void => {
      last = Promise.all([last, relay.roundTripMs > 0 ? delay(relay.roundTripMs) : undefined]).then(step);
    };
    clients.add(client);
    for (const socket of [client, server]) socket.on('error', () => {});
    client.pipe(server);
    client.on('close', () => {
      clients.delete(client);
      server.destroy();
    });
    server.on('data', (chunk) => later(() => client.write(chunk)));
    server.on('close', () => later(() => client.end()));
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const relay: DelayingRelay = {
    port: (listener.address() as AddressInfo).port,
    roundTripMs: 0,
    stop() {
      listener.close();
      for (const client of clients) client.destroy();
    },
  };
  return relay;
}
