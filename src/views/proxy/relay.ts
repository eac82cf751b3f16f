/**
 * Relays one client connection over its own broker connection, so the broker still enforces SASL, ACLs and quotas.
 *
 * Invariants:
 * - Requests are read one at a time, and requests and replies keep the client's order. A client that stops reading
 *   holds the memory of one request, and of one reply or several small lookup replies (`pipeline.ts`).
 * - With `kafka.logins_file`, the proxy first logs in for the certificate's subject. No client SASL is relayed.
 * - No request but a login reaches the broker before `rights-guard.ts` has admitted the client.
 * - Any failure closes both connections. Clients then retry, as they do when a broker goes away.
 * - Once a reply finds the client disconnected, its remaining requests are dropped, as by a broker: the client resends
 *   them on a new connection, and an old commit could overwrite a newer one. Only acks=0, never resent, still passes.
 */
import type { Socket } from 'node:net';
import type { LoginTable } from '../../config/logins-file.js';
import { clientAddress, isFromThisMachine } from '../../core/dual-stack.js';
import { LOGIN_APIS } from '../../connectors/kafka/protocol/apis.js';
import { KEEP_ALIVE_MS, PIPELINED_SHARE, SMALL_MESSAGE_BYTES } from './limits.js';
import { failureOf } from './broker-failure.js';
import { BrokerRequests } from './broker-requests.js';
import type { BrokerSocket } from './broker-socket.js';
import { BrokerLock } from './broker-lock.js';
import { ClientIdentity } from './client-identity.js';
import { FetchSide } from './commits/fetch-side.js';
import { GroupSide, type SendAsClient } from './commits/group-side.js';
import { ConnectionAudit } from './connection-audit.js';
import { ConnectionFault } from './connection-fault.js';
import { discard } from './discard.js';
import type { FetchCall } from './exchange.js';
import type { HandledCall } from './handled-call.js';
import { groupsNamed, HANDLING, rewriteReply } from './handling.js';
import { libraryOf } from './libraries.js';
import type { ConnectionLoad } from './load/connection-load.js';
import { ClientLogin, LoginRefusal } from './logins/client-login.js';
import { refuseSasl } from './logins/refuse-sasl.js';
import { relayAuthenticate } from './logins/relay-authenticate.js';
import { type PooledBuffer, reservationSize } from './message-memory.js';
import { MessageSocket } from './message-socket.js';
import type { NamedPartition, RateLimitedKind } from './rate-limiter.js';
import { type PipelineKind, Pipeline } from './pipeline.js';
import type { PortRoute } from './ports.js';
import { Link, type ClientProgram } from './readers.js';
import type { RelayContext } from './relay-context.js';
import { askOlderVersion } from './replies.js';
import { hasReply, requestAfter, readRequest, replyBody, replyHeader } from './request.js';
import { forAnyBroker, type Request, softwareNamed } from './request.js';
import { Rights } from './rights.js';
import { type RequestTopics, topicsRequest } from './topic-ids.js';
import { FIRST_REQUEST, LAST_REPLIES, TransferWatch } from './transfer-watch.js';
import { reset } from './transport.js';
import { Upstream } from './upstream.js';

type ReplyParts = readonly Uint8Array[];

