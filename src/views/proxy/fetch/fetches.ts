/**
 * Answers Fetch requests: decides where each partition is read from, and which of the results the client may get
 * (docs/contract/kafka-progress.md).
 *
 * A Fetch runs one iteration, or several if it continues past rejected records (fetch-loop.ts). An iteration has up to
 * `TRIES_MAX` attempts. Each attempt routes the topics, passes the gate, waits for data, passes the gate again, and
 * filters.
 *
 * Invariants:
 * - A request is routed by the cached catalog, and the routes are confirmed after the broker has replied. So the
 *   broker's reply for a view's own, empty topic never reaches a client: its offsets and errors would make a consumer
 *   reset its position.
 * - Every partition of a reply starts without records and offsets. It gets records only from `FetchServing`.
 * - A partition that has to wait gets no error, because clients have no common code for "try again later". kafkajs
 *   discards a whole reply for an error in one partition, and `@platformatic/kafka` ends its stream after a few
 *   retries.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { Writable } from '../../../connectors/kafka/protocol/fields.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { CATALOG_AWAY, type GraceViews } from '../../../server/run/groups/catalog-grace.js';
import type { FetchCall } from '../exchange.js';
import { problemWait } from './group-stops.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { Selections } from './selections.js';
import type { Closed, Warnings } from './warnings.js';
import { advertise } from '../replies.js';
import type { ViewLogs } from '../view-logs/view-logs.js';
import type { UnchangedPartition, ViewAnswer, ViewPartition } from '../view-logs/view-read.js';
import { noteForbidden } from './audited.js';
import { compressionFor } from './compression.js';
import { FetchSizes } from './fetch-sizes.js';
import { FetchWatch, type WatchContext } from './fetch-watch.js';
import {
  type ClosedRoute,
  type Gates,
  isForbidden,
  type OpenRoute,
  passGate,
  type Route,
  type Routes,
  viewOf,
} from './gate.js';
import { type ClientAnswer, type ClientPartition, gather, type Gathered, type Sources } from './gather.js';
import { type Chunk, type FetchIteration, GapReader } from './gap-reader.js';
import { LastGate } from './last-gate.js';
import { LogEnds } from './log-ends.js';
import { keyOf, readFetchRequest, writeFetchReply } from '../fetch-messages.js';
import type {
  RequestedPartition,
  FetchedPartition,
  FetchRequest,
  PartitionToServe,
  ReplyTopic,
} from '../fetch-messages.js';
import { PartitionOrder } from './partition-order.js';
import { NO_PROGRESS_MS, PollBackoff } from './poll-backoff.js';
import { needsOwnWatermark } from '../libraries.js';
import { RejectedRanges } from './progress.js';
import { hasNotice, FetchLoop } from './fetch-loop.js';
import { resolveRoute } from './routes.js';
import { type Fetching, FetchServing, type Served } from './serving.js';
import { Silence } from './silence.js';
import { Throttle } from './throttle.js';
import type { TimedCall } from './timed-call.js';

/** The state that a client connection keeps from one Fetch to the next. */
interface Connection extends Omit<Fetching, keyof FetchIteration | 'confirmed' | 'watch' | 'loop'> {
  readonly silence: Silence;
  readonly lastGate: LastGate;
  readonly backoff: PollBackoff;
  readonly throttle: Throttle;
}

/** An attempt that has passed the gate before its wait, and has opened its sources. */
interface Opened {
  readonly awake: readonly PartitionToServe[];
  readonly before: Gates;
  readonly sources: Sources;
}

interface Confirmed {
  readonly routes: Routes;
  /** Set if the catalog is unreachable: the views that are still served during `catalog.grace`. */
  readonly graced?: GraceViews | undefined;
}

/** The result of one attempt. */
interface Outcome extends Pick<Gathered, 'reply'> {
  readonly served: Served;
  /** In the order of the request. */
  readonly unchanged: readonly UnchangedPartition[];
  readonly errors: ReadonlyMap<string, number | undefined>;
  readonly endpoints: NonNullable<Gathered['reply']>['endpoints'];
}

/**
 * An iteration that would return nothing is retried if its fetch cache was closed, if it has just looked up its filter,
 * or if it needs its own filter pass. All three can happen in a row, so the fourth attempt is the last.
 */
const TRIES_MAX = 4;

