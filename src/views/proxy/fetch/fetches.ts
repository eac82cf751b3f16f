/**
 * Answers Fetch requests: decides what is asked for, and which answers count (docs/contract/kafka-progress.md).
 *
 * Invariants:
 * - A request is routed by what the catalog said last, and the routes are confirmed after the broker has answered. So
 *   an answer of a view's empty topic reaches no client: its offsets and errors would make a consumer reset its
 *   position.
 * - Every partition of a reply starts out without records and offsets, and gets them only from `FetchServing`.
 * - A partition that waits gets no error, because clients have no common code for "try again later". kafkajs discards a
 *   whole reply for an error in one partition, and `@platformatic/kafka` ends its stream after a few retries.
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
import type { QuietPartition, ViewAnswer, ViewPartition } from '../view-logs/view-read.js';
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
import { type Chunk, type FetchStep, GapReader } from './gap-reader.js';
import { LastGate } from './last-gate.js';
import { LogEnds } from './log-ends.js';
import { keyOf, readFetchRequest, writeFetchReply } from '../fetch-messages.js';
import type {
  AskedPartition,
  FetchedPartition,
  FetchRequest,
  PartitionToServe,
  ReplyTopic,
} from '../fetch-messages.js';
import { PartitionTurns } from './partition-turns.js';
import { FRUITLESS_MS, PollPace } from './poll-pace.js';
import { needsOwnWatermark } from '../libraries.js';
import { RejectedRanges } from './progress.js';
import { hasNotice, ReadOn } from './read-on.js';
import { routeOf } from './routes.js';
import { type Fetching, FetchServing, type Served } from './serving.js';
import { Silence } from './silence.js';
import { Throttle } from './throttle.js';
import type { TimedCall } from './timed-call.js';

interface Connection extends Omit<Fetching, keyof FetchStep | 'confirmed' | 'watch' | 'readOn'> {
  readonly silence: Silence;
  readonly lastGate: LastGate;
  readonly pace: PollPace;
  readonly throttle: Throttle;
}

/** A try that has passed the gate once, and has its sources. */
interface Opened {
  readonly awake: readonly PartitionToServe[];
  readonly before: Gates;
  readonly sources: Sources;
}

interface Confirmed {
  readonly routes: Routes;
  /** Set if the catalog is away, and these views go on without it. */
  readonly graced?: GraceViews | undefined;
}

/** What one try of a Fetch has come to. */
interface Outcome extends Pick<Gathered, 'reply'> {
  readonly served: Served;
  /** In the order of the request. */
  readonly quiet: readonly QuietPartition[];
  readonly errors: ReadonlyMap<string, number | undefined>;
  readonly endpoints: NonNullable<Gathered['reply']>['endpoints'];
}