export class Relay {
  private readonly context: RelayContext;
  private readonly route: PortRoute;
  private readonly address: string;
  private readonly client: MessageSocket<Socket>;
  private readonly disconnected = new AbortController();
  private readonly rights: Rights;
  private readonly identity: ClientIdentity;
  private readonly load: ConnectionLoad;
  private readonly audit: ConnectionAudit | undefined;
  private readonly subject: string | undefined;
  private readonly upstream: Upstream;
  private readonly brokerRequests: BrokerRequests;
  private readonly watch: TransferWatch;
  private readonly pipeline = new Pipeline(this.endWithError.bind(this), this.endIfFinished.bind(this));
  private software: ClientProgram['software'];
  private readonly lock = new BrokerLock();
  private hasAskedVersions = false;
  /** Made at the first request after the login. */
  private link: Link | undefined;
  private sides: { readonly groups: GroupSide; readonly fetches: FetchSide } | undefined;
  /** The last request, without valid buffers. Java's admin client logs in with one client id and then uses another. */
  private lastRequest: Request | undefined;
  /** PERF: all Fetches of the connection reuse this object. Its `body` is that of the latest Fetch. */
  private fetchCall: (FetchCall & { body: Buffer }) | undefined;
  /** The request being handled, until it is answered or moves into the pipeline. */
  private request: Request | undefined;
  /** The buffer of the broker reply that goes to the client next. */
  private reply: PooledBuffer | undefined;
  private reservation: { readonly bytes: number; giveBack(): void } | undefined;
  private spare = 0;
  private closing: Promise<void> | undefined;
  private isOnlyReplyLeft = false;
  private isLoggingIn = false;
  private isAdmitted = false;
  /** True after a broker reply has confirmed the client's token, until the connection is counted for that user. */
  private isUncounted = false;
  private isDraining = false;
  private isReplyLost = false;
  private hasFetched = false;
  private isPinned = false;

  /** `subject` is the subject of the client's certificate, if the proxy has verified a certificate. */
  constructor(socket: Socket, route: PortRoute, context: RelayContext, subject?: string) {
    this.context = context;
    this.route = route;
    this.rights = new Rights(context.clock);
    this.address = clientAddress(socket);
    this.subject = subject;
    this.identity = new ClientIdentity(this.address, subject);
    this.load = context.load.open(socket, this.identity);
    this.audit = context.audit && new ConnectionAudit(context.audit, context.settings.stream, this.identity);
    this.upstream = new Upstream(context, {
      addresses: route.addresses,
      rights: this.rights,
      disconnected: this.disconnected.signal,
      hasClientLeft: () => socket.destroyed && !this.client.hasUnread,
      // A reply that has arrived is still delivered, such as the refusal of a password.
      onClose: () => this.endIfFinished(),
      onUnreachable: () => {
        context.onUnreachable();
        // Mimic a refused connection with a reset. After an orderly close, franz-go blames TLS and doesn't retry.
        reset(socket);
      },
    });
    this.brokerRequests = new BrokerRequests({
      cluster: context.cluster,
      brokerFor: this.brokerFor.bind(this),
      readReply: this.readReply.bind(this),
    });
    this.watch = new TransferWatch(context.settings.transfer_timeout);
    socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
    this.client = new MessageSocket({
      peer: 'client',
      memory: context.requests,
      open: () => socket,
      holdBack: (bytes) => (context.requests.fitsWithin(PIPELINED_SHARE, bytes) ? undefined : this.pipeline.answered),
    });
    socket.on('close', () => this.endIfAbandoned());
  }

  /** Resolves when the connection has ended and its memory is given back. Never rejects. */
  async run(): Promise<void> {
    try {
      const logins = this.context.logins();
      if (logins !== undefined) this.upstream.login = new ClientLogin(this.subject, logins, this.context.clock);
      this.countConnection();
      while (!this.isClosing) {
        const message = await this.client.read();
        if (message === undefined) break;
        await this.lock.acquire();
        await this.serveRequest(message);
        if (this.isUncounted) this.countConnection();
      }
      if (!this.client.socket.destroyed) await this.pipeline.answered;
      this.end();
    } catch (thrown) {
      await this.pipeline.answered;
      this.endWithError(thrown);
    }
    await this.pipeline.answered;
    await this.closing;
  }

  /** Stops taking requests, and ends once those in flight are answered. A Fetch changes nothing, so it is aborted. */
  drain(): void {
    this.isDraining = true;
    if (this.request?.name === 'Fetch') this.end();
    else this.endIfFinished();
  }

