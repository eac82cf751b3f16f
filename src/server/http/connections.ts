/**
 * Limits the number of connections, sets their timeouts and tracks the open requests on each.
 *
 * Invariant: a malformed request is counted and logged exactly once, like any other. It keeps its request id if it
 * already has one, and otherwise gets a new one. A connection that stays silent counts as a timed-out request.
 */
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { finished } from 'node:stream';
import type { FastifyReply } from 'fastify';
import type { Config } from '../../config/load.js';
import type { Clock } from '../../core/clock.js';
import type { Metrics } from '../metrics/metrics.js';
import { statusOf } from '../../api/problem.js';
import { answerClientError } from './client-error.js';
import type { Logger } from './log.js';
import type { TlsPort } from './tls-port.js';
import type { RequestTrace } from './trace.js';

/** How often Node checks for timeouts. A timeout fires at most this late, and after at most twice its length. */
const LATE_CHECK_MS_MAX = 1_000;

/** The minimum time between log lines about dropped connections, so that a flood doesn't also flood the log. */
const DROP_LOG_MS = 10_000;

/**
 * How long a shutdown keeps a connection without an open request: enough to read a 503, or to finish the headers and
 * get one.
 */
const CLOSING_IDLE_MS = 250;

export class Connections {
  private readonly config: Config['http'];
  private readonly clock: Clock;
  private readonly metrics: Metrics;
  private readonly log: Pick<Logger, 'info' | 'warn'>;
  private readonly openRequests = new WeakMap<Socket, Set<RequestTrace>>();
  /** When a connection was opened, or its last reply ended. */
  private readonly idleSinceMs = new WeakMap<Socket, number>();
  private readonly open = new Set<Socket>();
  private dropped = 0;
  private dropsLoggedAtMs = -Infinity;

  constructor(config: Config['http'], clock: Clock, metrics: Metrics, log: Pick<Logger, 'info' | 'warn'>) {
    this.config = config;
    this.clock = clock;
    this.metrics = metrics;
    this.log = log;
  }

  /** The options for Node's HTTP server. */
  get serverOptions() {
    const { headers_max, headers_timeout, request_timeout } = this.config;
    const headersTimeout = Math.min(headers_timeout, request_timeout);
    return {
      maxHeaderSize: headers_max,
      headersTimeout,
      connectionsCheckingInterval: Math.min(headersTimeout, LATE_CHECK_MS_MAX),
      // `app.ts` checks this instead, because Node's own reply isn't a problem document.
      requireHostHeader: false,
    };
  }

  /** Applies the connection limit and starts tracking connections. With `tls`, that includes their handshakes. */
  watch(server: Server, tls: TlsPort | undefined): void {
    // Node's own `connection` listener would parse a TLS handshake as HTTP. So remove it, and call it once we are
    // ready.
    const readers = server.listeners('connection');
    // `server.maxConnections` would miss the connections that `listen.ts` hands over from other addresses.
    server.removeAllListeners('connection').on('connection', (socket) => {
      if (this.open.size >= this.config.connections_max) {
        socket.destroy();
        this.noteDrop();
        return;
      }
      const serve = (httpSocket: Socket): void => {
        for (const read of readers) read.call(server, httpSocket);
        this.open.delete(socket);
        this.track(httpSocket);
        httpSocket.once('close', () => {
          for (const trace of this.openRequests.get(httpSocket) ?? []) trace.closeIfQueued();
        });
      };
      if (tls === undefined) return serve(socket);
      this.track(socket);
      tls.acceptConnection(socket, this.serverOptions.headersTimeout, serve);
    });
  }

