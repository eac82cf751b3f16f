/**
 * Answers Fetch requests: decides what is asked for, and which answers count (docs/contract/kafka-fetches.md).
 *
 * Invariants:
 * - A request is routed by what the catalog said last, and the routes are confirmed after the broker has answered. So
 *   an answer of a view's empty topic reaches no client: its offsets and errors would make a consumer reset its
 *   position.
 * - Every partition of a reply starts out without records and offsets, and gets them only from `FetchServing`.
 * - A partition that waits gets no error, because clients have no common code for "try again later". kafkajs discards a
 *   whole reply for an error in one partition, and `@platformatic/kafka` ends its stream after a few retries.
 */
import type { KafkaTopics } from '../../catalog/views/views.js';
import { type Problem, Refusal } from '../../core/error-codes.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../kafka/protocol/messages.js';
import { CATALOG_AWAY, type GraceViews } from '../../run/groups/catalog-grace.js';
import type { FetchCall } from '../exchange.js';
import { problemWait } from './group-stops.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { Selections } from './selections.js';
import type { Closed, Warnings } from './warnings.js';
import { advertise } from '../replies.js';
import type { SharedFetches } from '../view-logs/view-logs.js';
import { FetchSizes } from './fetch-sizes.js';
import { FetchWatch, type WatchContext } from './fetch-watch.js';
import { type Answer, gather, type Gathered, type Wanted } from './gather.js';
import { LogEnds } from './log-ends.js';
import { keyOf, readFetchRequest, writeFetchReply } from '../fetch-messages.js';
import type { Answered, FetchedPartition, PartitionToServe } from '../fetch-messages.js';
import { PartitionTurns } from './partition-turns.js';
import { needsOwnWatermark, RejectedStretches } from './progress.js';
import { closeForbidden, type FetchRoute, isForbidden, routeOf } from './routes.js';
import { type Chunk, type Fetching, FetchServing, type Served } from './serving.js';
import type { TimedCall } from './timed-call.js';

/** By the client's name or id of the topic. */
type Routes = Map<string, FetchRoute>;
type Connection = Omit<Fetching, 'call' | 'request' | 'confirmed' | 'watch'>;

interface Confirmed {
  readonly routes: Routes;
  /** Set if the catalog is away, and these views go on without it. */
  readonly graced?: GraceViews | undefined;
}

const ERRORS: Partial<Record<Closed['reason'], number>> = {
  group_unclear: KAFKA_ERRORS.invalidGroupId,
  topic_unknown: KAFKA_ERRORS.unknownTopicId,
  view_forbidden: KAFKA_ERRORS.topicForbidden,
};

export class Fetches {
  readonly #options: FilteringOptions;
  readonly #warnings: Warnings;
  readonly #serving: FetchServing;
  readonly #shared: SharedFetches | undefined;
  readonly #watching: WatchContext;
  readonly #connections = new WeakMap<FetchCall['gone'], Connection>();

  /** Without `shared`, ordinary views too are fetched over their clients' connections. */
  constructor(options: FilteringOptions, selections: Selections, warnings: Warnings, shared?: SharedFetches) {
    this.#options = options;
    this.#warnings = warnings;
    this.#serving = new FetchServing(options, selections, warnings);
    this.#shared = shared;
    this.#watching = { options, warnings, ends: new LogEnds(options) };
  }