  /** Closes both connections. Only the first call has an effect, because later failures result from the first. */
  end(fault?: unknown): void {
    if (this.disconnected.signal.aborted) return;
    if (fault !== undefined) this.context.onFault(fault, this.address, this.lastRequest?.clientId);
    // A reset could cost the client its last replies, such as an acknowledgement or the refusal of a password.
    const isOrderly = fault === undefined && this.isClosing && (this.isIdle || this.isDraining);
    this.sides?.groups.close(fault === undefined && !this.isClosing);
    this.disconnected.abort();
    this.context.users.release(this);
    if (isOrderly) this.closing = this.client.close();
    else this.client.destroy();
    this.upstream.broker?.destroy();
    if (this.link !== undefined) this.context.readers.forget(this.link);
  }

  get mayAge(): boolean {
    const wouldRebalance = libraryOf(this.software?.name).rebootstraps && this.context.hasOneBroker();
    // Never disconnect kafkajs: two reconnects within seconds crash its consumer, and `disconnect()` can hang. kafkajs
    // doesn't send its name, but can be recognised because its fetch connections never send ApiVersions.
    return this.hasFetched && this.hasAskedVersions && !this.isPinned && !wouldRebalance;
  }

  get needsOneReplica(): boolean {
    return this.link !== undefined && this.context.readers.needsOneReplica(this.link);
  }

  /** Ends the connection if the reloaded `kafka.logins_file` has removed or changed its credentials. */
  followLogins(table: LoginTable): void {
    if (this.upstream.login?.updateCredentials(table) === false)
      this.end(new ConnectionFault(`kafka.logins_file has removed ${this.subject}, or given it other credentials`));
  }

  /** Ends the connection if a message moves too slowly. Call it regularly. */
  checkProgress(nowMs: number): void {
    const { requests, replies, filtered } = this.context;
    const transfers = [...this.client.transfers, ...(this.upstream.broker?.transfers ?? [])];
    if (transfers.length === 0 && this.lastRequest === undefined) transfers.push(FIRST_REQUEST);
    if (transfers.length === 0 && this.client.socket.destroyed) transfers.push(LAST_REPLIES);
    const isScarce = requests.isScarce || replies.isScarce || filtered.isScarce;
    for (const transfer of transfers) {
      // A broker reads no request until it has answered the one before.
      if (transfer === this.upstream.broker?.writing && !this.pipeline.isEmpty)
        this.watch.restartStallTimer(transfer, nowMs);
      const isInTheWay = isScarce && transfer.length > SMALL_MESSAGE_BYTES;
      const fault = this.watch.faultOf(transfer, nowMs, isInTheWay);
      if (fault !== undefined) this.end(fault);
    }
  }

  /** True if no further request will be handled. */
  private get isClosing(): boolean {
    return this.isDraining || this.disconnected.signal.aborted || this.upstream.broker?.socket.destroyed === true;
  }

  private get isIdle(): boolean {
    return this.request === undefined && this.pipeline.isEmpty && !this.lock.isLent;
  }

  private endIfFinished(): void {
    if (this.isClosing && this.isIdle) this.end();
  }

  private endWithError(thrown: unknown): void {
    if (this.disconnected.signal.aborted) return;
    const { login, broker } = this.upstream;
    if (thrown instanceof LoginRefusal || login?.isCertificateRefused(broker)) this.audit?.noteRefusedLogin();
    this.end(thrown);
  }

  private async serveRequest(message: PooledBuffer): Promise<void> {
    try {
      const request = readRequest(message.bytes);
      this.identifyClient(request);
      const kind = HANDLING[request.name].pipelineKind?.(request);
      if (!this.pipeline.isEmpty) await this.pipeline.waitForCapacity(kind);
      if (this.isClosing || (this.isReplyLost && hasReply(request))) return;
      this.request = kind === 'lookup' ? readRequest(Buffer.from(message.bytes)) : request;
      const parts = await this.handle(this.request, message, kind);
      if (parts !== undefined) await this.sendReply(request, parts);
    } finally {
      message.release();
      if (this.pipeline.isEmpty) this.releaseReply();
      this.releaseSpare();
      this.request = undefined;
      this.isOnlyReplyLeft = false;
      this.lock.release();
    }
  }

  private async sendReply(request: Request, parts: ReplyParts): Promise<void> {
    const isFiltered = this.reservation !== undefined;
    await this.writeToClient([replyHeader(request), ...parts]);
    if (isFiltered) parts.forEach(discard);
    this.isReplyLost = !this.client.socket.writable;
    this.hasFetched ||= request.name === 'Fetch';
  }

