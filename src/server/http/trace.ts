/**
 * The state of one request: its id, caller, shard, arrival time and outcome, and whether the client is still connected.
 * It produces the request's metrics, its log line and the audit of a refusal.
 *
 * Invariant: a request is counted and logged exactly once, when its reply closes for any reason.
 */
import { randomUUID } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { DEFAULT_SHARD } from '../admission/shard.js';
import type { Audit } from '../audit/audit.js';
import { type Caller, mayDo, maySeeView, permit, type PermissionCheck } from '../../core/access/caller.js';
import { storesBehindLinks } from '../../core/access/grant.js';
import { deniedTopics } from '../../core/access/permission.js';
import { grantOnRegistry } from '../../core/access/registry-access.js';
import { isRestricted } from '../../core/access/scan-access.js';
import { domainDigest } from '../../core/digest.js';
import { onceForEach } from '../../core/once-for-each.js';
import type { Config } from '../../config/load.js';
import type { Clock, WallClock } from '../../core/clock.js';
import type { Problem } from '../../core/error-codes.js';
import type { Metrics } from '../metrics/metrics.js';
import type { BodyBudget } from '../run/body-budget.js';
import { BodyMemory } from '../run/body-memory.js';
import type { RequestContext, Rights, ScanSlot } from '../run/run-request.js';
import { statusOf } from '../../api/problem.js';
import type { SchemaList } from '../../api/schema-list.js';
import { type KnownViews, type PathNames, RequestAudit } from './audit/request-audit.js';
import { type ProxyTopics, ownSchemasFinder } from './auth/own-schemas.js';
import type { OpenRequest } from './client-error.js';
import type { Logger } from './log.js';
import type { ScanSummary } from './scan-summary.js';

const grantDigest = onceForEach((grant: Caller['grant']) => domainDigest('winnow.grant', JSON.stringify(grant)));

/** W3C Trace Context: a version, the trace's id, the caller's span and flags. Versions after 00 may add fields. */
const TRACEPARENT = /^(?!ff|00-.{53})[\da-f]{2}-(?!0{32})([\da-f]{32})-(?!0{16})[\da-f]{16}-[\da-f]{2}(?:-|$)/;

/** A pointer can end in a member name that the caller made up, of any length. Winnow's own pointers are far shorter. */
const LOGGED_FIELD_CHARS_MAX = 128;

/** The statuses of a request that is refused for what it says. */
const INVALID_STATUSES = new Set([400, 413, 415, 422]);

/** How many bytes each connection had read and written when its last request ended. */
const countedBytes = new WeakMap<Socket, { read: number; written: number }>();

/** Returns the bytes that a connection has read and written since the last call, which are those of one request. */
function takeNewBytes(socket: Socket): { read: number; written: number } {
  const before = countedBytes.get(socket) ?? { read: 0, written: 0 };
  const now = { read: socket.bytesRead ?? before.read, written: socket.bytesWritten ?? before.written };
  countedBytes.set(socket, now);
  return { read: now.read - before.read, written: now.written - before.written };
}

interface TraceDeps {
  readonly clock: Clock;
  readonly wallClock: WallClock;
  readonly metrics: Metrics;
  readonly log: Pick<Logger, 'debug' | 'info' | 'error'>;
  readonly config: Config;
  readonly audit: Audit | undefined;
  readonly kafka: (ProxyTopics & KnownViews) | undefined;
  readonly schemas: SchemaList;
}

export class RequestTrace implements OpenRequest {
  readonly requestId = randomUUID();
  readonly arrivedAtMs: number;
  /** The route's label. */
  readonly route: string;
  /** Aborts if the client disconnects before the reply is complete. */
  readonly disconnected: AbortSignal;
  readonly audit: RequestAudit;
  shard: string = DEFAULT_SHARD;
  /** The caller and its grants when the request arrived. `undefined` if authentication is off. */
  caller: Caller | undefined;
  rights: Rights | undefined;
  /** The caller under whose `admission.scans_per_caller` limit the request is counted. */
  callerId: string | undefined;
  /** `ok`, or the code of the problem in the reply. */
  outcome = 'ok';
  /** Why the credentials were refused, or which limit was met, for the log. It repeats no part of the request. */
  reason: string | undefined;
  /** The JSON pointer to the part of the request that was refused, for the log. */
  field: string | undefined;
  scan: ScanSummary | undefined;
  /** The source of a channel, for the log. */
  channel: { readonly stream: string; readonly topic: string } | undefined;
  /** True once the connection is a WebSocket. The request then ends when the connection closes. */
  isUpgraded = false;
  /**
   * The slot of a scan, a search or an upload. It is released when the reply closes, unless the handler has taken it
   * over.
   */
  slot: ScanSlot | null = null;
  /**
   * A scan gives this memory back to the pool when it ends. A closed reply doesn't, because a worker may still use the
   * body. Other routes leave their segments to the garbage collector.
   */
  readonly bodyMemory = new BodyMemory();
  /** Set for a large body. It is released when the reply closes, so it also covers a reply that nobody reads. */
  bodyBudget: BodyBudget | undefined;

  /** Throws `forbidden` unless the caller has the permission right now. Call it again before every slice. */
  readonly permit: PermissionCheck = (actions, resource) => {
    if (this.caller !== undefined) permit(this.callerNow(), this.deps.wallClock.unixMs(), actions, resource);
  };

  /** True if errors may suggest similar topic names. With authentication, that would leak other people's topics. */
  readonly mayList = (): boolean => this.caller === undefined;
  readonly baseOfView: NonNullable<RequestContext['baseOfView']> = async (topicId) => {
    const view = (await this.deps.kafka?.topics())?.viewWithId(topicId);
    return view && (maySeeView(this.caller, view) ? view.topic : null);
  };

