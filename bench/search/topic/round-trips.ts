/**
 * Counts round trips in a row: the longest chain of requests in which each was sent after the reply to the one before.
 *
 * A proxy delays every request. The delay must be long beside the client's own work, or requests that don't wait for
 * each other would seem to.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { RawWriter } from '../../../test/support/kafka/raw-writer.js';

const HOST = '127.0.0.1';
const METADATA = 3;
const LENGTH_BYTES = 4;

/** `run` gets the address to use in place of `broker`, which is the only node of its cluster and on loopback. */
export async function countRoundTrips(
  broker: string,
  delayMs: number,
  run: (address: string) => Promise<unknown>,
): Promise<number> {
  const brokerPort = Number(broker.split(':')[1]);
  let longest = 0;
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: HOST, port: brokerPort, noDelay: true });
    const waiting: { key: number; chain: number }[] = [];
    onMessage(client, (request) => {
      waiting.push({ key: request.readInt16BE(LENGTH_BYTES), chain: longest + 1 });
      setTimeout(() => server.write(request), delayMs);
    });
    onMessage(server, (reply) => {
      const { key, chain } = waiting.shift()!;
      longest = Math.max(longest, chain);
      if (key === METADATA) reply.set(addressBytes(port), reply.indexOf(addressBytes(brokerPort)));
      client.write(reply);
    });
    for (const event of ['error', 'close']) {
      client.on(event, () => server.destroy());
      server.on(event, () => client.destroy());
    }
  });
  await once(proxy.listen(0, HOST), 'listening');
  const { port } = proxy.address() as AddressInfo;
  await run(`${HOST}:${port}`).finally(() => proxy.close());
  return longest;
}

function addressBytes(port: number): Uint8Array {
  return new RawWriter().raw(Buffer.from(HOST)).int32(port).finish();
}

/** Calls `take` with each whole message, including its length. */
function onMessage(socket: Socket, take: (message: Buffer) => void): void {
  let head: Buffer | null = null;
  socket.on('readable', () => {
    for (;;) {
      head ??= socket.read(LENGTH_BYTES) as Buffer | null;
      const body = head && (socket.read(head.readInt32BE()) as Buffer | null);
      if (body === null) return;
      take(Buffer.concat([head!, body]));
      head = null;
    }
  });
}