  /**
   * For a shutdown: closes each connection once it has no open request. Node closes only connections between two
   * requests, and would wait for one that has sent nothing, half of its headers, or half of a refused body.
   */
  closeWhenIdle(): void {
    const check = setInterval(() => {
      for (const socket of this.open) {
        const idleMs = this.clock.nowMs() - this.idleSinceMs.get(socket)!;
        if (!this.openRequests.get(socket)?.size && idleMs >= CLOSING_IDLE_MS) socket.destroy();
      }
      if (this.open.size === 0) clearInterval(check);
    }, CLOSING_IDLE_MS).unref();
  }

  /** Tracks a request on its connection until its reply closes. */
  note({ socket }: IncomingMessage, trace: RequestTrace): void {
    const openRequests = this.openRequests.get(socket) ?? new Set();
    this.openRequests.set(socket, openRequests.add(trace));
    trace.whenClosed(() => {
      openRequests.delete(trace);
      this.idleSinceMs.set(socket, this.clock.nowMs());
    });
  }

  /**
   * Call this before a reply that doesn't wait for the request's body, such as a refusal. If a part of the body is still
   * to come, the reply gets `Connection: close`. Otherwise HAProxy 2.6 may reuse the connection after its caller has
   * given up the upload, and we would discard another caller's request as the rest of the body.
   *
   * With `shouldDrain`, the connection closes only when the body has arrived or timed out. Node would close at once,
   * and a client that reads only after it has sent everything, such as Python's urllib, would get a broken pipe instead
   * of the reply. That includes a request that `expectsContinue`, because its client may upload without waiting.
   */
  closeAfterEarlyReply(
    reply: Pick<FastifyReply, 'raw' | 'getHeader'>,
    { shouldDrain, expectsContinue }: { shouldDrain: boolean; expectsContinue: boolean },
  ): void {
    const request = reply.raw.req;
    if (reply.raw.headersSent || hasBodyArrived(request)) return;
    const wasClosing = !reply.raw.shouldKeepAlive || reply.getHeader('connection') === 'close';
    reply.raw.setHeader('connection', 'close');
    if (!shouldDrain) return;
    const { socket } = request;
    const close = socket.destroySoon.bind(socket);
    // Node calls this after the last reply of a connection.
    socket.destroySoon = (): void => {
      // If only this method closes the connection, send no FIN before the body is in: a client may take it for a
      // failure.
      // A client that does wait for "100 Continue" never sends the body, so only the FIN ends its connection.
      if (wasClosing || expectsContinue) socket.end();
      finished(request, close);
    };
  }

  /** Answers, counts and logs a request that Node couldn't parse or that timed out. */
  refuseMalformed(error: { readonly code?: string }, socket: Socket): void {
    const nowMs = this.clock.nowMs();
    const refused = answerClientError(error, socket, this.openRequests.get(socket) ?? [], this.config.headers_max);
    if (refused === undefined) return;
    const ms = nowMs - (this.idleSinceMs.get(socket) ?? nowMs);
    const { problem, requestId } = refused;
    this.metrics.recordRequest('other', problem.code);
    const fields = { request_id: requestId, route: 'other', status: statusOf(problem), outcome: problem.code, ms };
    this.log.info(fields, 'request');
  }

  private track(socket: Socket): void {
    this.open.add(socket.once('close', () => this.open.delete(socket)));
    this.idleSinceMs.set(socket, this.clock.nowMs());
  }

  private noteDrop(): void {
    this.dropped += 1;
    const nowMs = this.clock.nowMs();
    if (nowMs - this.dropsLoggedAtMs < DROP_LOG_MS) return;
    this.log.warn(
      { dropped: this.dropped, limit: this.config.connections_max },
      'connections over the limit were closed',
    );
    this.dropsLoggedAtMs = nowMs;
    this.dropped = 0;
  }
}

/** Node sets `complete` a moment after the last byte, so a small body may lie whole in the buffer before that. */
function hasBodyArrived({ complete, headers, readableLength }: IncomingMessage): boolean {
  if (complete) return true;
  return headers['transfer-encoding'] === undefined && readableLength >= Number(headers['content-length'] ?? 0);
}