  async answer(call: FetchCall, timed: TimedCall): Promise<Uint8Array[]> {
    const { version } = call;
    const request = readFetchRequest(call.body, version);
    // Such a request lists only what changed in a session.
    if (request.sessionEpoch > 0) return writeFetchReply({ error: KAFKA_ERRORS.fetchSessionIdNotFound }, [], version);
    const { turns, stretches, sizes, filled } = this.#connectionOf(call);
    const names = request.partitions.map(({ topic }) => topic);
    if (version >= FETCH_TOPIC_IDS_FROM) await call.learnTopics(names);
    // The catalog isn't asked yet, because the client may not even have logged in.
    const guessed = this.#route(call, names);
    const isPaused = this.#serving.pausesOf({ call, request });
    const awake = request.partitions
      .map((asked) => ({ key: keyOf(asked), asked, sent: stretches.ahead(asked, request) }))
      .filter((one) => !isPaused(one));
    const watch = new FetchWatch(this.#watching, call, request, awake, guessed);
    const confirmed = this.#options.policies.confirmation();
    const fetching = { call, request, confirmed, watch, turns, stretches, sizes, filled };
    let wanted: Wanted[];
    let gathered: Gathered | undefined;
    let routes: Routes;
    let served: Served | undefined;
    try {
      await closeForbidden(guessed, call);
      wanted = routed(awake, guessed);
      gathered = await gather(fetching, timed, wanted, this.#shared, this.#options.metrics);
      const answers = turns.inOrder(gathered.answers);
      watch.noteAnswers(answers, gathered.read);
      const found = await this.#confirm(fetching, awake, guessed, gathered.reply?.partitions ?? []);
      routes = found.routes;
      await closeForbidden(routes, call);
      watch.noteRoutes(routes);
      served = await this.#serving.serve(fetching, chunksOf(answers, routes), found.graced);
    } finally {
      gathered?.read?.end();
      watch.end(served, stretches);
    }
    const { waitMs, reply, read } = gathered;
    const errors = this.#reportClosed(call, guessed, routes);
    const hasOpened = [...routes.values()].some((route) => 'source' in route);
    if (wanted.length === 0 && names.length > 0 && !hasOpened) await timed.idle(waitMs);
    const isOwn = needsOwnWatermark(call, request);
    // Java discards a reply that lacks one of the partitions that it asked for.
    const partitions = request.partitions.map((asked): Answered<FetchedPartition> => {
      const { topic, index, offset } = asked;
      // The listener has made the served partition, which only lacks the client's name for its topic.
      const one = Object.assign(served.get(asked) ?? { error: errors.get(topic), records: undefined }, {
        topic,
        index,
      });
      return isOwn && !one.records?.length && one.error !== KAFKA_ERRORS.topicForbidden
        ? { ...one, highWatermark: offset }
        : one;
    });
    const told = reply?.endpoints ?? read?.endpoints;
    const endpoints = told && (await advertise(told, call));
    return writeFetchReply({ throttleMs: reply?.throttleMs, error: reply?.error, endpoints }, partitions, version);
  }

  /**
   * Returns the routes as they are now. If the catalog is down, those that need it are left out, and their partitions
   * are paused. A topic that has ever held a record is no view, so a known reader needs no catalog for its route. Nor
   * does an ordinary view during `catalog.grace`.
   */
  async #confirm(
    fetching: Fetching,
    awake: readonly PartitionToServe[],
    guessed: Routes,
    answers: readonly FetchedPartition[],
  ): Promise<Confirmed> {
    const { call, filled, confirmed } = fetching;
    const { policies, grace, settings } = this.#options;
    const names = awake.map(({ asked }) => asked.topic);
    // A reader without the right gets its error, also for a partition that is paused.
    for (const [name, route] of guessed) if (isForbidden(route)) names.push(name);
    const routes = this.#route(call, names);
    const { is } = call.reader();
    const isSure = (name: string, proofs: ReadonlySet<string>): boolean => {
      const route = routes.get(name)!;
      return (is === 'group' || is === 'named') && 'source' in route && route.source === name && proofs.has(name);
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
    for (const [name, route] of routes) {
      const reader = 'reader' in route ? route.reader : undefined;
      // An error such as a change of leader proves nothing, so earlier replies count too.
      if (isSure(name, filled) || (reader?.is === 'view' && graced?.filterOf(reader.view) !== undefined)) continue;
      routes.delete(name);
      this.#warnings.problem(call, reader, route.topic ?? name, problem);
    }
    for (const one of awake) {
      if (routes.has(one.asked.topic)) continue;
      fetching.watch.explain(one.asked, problemWait(one.sent.index, Number(one.sent.offset), problem));
      this.#serving.pause(fetching, one);
    }
    return { routes, graced };
  }

  #route(call: FetchCall, names: readonly string[], confirmed?: KafkaTopics): Routes {
    const { policies, settings } = this.#options;
    const topics = confirmed ?? policies.lastKafkaTopics(settings.stream);
    return new Map([...new Set(names)].map((name) => [name, routeOf(name, call, topics, settings)]));
  }

  /** Returns the errors of the topics that are forbidden, or weren't asked for and still can't be. Most get none. */
  #reportClosed(call: FetchCall, guessed: Routes, routes: Routes): Map<string, number | undefined> {
    const errors = new Map<string, number | undefined>();
    for (const [name, route] of routes) {
      if ('source' in route || ('source' in guessed.get(name)! && !isForbidden(route))) continue;
      this.#warnings.closed(call, route);
      errors.set(name, ERRORS[route.reason]);
    }
    return errors;
  }

  #connectionOf({ gone }: FetchCall): Connection {
    let connection = this.#connections.get(gone);
    connection ??= {
      turns: new PartitionTurns(),
      stretches: new RejectedStretches(),
      sizes: new FetchSizes(),
      filled: new Set(),
    };
    this.#connections.set(gone, connection);
    return connection;
  }
}

/** PERF: here and below, spreads and `flatMap` would take several percent of a small Fetch. */
function routed(partitions: readonly PartitionToServe[], routes: Routes): Wanted[] {
  const wanted: Wanted[] = [];
  for (const { key, asked, sent } of partitions) {
    const route = routes.get(asked.topic)!;
    if (!('source' in route)) continue;
    const { index, leaderEpoch, offset, lastFetchedEpoch, logStart, bytesMax, tags = [] } = sent;
    const view = route.reader.is === 'view' ? route.reader.view : undefined;
    const topic = route.source;
    wanted.push({
      key,
      asked,
      sent: { topic, index, leaderEpoch, offset, lastFetchedEpoch, logStart, bytesMax, tags },
      view,
    });
  }
  return wanted;
}

/**
 * An answer counts only if it is from the topic that the confirmed route names, and under the right that this route needs.
 * A new base can have the old one's name, and a view can be created again as a private or an ordinary one.
 */
function chunksOf(answers: readonly Answer[], routes: Routes): Chunk[] {
  const chunks: Chunk[] = [];
  for (const { key, asked, sent, view, fetched, leaderEpoch, kept } of answers) {
    const route = routes.get(asked.topic);
    if (route === undefined || !('source' in route) || route.source !== sent.topic) continue;
    const confirmed = route.reader.is === 'view' ? route.reader.view : undefined;
    if (confirmed?.private !== view?.private) continue;
    const isOwnBase = confirmed !== undefined && confirmed.base_id === view?.base_id;
    if (leaderEpoch === undefined || isOwnBase) chunks.push({ key, asked, sent, route, fetched, leaderEpoch, kept });
  }
  return chunks;
}