/**
 * A Fetch that would get nothing starts anew if that helps: its log has ended, it has just learnt its filter, or it needs
 * a pass of its own. All three can come in a row.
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
    // Such a request lists only what changed in a session.
    if (request.sessionEpoch > 0) {
      await timed.idle(FRUITLESS_MS);
      return writeFetchReply({ error: KAFKA_ERRORS.fetchSessionIdNotFound }, version);
    }
    const names = topicsIn(request.partitions);
    if (version >= FETCH_TOPIC_IDS_FROM) await call.learnTopics(names);
    await call.places?.noteFetch(call, request);
    const { pace, throttle } = this.#connectionOf(call);
    let paced = pace.withWait(request);
    if (throttle.begin(call, names)) paced = await throttle.admit(paced, timed);
    // PERF: objects that outlive the wait reach V8's old generation. So a Fetch waits before it makes most of them.
    const opened = this.#reopen(call, paced, names);
    if (opened?.sources.read !== undefined) await timed.waiting(opened.sources.read.wait(timed.endOf(paced.waitMs), 0));
    return this.#reply(call, request, paced, names, timed, opened);
  }

  /** `paced` is the client's request with the wait and the limits that apply. */
  async #reply(
    call: FetchCall,
    request: FetchRequest,
    paced: FetchRequest,
    names: readonly string[],
    timed: TimedCall,
    opened: Opened | undefined,
  ): Promise<Uint8Array[]> {
    const readOn = new ReadOn(paced);
    let outcome = opened && (await this.#try(call, readOn, names, timed, 1, opened));
    outcome ??= await this.#step(call, readOn, names, timed, opened === undefined ? 1 : 2);
    const mayGoOn = ({ reply, errors }: Outcome): boolean =>
      timed.leftOf(request.waitMs) > 0 && !isRefused(reply) && !hasErrors(errors) && !call.hasLoginEnded();
    while (mayGoOn(outcome) && readOn.goesOn(outcome.served)) {
      call.release();
      outcome = await this.#step(call, readOn, names, timed);
    }
    const { reply, served, errors, endpoints: told } = outcome;
    const { pace, throttle } = this.#connectionOf(call);
    const leastMs = pace.noteReply(readOn.isAtEnd(served), readOn.isFruitless(served));
    if (leastMs > 0) await timed.idle(leastMs);
    const topics = topicsOf(readOn, outcome, needsOwnWatermark(call, request));
    await call.places?.noteReply(call, request, topics);
    const endpoints = told && (await advertise(told, call));
    const ofRatesMs = throttle.end(call, topics);
    // A reader without the right isn't told how busy a view is.
    const throttleMs = Math.max(reply?.throttleMs ?? 0, hasErrors(errors) ? 0 : ofRatesMs);
    return writeFetchReply({ throttleMs, error: reply?.error, topics, endpoints }, call.version);
  }

  async #step(
    call: FetchCall,
    readOn: ReadOn,
    names: readonly string[],
    timed: TimedCall,
    firstTry = 1,
  ): Promise<Outcome> {
    let outcome: Outcome | undefined;
    for (let tries = firstTry; outcome === undefined; tries++)
      outcome = await this.#try(call, readOn, names, timed, tries);
    return outcome;
  }

  /** Opens a Fetch that reads the same view as the last one, and so needs to ask nobody before its wait. */
  #reopen(call: FetchCall, request: FetchRequest, names: readonly string[]): Opened | undefined {
    const { policies, settings, clock } = this.#options;
    const { lastGate, silence } = this.#connectionOf(call);
    const routes = lastGate.routesOf(names, policies.lastKafkaTopics(settings.stream));
    const trustedMs = silence.rightsTrustedMs(clock.nowMs());
    const before = routes && lastGate.gatesOf(routes, call, (view) => this.#mayShare(call, view), trustedMs);
    if (before === undefined || request.bytesMin <= 0) return undefined;
    const awake = this.#awakeOf(call, request);
    if (awake.length < request.partitions.length) return undefined;
    call.disconnected.throwIfAborted();
    return { awake, before, sources: this.#sourcesOf(call, request, awake, before) };
  }

  /** Leaves out the partitions that are paused or throttled. */
  #awakeOf(call: FetchCall, request: FetchRequest): PartitionToServe[] {
    const { rejectedRanges, throttle } = this.#connectionOf(call);
    const isPaused = this.#serving.pausesOf({ call, request });
    const all = request.partitions.map((asked) => ({
      key: keyOf(asked),
      asked,
      sent: rejectedRanges.ahead(asked, request),
    }));
    if (isPaused === undefined && throttle.held.size === 0) return all;
    return all.filter((one) => !isPaused?.(one) && !throttle.held.has(one.asked.topic));
  }

  /** Returns undefined if the step should start anew. */
  async #try(
    call: FetchCall,
    readOn: ReadOn,
    names: readonly string[],
    timed: TimedCall,
    tries: number,
    opened?: Opened,
  ): Promise<Outcome | undefined> {
    const { policies, settings, metrics, clock } = this.#options;
    const { request } = readOn;
    const { turns, rejectedRanges, gaps, sizes, filled, silence, lastGate, throttle } = this.#connectionOf(call);
    // The catalog isn't asked yet, because the client may not even have logged in.
    const guessed = this.#route(call, names);
    const awake = opened?.awake ?? this.#awakeOf(call, request);
    const watch = new FetchWatch(this.#watching, call, request, awake, guessed, opened && timed.endOf(0));
    const confirmed = policies.confirmation();
    const startedAtMs = clock.nowMs();
    const fetching = {
      call,
      request,
      startedAtMs,
      confirmed,
      watch,
      readOn,
      turns,
      rejectedRanges,
      gaps,
      sizes,
      filled,
    };
    let sources = opened?.sources;
    let served: Served | undefined;
    let gathered: Gathered;
    let quiet: readonly QuietPartition[];
    let [before, after]: Gates[] = [];
    const wasLoggedIn = opened !== undefined || !call.hasLoginEnded();
    try {
      before = opened?.before ?? (await this.#gateBefore(call, guessed, silence.rightsTrustedMs(clock.nowMs())));
      watch.noteGates(before);
      sources ??= this.#sourcesOf(call, request, awake, before);
      watch.noteRead(sources.read);
      const isFirst = tries === 1 && readOn.isFirstStep && throttle.waitedMs === 0;
      gathered = await gather(fetching, timed, sources, metrics, isFirst);
      const ofViews = sources.read?.answers() ?? { answers: [], quiet: [] };
      const answers = turns.inOrder<ClientAnswer | ViewAnswer>(
        gathered.answers.length === 0 ? ofViews.answers : [...gathered.answers, ...ofViews.answers],
      );
      watch.noteAnswers(answers, ofViews.quiet, gathered.reply?.throttleMs);
      watch.noteStep('catalog');
      const found = await this.#confirm(fetching, awake, before, gathered.reply?.partitions ?? []);
      // If the login has expired during the wait, a question about its rights would end the connection. So the reply
      // is empty, and the client can log in again.
      const routes: Routes = wasLoggedIn && call.hasLoginEnded() ? new Map() : found.routes;
      const wasShared = ({ name }: StoredView): boolean => sources!.sharedViews.has(name);
      watch.noteStep('checking rights');
      silence.compare(ofViews.quiet, request.partitions.length);
      const trustedMs = silence.rightsTrustedMs(clock.nowMs());
      after =
        lastGate.gatesOf(routes, call, wasShared, trustedMs) ??
        (await passGate(routes, call, wasShared, settings, trustedMs)).routes;
      lastGate.note(routes, after);
      watch.noteConfirmed(after);
      if (tries === 1 && readOn.isFirstStep)
        for (const route of after.values()) if (route.is === 'open') call.load?.noteFetch(route);
      for (const [name, route] of routes)
        if (route.is === 'open' && isForbidden(after.get(name)!)) noteForbidden(call, route);
      quiet = stillAllowed(ofViews.quiet, before, after);
      silence.noteAllowed(quiet, request.partitions.length, clock.nowMs());
      const chunks = chunksOf(answers, before, after);
      served = chunks.length === 0 ? new Map() : await this.#serving.serve(fetching, chunks, found.graced);
    } finally {
      sources?.read?.end();
      watch.end(served, rejectedRanges);
    }
    const { read, others, hasUnserved } = sources;
    const { waitMs, reply } = gathered;
    if (read?.isOutdated === true && tries < TRIES_MAX && !hasNews(served, reply)) return undefined;
    const errors = this.#reportClosed(call, before, after);
    const hasAsked = read !== undefined || others.length > 0 || hasUnserved;
    if (
      !hasAsked &&
      names.length > 0 &&
      ![...after].some(([name, route]) => route.is === 'open' && !throttle.held.has(name))
    )
      await timed.idle(waitMs);
    return { served, quiet, errors, reply, endpoints: reply?.endpoints ?? read?.endpoints };
  }

  async #gateBefore(call: FetchCall, guessed: Routes, trustedMs: number): Promise<Gates> {
    const mayShare = (view: StoredView): boolean => this.#mayShare(call, view);
    const { routes, untold } = await passGate(guessed, call, mayShare, this.#options.settings, trustedMs);
    call.disconnected.throwIfAborted();
    for (const view of untold) this.#viewLogs!.noteUntold(call, view);
    return routes;
  }

  /** The right on an ordinary view's base is asked for only if Winnow's client could serve it. */
  #mayShare(call: FetchCall, view: StoredView): boolean {
    return this.#options.settings.fetch_once && this.#viewLogs?.standingOf(call, view, false) === 'usable';
  }

  /** PERF: here and below, spreads and `flatMap` would take several percent of a small Fetch. */
  #sourcesOf(call: FetchCall, request: FetchRequest, partitions: readonly PartitionToServe[], gates: Gates): Sources {
    const sharedViews = new Set<string>();
    for (const route of gates.values())
      if (route.is === 'open' && this.#isShared(call, route)) sharedViews.add(viewOf(route)!.name);
    const shared: ViewPartition[] = [];
    const others: ClientPartition[] = [];
    let hasUnserved = false;
    for (const { key, asked, sent } of partitions) {
      const route = gates.get(asked.topic)!;
      if (route.is === 'closed') continue;
      const view = viewOf(route);
      if (view !== undefined && sharedViews.has(view.name)) shared.push({ key, asked, sent, view });
      else if (route.way === 'shared only') hasUnserved = true;
      else {
        const { index, leaderEpoch, offset, lastFetchedEpoch, logStart, bytesMax, tags = [] } = sent;
        const topic = route.source;
        others.push({
          key,
          asked,
          sent: { topic, index, leaderEpoch, offset, lastFetchedEpoch, logStart, bytesMax, tags },
          way: route.way,
        });
      }
    }
    const compression = compressionFor(call, this.#options.settings);
    const read = shared.length === 0 ? undefined : this.#viewLogs!.open(call, request, shared, compression);
    return { others, read, sharedViews, hasUnserved };
  }

  /** True if view logs are to serve the route. If they can't, and it has no other way, that is reported. */
  #isShared(call: FetchCall, route: OpenRoute): boolean {
    if (route.way === 'client') return false;
    const view = viewOf(route)!;
    const standing = this.#viewLogs!.standingOf(call, view, route.way === 'shared only');
    if (standing !== 'usable' && route.way === 'shared only')
      this.#warnings.closed(call, {
        reason: standing === 'gone' ? 'base_replaced' : 'base_forbidden',
        view: view.name,
      });
    return standing === 'usable';
  }

  /**
   * Returns the routes as they are now. If the catalog is down, those that need it are left out, and their partitions
   * are paused. A topic that has ever held a record is no view, so a known reader needs no catalog for its route. Nor
   * does an ordinary view during `catalog.grace`.
   */
  async #confirm(
    fetching: Fetching,
    awake: readonly PartitionToServe[],
    guessed: Gates,
    answers: readonly FetchedPartition[],
  ): Promise<Confirmed> {
    const { call, filled, confirmed } = fetching;
    const { policies, grace, settings } = this.#options;
    const names = topicsIn(awake.map(({ asked }) => asked));
    const { held } = this.#connectionOf(call).throttle;
    // A reader without the right gets its error, also for a paused partition. A throttled view may have a new rate.
    for (const [name, route] of guessed) if (isForbidden(route) || held.has(name)) names.push(name);
    const routes = this.#route(call, names);
    // Without an answer of the broker nothing is sure, whoever the reader is.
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
        return { routes: this.#route(call, names, await policies.kafkaTopics(settings.stream, confirmed)) };
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      problem = thrown.problem;
    }
    const left = new Map(routes);
    for (const [name, route] of routes) {
      const reader = route.is === 'open' ? route.reader : undefined;
      // An error such as a change of leader proves nothing, so earlier replies count too.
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

  #route(call: FetchCall, names: readonly string[], confirmed?: KafkaTopics): Routes {
    const { policies, settings } = this.#options;
    const topics = confirmed ?? policies.lastKafkaTopics(settings.stream);
    const known = this.#connectionOf(call).lastGate.routesOf(names, topics);
    if (known !== undefined) return known;
    const routes = new Map<string, Route | ClosedRoute>();
    for (const name of names) routes.set(name, routeOf(name, call, topics, settings));
    return routes;
  }

  /** Returns the errors of the topics that are forbidden, or weren't asked for and still can't be. Most get none. */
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
      turns: new PartitionTurns(),
      rejectedRanges: new RejectedRanges(),
      gaps: new GapReader(this.#options.proxyState.gaps),
      sizes: new FetchSizes(),
      filled: new Set(),
      silence: new Silence(),
      lastGate: new LastGate(),
      pace: new PollPace(),
      throttle: new Throttle(this.#options),
    };
    this.#connections.set(disconnected, connection);
    return connection;
  }
}