const ERRORS: Partial<Record<Closed['reason'], number>> = {
  group_unclear: KAFKA_ERRORS.invalidGroupId,
  topic_unknown: KAFKA_ERRORS.unknownTopicId,
  view_forbidden: KAFKA_ERRORS.topicForbidden,
};

export class Fetches {
  readonly #options: FilteringOptions;
  readonly #warnings: Warnings;
  readonly #serving: FetchServing;
  readonly #viewLogs: ViewLogs | undefined;
  readonly #watching: WatchContext;
  readonly #connections = new WeakMap<FetchCall['disconnected'], Connection>();

  /** Without `viewLogs`, ordinary views too are fetched over their clients' connections. */
  constructor(options: FilteringOptions, selections: Selections, warnings: Warnings, viewLogs?: ViewLogs) {
    this.#options = options;
    this.#warnings = warnings;
    this.#serving = new FetchServing(options, selections, warnings);
    this.#viewLogs = viewLogs;
    this.#watching = { options, warnings, ends: new LogEnds(options) };
  }

  async answer(call: FetchCall, timed: TimedCall): Promise<Uint8Array[]> {
    const { version } = call;
    const request = readFetchRequest(call.body, version);
    // An incremental Fetch lists only what changed in its fetch session, and the proxy keeps no sessions.
    if (request.sessionEpoch > 0) {
      await timed.idle(NO_PROGRESS_MS);
      return writeFetchReply({ error: KAFKA_ERRORS.fetchSessionIdNotFound }, version);
    }
    const names = listTopics(request.partitions);
    if (version >= FETCH_TOPIC_IDS_FROM) await call.learnTopics(names);
    const holding = call.commits?.noteFetch(call, request);
    if (holding !== undefined) await timed.waiting(holding);
    const { backoff, throttle } = this.#connectionOf(call);
    let adjusted = backoff.withWait(request);
    if (throttle.begin(call, names)) adjusted = await throttle.admit(adjusted, timed);
    // PERF: objects that outlive the wait reach V8's old generation. So a Fetch waits before it makes most of them.
    const opened = this.#openLikeLastFetch(call, adjusted, names);
    if (opened?.sources.read !== undefined)
      await timed.waiting(opened.sources.read.wait(timed.endOf(adjusted.waitMs), 0));
    return this.#buildReply(call, request, adjusted, names, timed, opened);
  }