  /** The broker name of the proxy's cluster (`kafka.stream`), unless a `[brokers]` entry has that name. */
  readonly proxyBroker: string | undefined;

  /** Returns the caller with its current grants, or `undefined` once its key is revoked. */
  callerNow: () => Caller | undefined = () => this.caller;
  private readonly reply: ServerResponse;
  private readonly deps: TraceDeps;
  /** True if we abandoned the reply because the client didn't read it. `writableFinished` is unreliable then. */
  private isCut = false;
  /** The problem that was written directly to the socket, if any. */
  private socketProblem: Problem | undefined;

  constructor(
    declared: { readonly id?: string; readonly label: string; readonly isPolled?: true },
    reply: ServerResponse,
    deps: TraceDeps,
    path: PathNames = {},
  ) {
    const { clock, metrics, log, config, audit, kafka } = deps;
    const { label: route, isPolled } = declared;
    this.audit = new RequestAudit({ audit, kafka, route: declared, request: reply.req, path });
    this.deps = deps;
    const stream = config.kafka?.stream;
    this.proxyBroker = stream === undefined || Object.hasOwn(config.brokers, stream) ? undefined : stream;
    this.route = route;
    this.reply = reply;
    reply.setHeader('x-request-id', this.requestId);
    this.arrivedAtMs = clock.nowMs();
    const disconnected = new AbortController();
    this.disconnected = disconnected.signal;
    const { socket } = reply.req;
    this.whenClosed(() => {
      this.slot?.release();
      this.bodyBudget?.release();
      this.audit.logRefusal(this.outcome);
      const isWhole = reply.writableFinished && !this.isCut;
      if (!isWhole) disconnected.abort();
      const outcome = isWhole || this.isUpgraded ? this.outcome : (this.socketProblem?.code ?? 'client_gone');
      const ownStatus = this.isUpgraded ? 101 : reply.statusCode;
      const status = this.socketProblem === undefined ? ownStatus : statusOf(this.socketProblem);
      const ms = clock.nowMs() - this.arrivedAtMs;
      const isLate = this.scan?.isLateAt(this.arrivedAtMs + ms) === true;
      metrics.recordRequest(route, outcome);
      // Most refusals take no time, so under overload they would hide how slow the other requests are.
      if (!this.isUpgraded && (isLate || status < 400 || status >= 500)) metrics.recordLatency(route, ms);
      if (isLate) this.scan!.countLate();
      if (outcome === 'capacity_exhausted') metrics.recordShardRefusal(this.shard);
      const bytes = takeNewBytes(socket);
      // Skip 401s: the number of shard labels is limited, and unauthenticated callers must not use them up.
      if (route === 'scan' && status !== 401) {
        const result = outcome === 'ok' ? 'ok' : INVALID_STATUSES.has(status) ? 'invalid' : 'failed';
        metrics.recordScan(this.shard, result, bytes.read, bytes.written);
      }
      const level = outcome === 'backend' ? 'error' : isPolled ? 'debug' : 'info';
      log[level]({ request_id: this.requestId, route, status, outcome, ms, ...this.logged() }, 'request');
    });
  }

  /** Records the caller. `now` returns its current grants later on, or `undefined` once its key is revoked. */
  isCalledBy(caller: Caller, now: () => Caller | undefined): void {
    this.caller = caller;
    this.callerNow = now;
    this.audit.isCalledBy(caller);
    this.rights = {
      stores: { paths: storesBehindLinks(caller.grant), deniedTopics: deniedTopics(caller.grant.permissions) },
      consumes: (group) => mayDo(caller, 'offset:store', group),
      isRestricted: (place) => isRestricted({ ...this, caller: now() ?? caller }, place),
      readsFilterOf: (group) => mayDo(now() ?? caller, 'filter:read', group),
      callerKey: () => `${grantDigest(caller.grant)} ${caller.identity}`,
      mayUseRegistry: (registry) => grantOnRegistry(caller.grant, registry) !== undefined,
      ownSchemas: ownSchemasFinder(caller.grant, this.deps.kafka, this.deps.schemas),
    };
  }

  get replyState(): 'not_begun' | 'sending' | 'sent' {
    if (this.reply.writableFinished) return 'sent';
    return this.reply.headersSent ? 'sending' : 'not_begun';
  }

  /** Records that the reply was abandoned because the client didn't read it. */
  cut(): void {
    this.isCut = true;
  }

  /** Closes a queued pipelined reply when its connection has ended, which Node never does. */
  closeIfQueued(): void {
    if (this.reply.socket === null) this.reply.destroy().emit('close');
  }

  answeredOnSocket(problem: Problem): void {
    this.socketProblem = problem;
  }

  /** Calls `then` when the reply closes for any reason. */
  whenClosed(then: () => void): void {
    this.reply.once('close', then);
  }

  /** Returns the optional fields of the request's log line. */
  private logged(): object {
    const { caller, reason, field, shard, scan } = this;
    const { headers } = this.reply.req;
    const traceId = TRACEPARENT.exec(String(headers['traceparent']))?.[1];
    return {
      ...(caller !== undefined && { caller: caller.name }),
      ...(reason !== undefined && { reason }),
      ...(field !== undefined && { field: field.slice(0, LOGGED_FIELD_CHARS_MAX) }),
      ...(traceId !== undefined && { trace_id: traceId }),
      ...((shard !== DEFAULT_SHARD || this.route === 'scan') && { shard }),
      ...scan?.logged,
      ...this.channel,
    };
  }
}
