/**
 * Lets the client call an HTTP server that listens nowhere. Each request gets a pair of streams as its connection, so
 * streaming, backpressure and cancelling work as they do on a socket.
 */
import { type IncomingMessage, request, type Server } from 'node:http';
import { type Duplex, duplexPair, Readable } from 'node:stream';

export function fetchInProcess(server: Server): typeof fetch {
  return async (input, init) => {
    const asked = new Request(input, init);
    const body = await asked.text();
    const options = {
      method: asked.method,
      headers: Object.fromEntries(asked.headers),
      signal: init?.signal ?? undefined,
      createConnection: () => connectTo(server),
    };
    const reply = await new Promise<IncomingMessage>((resolve, reject) => {
      request(asked.url, options, resolve).on('error', reject).end(body);
    });
    const headers = Object.entries(reply.headers).map(([name, value]): [string, string] => [name, String(value)]);
    return new Response(Readable.toWeb(reply), { status: reply.statusCode!, headers });
  };
}

function connectTo(server: Server): Duplex {
  const [near, far] = duplexPair();
  near.once('close', () => far.destroy());
  // End the client's side instead of destroying it, because the caller may not have read all of the reply yet.
  far.once('close', () => near.push(null));
  server.emit('connection', far);
  return near;
}