  /**
   * Runs the iterations and encodes the reply. `adjusted` is `request` with the wait and the byte limits that the proxy
   * applies.
   */
  async #buildReply(
    call: FetchCall,
    request: FetchRequest,
    adjusted: FetchRequest,
    names: readonly string[],
    timed: TimedCall,
    opened: Opened | undefined,
  ): Promise<Uint8Array[]> {
    const loop = new FetchLoop(adjusted);
    let outcome = opened && (await this.#runAttempt(call, loop, names, timed, 1, opened));
    outcome ??= await this.#runIteration(call, loop, names, timed, opened === undefined ? 1 : 2);
    const mayGoOn = ({ reply, errors }: Outcome): boolean =>
      timed.leftOf(request.waitMs) > 0 && !isRefusedOrThrottled(reply) && !hasErrors(errors) && !call.hasLoginEnded();
    while (mayGoOn(outcome) && loop.prepareNextIteration(outcome.served)) {
      call.release();
      outcome = await this.#runIteration(call, loop, names, timed);
    }
    const { reply, served, errors, endpoints: told } = outcome;
    const { backoff, throttle } = this.#connectionOf(call);
    const leastMs = backoff.noteReply(loop.isAtEnd(served), loop.hasNoProgress(served));
    if (leastMs > 0) await timed.idle(leastMs);
    const topics = buildReplyTopics(loop, outcome, needsOwnWatermark(call, request));
    const noting = call.commits?.noteReply(call, request, topics);
    if (noting !== undefined) await timed.waiting(noting);
    const endpoints = told && (await advertise(told, call));
    const ofRatesMs = throttle.end(call, topics);
    // The throttle time reveals a view's traffic, so a reader that gets an error, such as "forbidden", isn't told it.
    const throttleMs = Math.max(reply?.throttleMs ?? 0, hasErrors(errors) ? 0 : ofRatesMs);
    return writeFetchReply({ throttleMs, error: reply?.error, topics, endpoints }, call.version);
  }

  async #runIteration(
    call: FetchCall,
    loop: FetchLoop,
    names: readonly string[],
    timed: TimedCall,
    firstTry = 1,
  ): Promise<Outcome> {
    let outcome: Outcome | undefined;
    for (let tries = firstTry; outcome === undefined; tries++)
      outcome = await this.#runAttempt(call, loop, names, timed, tries);
    return outcome;
  }

  /**
   * The fast path for a Fetch that reads the same view as the connection's last Fetch: it needs no request to the
   * broker or the catalog before its wait. Returns undefined if the fast path doesn't apply.
   */
  #openLikeLastFetch(call: FetchCall, request: FetchRequest, names: readonly string[]): Opened | undefined {
    const { policies, settings, clock } = this.#options;
    const { lastGate, silence } = this.#connectionOf(call);
    const routes = lastGate.routesOf(names, policies.lastKafkaTopics(settings.stream));
    const trustedMs = silence.rightsTrustedMs(clock.nowMs());
    const before = routes && lastGate.gatesOf(routes, call, (view) => this.#mayShare(call, view), trustedMs);
    if (before === undefined || request.bytesMin <= 0) return undefined;
    const awake = this.#listActivePartitions(call, request);
    if (awake.length < request.partitions.length) return undefined;
    call.disconnected.throwIfAborted();
    return { awake, before, sources: this.#openSources(call, request, awake, before) };
  }

  /** Returns the request's partitions, except those that are paused or throttled, or that wait for a commit. */
  #listActivePartitions(call: FetchCall, request: FetchRequest): PartitionToServe[] {
    const { rejectedRanges, throttle } = this.#connectionOf(call);
    const isPaused = this.#serving.createPauseTest({ call, request });
    const all = request.partitions.map((asked) => ({
      key: keyOf(asked),
      asked,
      sent: rejectedRanges.ahead(asked, request),
    }));
    const held = call.commits?.held;
    if (isPaused === undefined && throttle.held.size === 0 && !held?.size) return all;
    return all.filter((one) => !isPaused?.(one) && !throttle.held.has(one.asked.topic) && !held?.has(one.key));
  }

  /** Returns undefined if the iteration needs another attempt. */
  async #runAttempt(
    call: FetchCall,
    loop: FetchLoop,
    names: readonly string[],
    timed: TimedCall,
    tries: number,
    opened?: Opened,
  ): Promise<Outcome | undefined> {
    const { policies, settings, metrics, clock } = this.#options;
    const { request } = loop;
    const { order, rejectedRanges, gaps, sizes, filled, silence, lastGate, throttle } = this.#connectionOf(call);
    // Route by the cached catalog. A client that may not even have logged in mustn't cause a catalog query.
    const guessed = this.#routeTopics(call, names);
    const awake = opened?.awake ?? this.#listActivePartitions(call, request);
    const watch = new FetchWatch(this.#watching, call, request, awake, guessed, opened && timed.endOf(0));
    const confirmed = policies.confirmation();
    const startedAtMs = clock.nowMs();
    const fetching = {
      call,
      request,
      startedAtMs,
      confirmed,
      watch,
      loop,
      order,
      rejectedRanges,
      gaps,
      sizes,
      filled,
    };
    let sources = opened?.sources;
    let served: Served | undefined;
    let gathered: Gathered;
    let unchanged: readonly UnchangedPartition[];
    let [before, after]: Gates[] = [];
    const wasLoggedIn = opened !== undefined || !call.hasLoginEnded();
    try {
      before =
        opened?.before ?? (await this.#passGateBeforeWait(call, guessed, silence.rightsTrustedMs(clock.nowMs())));
      watch.noteGates(before);
      sources ??= this.#openSources(call, request, awake, before);
      watch.noteRead(sources.read);
      const isFirst = tries === 1 && loop.isFirstIteration && throttle.waitedMs === 0;
      gathered = await gather(fetching, timed, sources, metrics, isFirst);
      const ofViews = sources.read?.answers() ?? { answers: [], unchanged: [] };
      const answers = order.inOrder<ClientAnswer | ViewAnswer>(
        gathered.answers.length === 0 ? ofViews.answers : [...gathered.answers, ...ofViews.answers],
      );
      watch.noteAnswers(answers, ofViews.unchanged, gathered.reply?.throttleMs);
      watch.notePhase('catalog');
      const found = await this.#confirmRoutes(fetching, awake, before, gathered.reply?.partitions ?? []);
      // If the login has expired during the wait, the broker would close the connection at a request for the reader's
      // rights. So the reply is empty, and the client can log in again.
      const routes: Routes = wasLoggedIn && call.hasLoginEnded() ? new Map() : found.routes;
      const wasShared = ({ name }: StoredView): boolean => sources!.sharedViews.has(name);
      watch.notePhase('checking rights');
      silence.compare(ofViews.unchanged, request.partitions.length);
      const trustedMs = silence.rightsTrustedMs(clock.nowMs());
      after =
        lastGate.gatesOf(routes, call, wasShared, trustedMs) ??
        (await passGate(routes, call, wasShared, settings, trustedMs)).routes;
      lastGate.note(routes, after);
      watch.noteConfirmed(after);
      if (tries === 1 && loop.isFirstIteration)
        for (const route of after.values()) if (route.is === 'open') call.load?.noteFetch(route);
      for (const [name, route] of routes)
        if (route.is === 'open' && isForbidden(after.get(name)!)) noteForbidden(call, route);
      unchanged = keepAllowedUnchanged(ofViews.unchanged, before, after);
      silence.noteAllowed(unchanged, request.partitions.length, clock.nowMs());
      const chunks = keepAllowedAnswers(answers, before, after);
      served = chunks.length === 0 ? new Map() : await this.#serving.serve(fetching, chunks, found.graced);
    } finally {
      sources?.read?.end();
      watch.end(served, rejectedRanges);
    }
    const { read, clientPartitions, hasUnserved } = sources;
    const { waitMs, reply } = gathered;
    if (read?.isOutdated === true && tries < TRIES_MAX && !hasRecordsOrNotice(served, reply)) return undefined;
    const errors = this.#reportClosed(call, before, after);
    const hasAsked = read !== undefined || clientPartitions.length > 0 || hasUnserved;
    if (
      !hasAsked &&
      names.length > 0 &&
      ![...after].some(([name, route]) => route.is === 'open' && !throttle.held.has(name))
    )
      await timed.idle(waitMs);
    return { served, unchanged, errors, reply, endpoints: reply?.endpoints ?? read?.endpoints };
  }

  async #passGateBeforeWait(call: FetchCall, guessed: Routes, trustedMs: number): Promise<Gates> {
    const mayShare = (view: StoredView): boolean => this.#mayShare(call, view);
    const { routes, unreported } = await passGate(guessed, call, mayShare, this.#options.settings, trustedMs);
    call.disconnected.throwIfAborted();
    for (const view of unreported) this.#viewLogs!.noteUnknownRights(call, view);
    return routes;
  }

  /**
   * True if Winnow's own Kafka client can fetch the view's base. Only then is the reader's right on the base checked.
   */
  #mayShare(call: FetchCall, view: StoredView): boolean {
    return this.#options.settings.fetch_once && this.#viewLogs?.checkAvailability(call, view, false) === 'usable';
  }

  /** PERF: here and below, spreads and `flatMap` would take several percent of a small Fetch. */
  #openSources(call: FetchCall, request: FetchRequest, partitions: readonly PartitionToServe[], gates: Gates): Sources {
    const sharedViews = new Set<string>();
    for (const route of gates.values())
      if (route.is === 'open' && this.#usesViewLogs(call, route)) sharedViews.add(viewOf(route)!.name);
    const shared: ViewPartition[] = [];
    const clientPartitions: ClientPartition[] = [];
    let hasUnserved = false;
    for (const { key, asked, sent } of partitions) {
      const route = gates.get(asked.topic)!;
      if (route.is === 'closed') continue;
      const view = viewOf(route);
      if (view !== undefined && sharedViews.has(view.name)) shared.push({ key, asked, sent, view });
      else if (route.mode === 'shared only') hasUnserved = true;
      else {
        const { index, leaderEpoch, offset, lastFetchedEpoch, logStart, bytesMax, tags = [] } = sent;
        const topic = route.source;
        clientPartitions.push({
          key,
          asked,
          sent: { topic, index, leaderEpoch, offset, lastFetchedEpoch, logStart, bytesMax, tags },
          mode: route.mode,
        });
      }
    }
    const compression = compressionFor(call, this.#options.settings);
    const read = shared.length === 0 ? undefined : this.#viewLogs!.open(call, request, shared, compression);
    return { clientPartitions, read, sharedViews, hasUnserved };
  }

  /** True if view logs serve this route. Warns if they can't and the view is private, since it has no other source. */
  #usesViewLogs(call: FetchCall, route: OpenRoute): boolean {
    if (route.mode === 'client') return false;
    const view = viewOf(route)!;
    const availability = this.#viewLogs!.checkAvailability(call, view, route.mode === 'shared only');
    if (availability !== 'usable' && route.mode === 'shared only')
      this.#warnings.closed(call, {
        reason: availability === 'gone' ? 'base_replaced' : 'base_forbidden',
        view: view.name,
      });
    return availability === 'usable';
  }

  /**
   * Returns the routes according to the current catalog. If the catalog is down, the routes that depend on it are left
   * out, and their partitions are paused. Two kinds of route don't depend on the catalog:
   * - An identified reader's route to a topic that has ever held a record, because a view's topic is always empty.
   * - A route to an ordinary view during `catalog.grace`.
   */
  async #confirmRoutes(
    fetching: Fetching,
    awake: readonly PartitionToServe[],
    guessed: Gates,
    answers: readonly FetchedPartition[],
  ): Promise<Confirmed> {
    const { call, filled, confirmed } = fetching;
    const { policies, grace, settings } = this.#options;
    const names = listTopics(awake.map(({ asked }) => asked));
    const { held } = this.#connectionOf(call).throttle;
    // Also confirm forbidden topics, whose error is due even for a paused partition, and throttled views, whose rate
    // limit may have changed.
    for (const [name, route] of guessed) if (isForbidden(route) || held.has(name)) names.push(name);
    const routes = this.#routeTopics(call, names);
    // Until the broker has answered for a partition, every route needs the catalog, whoever the reader is.
    const isKnown = filled.size + answers.length > 0 && ['group', 'named'].includes(call.reader().is);
    const isSure = (name: string, proofs: ReadonlySet<string>): boolean => {
      const route = routes.get(name)!;
      return route.is === 'open' && route.source === name && proofs.has(name) && isKnown;
    };
    const proofs = new Set<string>();
    for (const { topic, records, highWatermark } of answers)
      if (records.length > 0 || highWatermark > 0n) proofs.add(topic);
    for (const topic of proofs) filled.add(topic);
    if (names.every((name) => isSure(name, proofs))) return { routes };
    const graced = grace && (await grace.standIn(confirmed));
    let problem: Problem = CATALOG_AWAY;
    try {
      if (graced === undefined)
        return { routes: this.#routeTopics(call, names, await policies.kafkaTopics(settings.stream, confirmed)) };
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      problem = thrown.problem;
    }
    const left = new Map(routes);
    for (const [name, route] of routes) {
      const reader = route.is === 'open' ? route.reader : undefined;
      // A reply with an error, such as a leader change, doesn't show that the topic has records. So use `filled`, which
      // remembers earlier replies.
      if (isSure(name, filled) || (reader?.is === 'view' && graced?.filterOf(reader.view) !== undefined)) continue;
      left.delete(name);
      this.#warnings.problem(call, reader, (route.is === 'open' ? route.topic : route.why.topic) ?? name, problem);
    }
    for (const one of awake) {
      if (left.has(one.asked.topic)) continue;
      fetching.watch.explain(one.asked, problemWait(one.sent.index, Number(one.sent.offset), problem));
      this.#serving.pause(fetching, one);
    }
    return { routes: left, graced };
  }

  #routeTopics(call: FetchCall, names: readonly string[], confirmed?: KafkaTopics): Routes {
    const { policies, settings } = this.#options;
    const topics = confirmed ?? policies.lastKafkaTopics(settings.stream);
    const known = this.#connectionOf(call).lastGate.routesOf(names, topics);
    if (known !== undefined) return known;
    const routes = new Map<string, Route | ClosedRoute>();
    for (const name of names) routes.set(name, resolveRoute(name, call, topics, settings));
    return routes;
  }

  /**
   * Warns about each topic that is forbidden, or was closed both before and after the wait. Returns the Kafka error
   * code of each such topic, which is undefined for most reasons.
   */
  #reportClosed(call: FetchCall, guessed: Gates, routes: Gates): Map<string, number | undefined> {
    const errors = new Map<string, number | undefined>();
    for (const [name, route] of routes) {
      if (route.is === 'open' || (guessed.get(name)!.is === 'open' && !isForbidden(route))) continue;
      this.#warnings.closed(call, route.why);
      errors.set(name, ERRORS[route.why.reason]);
    }
    return errors;
  }

  #connectionOf({ disconnected }: FetchCall): Connection {
    const known = this.#connections.get(disconnected);
    if (known !== undefined) return known;
    const connection: Connection = {
      order: new PartitionOrder(),
      rejectedRanges: new RejectedRanges(),
      gaps: new GapReader(this.#options, this.#warnings),
      sizes: new FetchSizes(),
      filled: new Set(),
      silence: new Silence(),
      lastGate: new LastGate(),
      backoff: new PollBackoff(),
      throttle: new Throttle(this.#options),
    };
    this.#connections.set(disconnected, connection);
    return connection;
  }
}

