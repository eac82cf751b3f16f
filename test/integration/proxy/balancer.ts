/** A TCP load balancer that knows nothing of Kafka. On each port, every connection goes to the next host that accepts it. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';

/** Is shown the two sockets of each connection before any byte flows. */
export type Tap = (client: Socket, server: Socket) => void;

/** Listens on 127.0.0.1, and leads each port to the same port of the hosts. Returns the function that stops it. */
export async function startBalancer(
  ports: readonly number[],
  hosts: readonly string[],
  tap?: Tap,
): Promise<() => void> {
  const clients = new Set<Socket>();
  const servers = ports.map((port) => {
    let turn = 0;
    return createServer({ noDelay: true }, (client) => {
      clients.add(client.on('error', () => {}).on('close', () => clients.delete(client)));
      const first = turn++ % hosts.length;
      void lead(client, port, [...hosts.slice(first), ...hosts.slice(0, first)], tap);
    }).listen(port, '127.0.0.1');
  });
  await Promise.all(servers.map((server) => once(server, 'listening')));
  return () => {
    for (const server of servers) server.close();
    for (const client of clients) client.destroy();
  };
}

async function lead(client: Socket, port: number, [host, ...others]: readonly string[], tap?: Tap): Promise<void> {
  if (host === undefined) return void client.destroy();
  const server = connect({ host, port, noDelay: true });
  try {
    await once(server, 'connect');
  } catch {
    return lead(client, port, others, tap);
  }
  // The client may have left meanwhile, and `pipeline` would throw.
  if (!client.writable) return void server.destroy();
  tap?.(client, server);
  pipeline(client, server, client, () => {
    client.destroy();
    server.destroy();
  });
}
