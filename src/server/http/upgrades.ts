/**
 * Lets a WebSocket handshake pass the same hooks and routes as any request. Node would hand it over as a bare socket.
 *
 * Invariant: any other request with an `Upgrade` header, such as Java's `h2c`, is served as if it had none.
 */
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';

export const CHANNEL_PATH = '/v1/channel';

/** By handshake: the bytes that have arrived after its headers. */
const heads = new WeakMap<IncomingMessage, Buffer>();

/** For Node's `shouldUpgradeCallback`. */
export function isHandshake({ method, url = '', headers }: IncomingMessage): boolean {
  if (method !== 'GET' || url.split('?', 1)[0] !== CHANNEL_PATH) return false;
  const hasBody = 'transfer-encoding' in headers || Number(headers['content-length']) > 0;
  return !hasBody && headers.upgrade?.toLowerCase() === 'websocket';
}

export function routeHandshakes(app: FastifyInstance): void {
  app.server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on('error', () => socket.destroy());
    const reply = new ServerResponse(request);
    // Node no longer parses this connection, so it ends with a refusal.
    reply.shouldKeepAlive = false;
    reply.once('finish', () => socket.destroySoon());
    try {
      reply.assignSocket(socket);
    } catch {
      // The handshake was pipelined behind a request that still has no reply.
      return void socket.destroy();
    }
    heads.set(request, head);
    app.routing(request, reply);
  });
}

/** Returns the bytes after a handshake's headers, or undefined if the request is no handshake. */
export function headOf(request: IncomingMessage): Buffer | undefined {
  return heads.get(request);
}