  private sendInOrder(request: Request, kind: PipelineKind, reply: () => Promise<ReplyParts>): undefined {
    this.pipeline.add(kind, async () => {
      try {
        this.disconnected.signal.throwIfAborted();
        await this.sendReply(request, await reply());
        if (this.isUncounted) this.countConnection();
      } finally {
        this.releaseReply();
      }
    });
  }

  private identifyClient(request: Request): void {
    this.lastRequest = request;
    this.isPinned ||= HANDLING[request.name].pins === true;
    this.load.noteRequest(request.clientId);
    if (this.audit !== undefined) this.audit.clientId = request.clientId;
    if (!LOGIN_APIS.has(request.name)) {
      this.link ??= new Link(this.address, request.clientId, {
        software: this.software,
        // Two certificate subjects are two clients, even if they share a broker login.
        user: this.upstream.login?.subject ?? this.identity.lastingUser,
      });
      if (request.clientId !== this.link.clientId) throw new ConnectionFault('the client changed its client id');
    } else if (this.link === undefined && !request.isTooNew) {
      this.software ??= softwareNamed(request);
      this.hasAskedVersions ||= request.name === 'ApiVersions';
    }
  }

  /** Counts the connection against its user's limit, or throws. Call it again when the user becomes known. */
  private countConnection(): void {
    this.disconnected.signal.throwIfAborted();
    this.isUncounted = false;
    const refusal = this.context.users.assign(this, this.identity.reader, this.identity);
    if (refusal !== undefined) throw new ConnectionFault(refusal);
  }

  /** Returns undefined if the request has no reply, or has gone into the pipeline. */
  private async handle(request: Request, message: PooledBuffer, kind?: PipelineKind): Promise<ReplyParts | undefined> {
    const { name } = request;
    if (request.isTooNew) return askOlderVersion();
    const saslRefusal = this.upstream.login && refuseSasl(request);
    if (saslRefusal !== undefined) {
      this.context.onSaslRefused({ subject: this.subject, address: this.address });
      return [saslRefusal];
    }
    const body = this.route.isStandIn && name === 'ApiVersions' ? forAnyBroker(request) : request.body;
    if (this.route.isStandIn && !LOGIN_APIS.has(name)) {
      if (name !== 'Metadata' && name !== 'FindCoordinator')
        throw new ConnectionFault("the broker of this port or name isn't known yet");
      this.isDraining = true;
    }
    if (LOGIN_APIS.has(name)) this.rights.forget();
    else if (!this.isAdmitted) await this.admit(request);
    // A first login changes the client's principal. A later one can't.
    if (name === 'SaslHandshake') this.isAdmitted &&= this.identity.usesSasl;
    if (name === 'SaslHandshake') this.isLoggingIn = this.link?.isAccepted !== true;
    else if (this.isLoggingIn && !LOGIN_APIS.has(name)) await this.probeLogin(request);
    if (name === 'SaslAuthenticate' && this.context.settings.private_bases.length > 0)
      return [await relayAuthenticate(request, this.forward.bind(this), this.rights, this.context.clock.nowMs())];
    if (!LOGIN_APIS.has(name)) this.sides ??= this.createSides();
    const { pause } = this.context.arrivals;
    // A new connection must get through its login in time, and a write shouldn't wait for readers.
    if (pause !== undefined && !LOGIN_APIS.has(name) && name !== 'Produce') await pause;
    if (name === 'Fetch' || name === 'ShareFetch') return this.fetch(name, request);
    if (name === 'ApiVersions' && this.upstream.broker === undefined && this.route.addresses.length > 1)
      return rewriteReply(request, await this.sendToAnyBroker(request, body), this.context.cluster);
    return this.runHandlingSteps(request, body, message, kind);
  }

