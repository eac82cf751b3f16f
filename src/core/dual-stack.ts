/** Lets a server listen on `::` on any machine, and makes its IPv4 clients look as they do on `0.0.0.0`. */
import type { Socket } from 'node:net';

/** Calls `listen` with `host`. If that is `::` and the kernel has no IPv6, it calls it again with `0.0.0.0`. */
export async function listenOn<Result>(host: string, listen: (host: string) => Promise<Result>): Promise<Result> {
  try {
    return await listen(host);
  } catch (thrown) {
    if (host !== '::' || (thrown as { code?: string }).code !== 'EAFNOSUPPORT') throw thrown;
    return listen('0.0.0.0');
  }
}

/** Returns 10.0.0.1 also where the socket says ::ffff:10.0.0.1. It is empty if the client is gone. */
export function clientAddress({ remoteAddress = '' }: { readonly remoteAddress?: string | undefined }): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
}

/**
 * True if a server's client connects from this machine with its usual address. A client that has chosen another
 * loopback address, such as 127.0.0.2, stands for another host, as a service mesh's sidecar does.
 */
export function isFromThisMachine(socket: Pick<Socket, 'remoteAddress' | 'localAddress'>): boolean {
  const address = clientAddress(socket);
  if (address.startsWith('127.')) return address === '127.0.0.1';
  return address !== '' && socket.remoteAddress === socket.localAddress;
}