/** Names each topic once. PERF: the partitions of one topic mostly come together. */
function topicsIn(partitions: readonly AskedPartition[]): string[] {
  const names: string[] = [];
  for (const { topic } of partitions) if (names.length === 0 || topic !== names[names.length - 1]) names.push(topic);
  return names.length < 2 ? names : [...new Set(names)];
}

function hasNews(served: Served, reply: Gathered['reply']): boolean {
  if (isRefused(reply)) return true;
  for (const one of served.values()) if (one.records.length > 0 || hasNotice(one)) return true;
  return false;
}

function isRefused(reply: Gathered['reply']): boolean {
  return reply !== undefined && (reply.error !== KAFKA_ERRORS.none || reply.throttleMs > 0);
}

function hasErrors(errors: Outcome['errors']): boolean {
  for (const error of errors.values()) if (error !== undefined) return true;
  return false;
}

/**
 * An answer counts only if it is from the topic that the confirmed route names, and came by a way that the gate still
 * allows. A new base can have the old one's name, and a view can be created again as a private or an ordinary one.
 */
function chunksOf(answers: readonly (ClientAnswer | ViewAnswer)[], before: Gates, after: Gates): Chunk[] {
  const chunks: Chunk[] = [];
  for (const answer of answers) {
    const { key, asked, sent, fetched } = answer;
    const route = after.get(asked.topic);
    if (route?.is !== 'open') continue;
    if (!('view' in answer)) {
      if (route.way !== 'shared only' && route.source === sent.topic)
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
  return route.way === (before.get(asked.topic) as OpenRoute).way && viewOf(route)?.base_id === view.base_id;
}

/** A log's offsets too are only for those who may read it. */
function stillAllowed(quiet: readonly QuietPartition[], before: Gates, after: Gates): QuietPartition[] {
  let topic: string | undefined;
  let isAllowed = false;
  return quiet.filter(({ partition }) => {
    if (partition.asked.topic !== topic) isAllowed = isStillAllowed(partition, before, after);
    topic = partition.asked.topic;
    return isAllowed;
  });
}

/** Java discards a reply that lacks one of the partitions that it asked for, so this has them all. */
function topicsOf(readOn: ReadOn, { served, quiet, errors }: Outcome, needsOwnEnd: boolean): ReplyTopic[] {
  const { request } = readOn;
  const markers = readOn.markersBeside(served);
  let [at, quietAt] = [0, 0];
  const nextPartition = (): Writable<FetchedPartition> => {
    const asked = request.partitions[at++]!;
    const isQuiet = quietAt < quiet.length && quiet[quietAt]!.partition.asked === asked;
    const one: Writable<FetchedPartition> = isQuiet
      ? quiet[quietAt++]!.offsets
      : (served.get(asked) ?? { index: asked.index, error: errors.get(asked.topic) });
    if (one.records?.length || one.error === KAFKA_ERRORS.topicForbidden) return one;
    // Any other error is about the offset behind the marker. The client gets it once it is there.
    return markers.get(asked) ?? (needsOwnEnd ? { ...one, highWatermark: asked.offset } : one);
  };
  return request.topics.map(({ name, id, partitions }) => ({ name, id, partitions: partitions.map(nextPartition) }));
}