/** Returns the distinct topics. PERF: the partitions of one topic are usually adjacent. */
function listTopics(partitions: readonly RequestedPartition[]): string[] {
  const names: string[] = [];
  for (const { topic } of partitions) if (names.length === 0 || topic !== names[names.length - 1]) names.push(topic);
  return names.length < 2 ? names : [...new Set(names)];
}

function hasRecordsOrNotice(served: Served, reply: Gathered['reply']): boolean {
  if (isRefusedOrThrottled(reply)) return true;
  for (const one of served.values()) if (one.records.length > 0 || hasNotice(one)) return true;
  return false;
}

function isRefusedOrThrottled(reply: Gathered['reply']): boolean {
  return reply !== undefined && (reply.error !== KAFKA_ERRORS.none || reply.throttleMs > 0);
}

function hasErrors(errors: Outcome['errors']): boolean {
  for (const error of errors.values()) if (error !== undefined) return true;
  return false;
}

/**
 * Keeps an answer only if it is from the topic that the confirmed route names, and from a source that the gate still
 * allows. During the wait, a base may have been recreated under the same name, or a view recreated as private or as
 * ordinary.
 */
function keepAllowedAnswers(answers: readonly (ClientAnswer | ViewAnswer)[], before: Gates, after: Gates): Chunk[] {
  const chunks: Chunk[] = [];
  for (const answer of answers) {
    const { key, asked, sent, fetched } = answer;
    const route = after.get(asked.topic);
    if (route?.is !== 'open') continue;
    if (!('view' in answer)) {
      if (route.mode !== 'shared only' && route.source === sent.topic)
        chunks.push({ key, asked, sent, route, fetched, leaderEpoch: undefined, ready: undefined });
    } else if (isStillAllowed(answer, before, after)) {
      chunks.push({ key, asked, sent, route, fetched, leaderEpoch: answer.leaderEpoch, ready: answer.ready });
    }
  }
  return chunks;
}