  private async admit({ clientId }: Request): Promise<void> {
    const client = { ...this.identity.describe(this.upstream.login), clientId, disconnected: this.disconnected.signal };
    const isLocal = isFromThisMachine(this.client.socket);
    await this.context.guard.admit({ ...client, isLocal, end: (fault) => this.end(fault) });
    this.isAdmitted = true;
  }

  /** Takes the steps of the request's row in {@link HANDLING}. */
  private async runHandlingSteps(
    request: Request,
    body: Uint8Array,
    message: PooledBuffer,
    kind?: PipelineKind,
  ): Promise<ReplyParts | undefined> {
    const { rateLimited, refuse, before, keepsBody } = HANDLING[request.name];
    if (rateLimited !== undefined) {
      await this.rateLimit('offsets', rateLimited(request));
      this.disconnected.signal.throwIfAborted();
    }
    const [groups, isAnswered] = [groupsNamed(request), hasReply(request)];
    // The reply to a JoinGroup can take minutes, and the client's other connections may be fetching.
    if (this.link?.isAccepted) this.noteReaderRequest(request, groups);
    const call = this.createCall(request, kind);
    if (kind === 'lookup') {
      const reply = this.brokerRequests.send(request).then((answer) => {
        this.noteReaderRequest(request, groups);
        return this.adaptReply(call, answer);
      });
      // Avoids an unhandled rejection. The pipeline reports the failure when this reply is next.
      reply.catch(() => {});
      return this.sendInOrder(request, kind, () => reply);
    }
    const refused = await refuse?.(call);
    // A refusal holds a copy of the request, so it isn't pipelined: earlier requests are answered first.
    if (refused !== undefined) await this.pipeline.answered;
    if (refused !== undefined && refused.rest === undefined) return isAnswered ? [refused.complete()] : undefined;
    const broker = await this.sendToBroker(request, refused?.rest ?? (await before?.(call)) ?? body, isAnswered);
    if (!keepsBody) message.release();
    if (!isAnswered) return undefined;
    if (kind === 'relayed' && refused === undefined)
      return this.sendInOrder(request, kind, async () =>
        this.adaptReply(call, await this.readBody(broker, request, groups)),
      );
    const reply = await this.readBody(broker, request, groups);
    return this.adaptReply(call, refused === undefined ? reply : Buffer.from(refused.complete(reply)));
  }

  private async adaptReply(call: HandledCall, reply: Buffer): Promise<ReplyParts> {
    for (const step of HANDLING[call.request.name].after ?? []) {
      const changed = await step(call, reply);
      if (changed !== undefined) reply = Buffer.from(changed);
    }
    return rewriteReply(call.request, reply, this.context.cluster);
  }

  private createCall(request: Request, kind?: PipelineKind): HandledCall {
    const { views, lostViews, privateBases, topicIds, onViewTrouble } = this.context;
    return {
      request,
      views,
      lostViews,
      privateBases,
      ...this.sides,
      audit: this.audit,
      broker: () => this.upstream.address!,
      ask: (...asked) =>
        kind === 'lookup'
          ? this.brokerRequests.jointTopics(topicsRequest(request, ...asked))
          : this.requestTopics(request, ...asked),
      topicNamed: (id) => topicIds.nameOf(id),
      learnTopics: (ids) => topicIds.learn(ids, (...asked) => this.requestTopics(request, ...asked)),
      forward: (changed) => {
        this.releaseBrokerReply();
        return this.brokerRequests.send(request, changed);
      },
      warn: (view, reason) => onViewTrouble(reason, { view: view.name, topic: view.topic, address: this.address }),
    };
  }

  private createSides(): Relay['sides'] {
    const [{ keeper, clock }, { link, lock, identity }] = [this.context, this];
    if (keeper === undefined) return undefined;
    const client = { clientId: link!.clientId, software: this.software?.name, principal: identity.principal };
    const ask: SendAsClient = (...asked) => this.brokerRequests.send(requestAfter(this.lastRequest!, ...asked));
    // In the middle of a login, the broker would close the connection at any other request.
    const isUsable = async (): Promise<boolean> => {
      await this.pipeline.answered;
      return !this.isClosing && !LOGIN_APIS.has(this.lastRequest!.name);
    };
    const onEnd = (fault?: unknown): void => (fault === undefined ? this.endIfFinished() : this.end(fault));
    const confirmLogin = async (): Promise<unknown> => link!.isAccepted || this.requestTopics(this.request!, [], 4);
    const common = { keeper, clock, client, confirmLogin };
    const groups = new GroupSide({ ...common, ask, whenIdle: (work) => lock.lend(work, isUsable, onEnd) });
    return { groups, fetches: new FetchSide({ ...common, lendDuring: (waited) => lock.releaseDuring(waited) }) };
  }

  private fetch(kind: 'Fetch' | 'ShareFetch', { version, body }: Request): Promise<ReplyParts> {
    this.isOnlyReplyLeft = kind === 'Fetch';
    this.endIfAbandoned();
    if (this.fetchCall?.kind !== kind || this.fetchCall.version !== version)
      this.fetchCall = this.createFetchCall(kind);
    this.fetchCall.body = body;
    return this.context.handleFetch(this.fetchCall);
  }

  private createFetchCall(kind: FetchCall['kind']): FetchCall {
    const { settings, cluster, readers, replies, topicIds, lostViews } = this.context;
    const { version, clientId, body } = this.request!;
    const ask: RequestTopics = (...asked) => this.requestTopics(this.request!, ...asked);
    return {
      kind,
      version,
      clientId,
      software: this.software?.name,
      body,
      disconnected: this.disconnected.signal,
      audit: this.audit,
      load: this.load,
      commits: this.sides?.fetches,
      reader: (needsGroup) => readers.readerOf(this.link!, needsGroup),
      topicNamed: (id) => topicIds.nameOf(id),
      learnTopics: (ids) => topicIds.learn(ids, ask),
      mayRead: (names, trustedMs) => this.rights.toRead(names, ask, trustedMs),
      knownRight: (name, trustedMs) => this.rights.known(name, trustedMs),
      hasLoginEnded: () => this.rights.hasLoginEnded,
      rateLimitSeeks: (partitions) => this.rateLimit('seek', partitions),
      broker: () => this.upstream.address,
      isBaseReplaced: (view) => topicIds.isReplaced(view, ask),
      lostViews: (names) => lostViews.withheld(names, clientId),
      reserveMemory: (bytes) => this.reserveMemory(reservationSize(kind, bytes, settings.buffer_max)),
      isWaitingForMemory: () => this.upstream.broker?.isWaitingForMemory === true,
      release: () => this.releaseReply(),
      spare: (bytes) => (this.spare = replies.expect(bytes)),
      advertised: cluster.advertised,
      forward: (changed) => this.forward(this.request!, changed),
    };
  }

  private rateLimit(kind: RateLimitedKind, partitions: readonly NamedPartition[]): Promise<void> {
    return this.context.rateLimiter.wait(
      this.disconnected.signal,
      `${this.address} ${this.lastRequest?.clientId}`,
      kind,
      partitions,
    );
  }

  /**
   * During a login, a broker answers one non-SASL request with an error and then closes. So the proxy first sends its
   * own Metadata request, which needs no rights. If the client's request is answered too, the login was complete.
   */
  private async probeLogin(next: Request): Promise<void> {
    this.isLoggingIn = false;
    const metadata = topicsRequest(next, [], 4);
    const broker = await this.sendToBroker(metadata, metadata.body);
    (await broker.read())?.release();
  }

  private async requestTopics(request: Request, ...asked: Parameters<RequestTopics>): ReturnType<RequestTopics> {
    await this.pipeline.answered;
    return this.brokerRequests.topics(topicsRequest(request, ...asked));
  }

  private async forward(request: Request, body: Uint8Array): Promise<Buffer> {
    this.releaseBrokerReply();
    return this.readBody(await this.sendToBroker(request, body), request, []);
  }

  /** Returns the broker connection. A login from `kafka.logins_file` needs it idle, so `earlier` is awaited first. */
  private async brokerFor(request: Request, earlier: Promise<unknown> | undefined): Promise<BrokerSocket> {
    const { broker, login } = this.upstream;
    if (broker !== undefined && login?.isDue !== true) return broker;
    await earlier;
    return this.upstream.brokerFor(request);
  }