function isStillAllowed({ asked, view }: ViewPartition, before: Gates, after: Gates): boolean {
  const route = after.get(asked.topic);
  if (route?.is !== 'open') return false;
  return route.mode === (before.get(asked.topic) as OpenRoute).mode && viewOf(route)?.base_id === view.base_id;
}

/** An unchanged partition has no records, but its offsets too are only for readers that the gate still allows. */
function keepAllowedUnchanged(
  unchanged: readonly UnchangedPartition[],
  before: Gates,
  after: Gates,
): UnchangedPartition[] {
  let topic: string | undefined;
  let isAllowed = false;
  return unchanged.filter(({ partition }) => {
    if (partition.asked.topic !== topic) isAllowed = isStillAllowed(partition, before, after);
    topic = partition.asked.topic;
    return isAllowed;
  });
}

/** Lists every requested partition, because the Java client discards a reply that lacks one. */
function buildReplyTopics(loop: FetchLoop, { served, unchanged, errors }: Outcome, needsOwnEnd: boolean): ReplyTopic[] {
  const { request } = loop;
  const markers = loop.collectSavedMarkers(served);
  let [at, unchangedAt] = [0, 0];
  const nextPartition = (): Writable<FetchedPartition> => {
    const asked = request.partitions[at++]!;
    const isUnchanged = unchangedAt < unchanged.length && unchanged[unchangedAt]!.partition.asked === asked;
    const one: Writable<FetchedPartition> = isUnchanged
      ? unchanged[unchangedAt++]!.offsets
      : (served.get(asked) ?? { index: asked.index, error: errors.get(asked.topic) });
    if (one.records?.length || one.error === KAFKA_ERRORS.topicForbidden) return one;
    // If an earlier iteration left a marker, any other error concerns the offset after that marker. Send the marker;
    // the client gets the error when it fetches from that offset.
    return markers.get(asked) ?? (needsOwnEnd ? { ...one, highWatermark: asked.offset } : one);
  };
  return request.topics.map(({ name, id, partitions }) => ({ name, id, partitions: partitions.map(nextPartition) }));
}