  private async sendToBroker(request: Request, body: Uint8Array, isAnswered = true): Promise<BrokerSocket> {
    const broker = await this.brokerFor(request, this.pipeline.answered);
    await (isAnswered ? broker.write([request.header, body]) : broker.writeUnanswered([request.header, body]));
    return broker;
  }

  private async readBody(broker: BrokerSocket, request: Request, groups: readonly string[]): Promise<Buffer> {
    this.isOnlyReplyLeft = this.pipeline.isEmpty;
    this.endIfAbandoned();
    this.reply = await this.readReply(broker, request);
    this.releaseSpare();
    const body = replyBody(request, this.reply.bytes);
    this.noteReaderRequest(request, groups);
    if (request.name === 'SaslHandshake' || request.name === 'SaslAuthenticate') this.noteLogin(request, body);
    return body;
  }

  private noteLogin(request: Request, reply: Buffer): void {
    if (this.identity.noteLogin(request, reply)) return this.countConnection();
    this.audit?.noteRefusedLogin();
    if (this.identity.mechanism === 'AWS_MSK_IAM')
      this.context.onMskIamRefused({ address: this.address, client_id: this.lastRequest?.clientId });
  }

  private async readReply(broker: BrokerSocket, { name }: Request): Promise<PooledBuffer> {
    // Wait for memory only while holding none. Otherwise all connections could deadlock.
    const reply = await broker.read(this.reply === undefined && this.reservation === undefined);
    if (reply !== undefined) {
      if (!LOGIN_APIS.has(name) && this.identity.confirmToken()) this.isUncounted = true;
      return reply;
    }
    throw new ConnectionFault(
      `the broker ${failureOf(broker, this.upstream.login, `closed the connection instead of answering ${name}`)}`,
    );
  }

  private noteReaderRequest({ name }: Request, groups: readonly string[]): void {
    if (LOGIN_APIS.has(name)) return;
    this.disconnected.signal.throwIfAborted();
    this.context.readers.note(this.link!, groups, HANDLING[name].isStart === true);
  }

  private async reserveMemory(bytes: number): Promise<number> {
    this.reservation ??= { bytes, giveBack: await this.context.filtered.reserve(bytes, this.disconnected.signal) };
    return this.reservation.bytes;
  }

  private releaseBrokerReply(): void {
    this.reply?.release();
    this.reply = undefined;
  }

  private releaseReply(): void {
    this.releaseBrokerReply();
    this.reservation?.giveBack();
    this.reservation = undefined;
  }

  private releaseSpare(): void {
    this.context.replies.arrived(this.spare);
    this.spare = 0;
  }

  private writeToClient(parts: readonly Uint8Array[]): Promise<void> {
    const { reply, reservation } = this;
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    const newBytes = parts.reduce((sum, part) => sum + (part.buffer === reply?.bytes.buffer ? 0 : part.length), 0);
    // Copy a small reply, so that it doesn't hold a large buffer while the client is slow to read.
    const isCopied = length <= SMALL_MESSAGE_BYTES;
    const sent = isCopied ? this.client.writeCopy(parts) : this.client.write(parts);
    // Replace the reservation with the reply's actual size.
    const bytes = newBytes > SMALL_MESSAGE_BYTES ? newBytes : 0;
    const pool = reservation === undefined ? this.context.replies : this.context.filtered;
    this.reservation = { bytes, giveBack: pool.count(bytes) };
    reservation?.giveBack();
    if (isCopied || newBytes === length) reply?.release();
    return sent;
  }

  private endIfAbandoned(): void {
    if (this.isOnlyReplyLeft && this.client.socket.destroyed && !this.client.hasUnread) this.end();
  }

  private async sendToAnyBroker(request: Request, body: Uint8Array): Promise<Buffer> {
    this.reply = await this.upstream.forwardFirstApiVersions(request, body);
    return replyBody(request, this.reply.bytes);
  }
}
