/**
 * Reads the windows of a search, in one of two ways. Either takes one slot, like any other scan.
 *
 * - `read` is an ordinary scan of one partition. Only it knows about fetching, retries, new schemas and damage.
 * - `readTogether` runs the search's compiled filter over chunks that were fetched ahead: one large window, or several small
 *   ones. A window that meets anything unusual there comes back unread, and then gets an ordinary scan.
 *
 * Invariant: a scan changes no cursor. Its result can be thrown away.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Bounds } from '../../core/bounds.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { asRefusal, type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { WINDOW_WORK_MAX } from '../../core/limits/expression-limits.js';
import { COUNT_MAX, DEADLINE_MS_MAX, OFFSET_MAX } from '../../core/limits/limits.js';
import { stampOfIdentity } from '../../core/log-identity.js';
import type { LogState } from '../../core/same-log.js';
import { refuseClientGone } from '../../server/run/acquire.js';
import type { WantedChunk } from '../../server/run/chunks-run.js';
import type { Log } from '../../server/run/logs/log.js';
import type { RequestContext, PreparedScan, UnadmittedRequest } from '../../server/run/run-request.js';
import type { Runner } from '../../server/run/runner.js';
import type { FilterProgress, PlainSink, ScanBegin } from '../../server/run/sink.js';
import { nextChunk, type PlannedScan, widened } from '../../server/run/slice-driver.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import { withSchemas } from '../../engine/scan/plan/plan-schemas.js';
import type { ScanQuery, TopicPlace } from '../../engine/scan/plan/query.js';
import type { RowSpec, ScanSpec, SearchSpec } from '../../engine/scan/plan/spec.js';
import type { ExaminedTimes, FilterPolicy } from '../../engine/scan/task.js';
import type { SchemaInput, StartInput } from '../../api/scan-request.js';
import type { WindowChunks } from '../chunks/window-chunks.js';
import { limitOf } from '../cursor/end.js';
import type { WindowRead } from '../cursor/span.js';
import { FILE_RETRIES, RETRY_MS, SLICE_FACTOR } from '../limits.js';
import { changeProblem, isOfPartition, mayPass, whenFree } from '../problems.js';
import { replyOf, type SearchBegin, type SearchQuery } from '../query.js';
import type { SearchedTopic } from '../searched-topic.js';
import type { Window } from './window.js';
import { LateScan, type Scanned, windowReadOf } from './window-read.js';

type Request = Pick<UnadmittedRequest, 'query' | 'fetching' | 'known' | 'wantsWarnings' | 'wantsHints' | 'isCounted'>;

interface Frames {
  begin?: ScanBegin;
  readonly pages: PlainPage[];
  last?: { readonly filters: readonly FilterProgress[]; readonly problem?: Problem };
}

/** What a scan of nothing tells. */
interface Checked {
  readonly begin: Omit<FilterPolicy, 'id'> & Pick<SearchBegin, 'spec'>;
  /** The filter's policy at the start, as JSON. */
  readonly policy: string;
  /** It is bound to the filter and the source. */
  readonly token: string;
  readonly bounds: Bounds | undefined;
}

export class WindowScans {
  readonly #runner: Runner;
  readonly #log: Log;
  readonly #chunks: WindowChunks;
  readonly #query: SearchQuery;
  readonly #asker: RequestContext;
  #checked!: Checked;
  /** By name, for those of several topics that bring their own schemas. */
  readonly #checkedTopics = new Map<string, Checked>();
  /** Set while workers count the matches. */
  #countBy: RowSpec | undefined;
  /** That of the first task with chunks. Later ones name it too, so a worker finds it compiled. */
  #program: Pick<PlannedScan, 'scanKey' | 'spec'> | undefined;

  /** Those of the first window that had any. */
  #hints: ExaminedTimes['hints'];

  constructor(runner: Runner, log: Log, chunks: WindowChunks, query: SearchQuery, asker: RequestContext) {
    [this.#runner, this.#log, this.#chunks, this.#query, this.#asker] = [runner, log, chunks, query, asker];
    if (query.limit === undefined) this.#countBy = query.countBy?.rows;
  }

  /** Scans nothing, so that a bad filter is refused before any partition is blamed. An `earlier` token has to fit. */
  async check(earlier: string | undefined, signal: AbortSignal): Promise<Checked> {
    const { log, topics } = this.#query;
    const source = topics === undefined ? log.source : { ...log.source, topic: '*' };
    const schemas = topics === undefined ? await this.#log.schemasOf?.(source) : undefined;
    this.#checked = await this.#check(source, schemas, earlier === undefined ? 'first' : { continue: earlier }, signal);
    return this.#checked;
  }

  /** Call it for each of several topics, before that is read. */
  async checkTopic({ name, place: { source } }: SearchedTopic, signal: AbortSignal): Promise<void> {
    const schemas = (await this.#log.schemasOf?.(source)) ?? [];
    if (schemas.length > 0) this.#checkedTopics.set(name, await this.#check(source, schemas, 'first', signal));
  }

  /** Where the matches can be. Undefined if the filter doesn't narrow this search. */
  get bounds(): Bounds | undefined {
    return this.#checked.bounds;
  }

  /** What the first records say about the filter. Later records make some of these hints void. */
  hintsAfter(
    { matched, examined }: { matched: number; examined: number },
    isAtEnd: boolean,
  ): NonNullable<ExaminedTimes['hints']> {
    const hasSelected = matched > 0 || this.#query.isInverted === true;
    return (this.#hints ?? [])
      .filter(({ holdsWithMatches }) => holdsWithMatches || !hasSelected)
      .filter(({ mayBeRare, records }) => !mayBeRare || (isAtEnd && records >= examined));
  }

  checkedFor(topic: string): Checked {
    return this.#checkedTopics.get(topic) ?? this.#checked;
  }

  /** Throws a `Refusal` if nothing was read. It waits for a busy service until `busyUntilMs`. */
  async read(window: Window, busyUntilMs: number, signal: AbortSignal): Promise<WindowRead> {
    for (let retries = 0; ;) {
      const startedAtMs = PROCESS_CLOCK.nowMs();
      const counts = this.#countBy !== undefined;
      try {
        return await whenFree(busyUntilMs, signal, () => this.#read(window, signal));
      } catch (thrown) {
        if (counts && thrown instanceof Refusal && !isOfPartition(thrown.problem) && !signal.aborted) {
          // The registry may be down, and only the rows may need it. That must not hold back the matches.
          this.#countBy = undefined;
          continue;
        }
        if (retries === FILE_RETRIES || !(thrown instanceof Refusal)) throw thrown;
        const isLate = thrown instanceof LateScan;
        if (isLate && this.#log.wasThrottledSince?.(startedAtMs) === true) continue;
        // A late scan gets one more try, because the process may have been stopped meanwhile, as by Ctrl-Z.
        const mayRetry = isLate ? retries === 0 : mayPass(thrown.problem);
        if (!mayRetry) throw thrown;
        retries += 1;
        if (thrown.code === 'unavailable') await pause(RETRY_MS, undefined, { signal });
      }
    }
  }

  /** Reads windows whose chunks were fetched ahead. One that isn't in the result has to be read by itself. */
  async readTogether(windows: readonly Window[], signal: AbortSignal): Promise<Map<Window, WindowRead>> {
    const fetched = await Promise.all(windows.map((window) => this.#wantedChunkOf(window, signal)));
    const ready = windows.filter((_, at) => fetched[at] !== undefined);
    const wanted = fetched.filter((one) => one !== undefined);
    const reads = new Map<Window, WindowRead>();
    if (wanted.length === 0) return reads;

    const fetching = { state: wanted[0]!.log, reading: { next: async () => wanted[0]!.chunk } };
    const request = { query: this.#queryFor(ready[0]!), fetching, wantsHints: this.#query.wantsHints };
    const scan = (prepared: PreparedScan) => {
      const planned = this.#planFor(prepared.planned, ready);
      if (this.#program?.spec.countBy !== planned.spec.countBy) this.#program = undefined;
      this.#program ??= { scanKey: planned.scanKey, spec: planned.spec };
      return this.#runner.scanChunks({ ...prepared, planned: { ...planned, ...this.#program } }, wanted, signal);
    };
    const all = await whenFree(Infinity, signal, () => this.#withPrepared(request, signal, scan)).catch(asRefusal);
    for (const [at, scanned] of all instanceof Refusal ? [] : all.entries()) {
      try {
        if (scanned !== undefined) reads.set(ready[at]!, this.#readOf(ready[at]!, { chunks: NO_FAULTS, ...scanned }));
      } catch (thrown) {
        if (!(thrown instanceof Refusal)) throw thrown;
      }
    }
    return reads;
  }

  async #wantedChunkOf(window: Window, signal: AbortSignal): Promise<WantedChunk | undefined> {
    const { cursor, from } = window;
    const fetched = await this.#chunks.fetchedFor(window, signal);
    if (fetched === undefined || changeAt(window, fetched.state) !== undefined) return undefined;
    return {
      topic: cursor.topic.name,
      partitionId: cursor.partition,
      log: fetched.state,
      chunk: fetched.chunk,
      from,
      search: searchSpecOf(this.#query, window),
      budgets: budgetsOf(window),
    };
  }

  async #check(
    source: TopicPlace['source'],
    schemas: readonly SchemaInput[] | undefined,
    start: StartInput,
    signal: AbortSignal,
  ): Promise<Checked> {
    const place = { source, partition_id: 0, segments: [] };
    const query = withSchemas(this.#queryOf({ place, meantFor: this.#query.log, start, budgets: UNLIMITED }), schemas);
    let spec!: SearchBegin['spec'];
    const frames = await this.#scan({ query, wantsWarnings: true, isCounted: false }, signal, (planned) => {
      spec = { filters: planned.spec.filters, schemas: planned.spec.schemas, registry: planned.spec.registry };
      return { ...planned, spec: { ...planned.spec, boundsOf: narrowedTo(this.#query, this.#log) } };
    });
    const { id: _id, bounds, ...policy } = frames.begin!.filters[0]!;
    const token = frames.last!.filters[0]!.continuation;
    return { begin: { ...policy, spec }, policy: JSON.stringify(policy.policy), token, bounds };
  }

  async #read(window: Window, signal: AbortSignal): Promise<WindowRead> {
    const log_identity = window.cursor.identity ?? null;
    const stamp = stampOfIdentity(log_identity);
    const known = stamp && { offset: stamp.offset, log_identity };
    const fetching = await this.#chunks.logOf(window, signal);
    const request = { query: this.#queryFor(window), fetching, known, wantsHints: this.#query.wantsHints };
    const times: ExaminedTimes[] = [];
    const { pages, last } = await this.#scan(request, signal, async (planned) => {
      const { spec, log, deadlineAtMs } = planned;
      const change = spec.log && changeAt(window, spec.log);
      if (change !== undefined) throw new Refusal(change);
      // The first chunk is fetched here. Otherwise the first slice would do nothing but ask for it.
      const first = { offset: window.from, bytesMax: Infinity };
      return {
        ...this.#planFor(planned, [window]),
        chunk: log && (await nextChunk(log, first, deadlineAtMs - PROCESS_CLOCK.nowMs(), signal)),
        onTimes: (more) => void times.push(more),
      };
    });
    const { filters, problem } = last!;
    return this.#readOf(window, { pages, times, progress: filters[0]!, problem, chunks: fetching });
  }

  /**
   * Adapts a planned scan to a search: it gets the first window's spec and larger slices, and checks the grants of
   * every window's topic.
   */
  #planFor(planned: PlannedScan, windows: readonly Window[]): PlannedScan {
    return {
      ...planned,
      spec: { ...planned.spec, search: searchSpecOf(this.#query, windows[0]!) },
      bounds: widened(planned.bounds, SLICE_FACTOR),
      mayRead: () => planned.mayRead?.() !== false && windows.every(({ cursor }) => cursor.topic.mayRead()),
    };
  }

  #readOf(window: Window, scanned: Scanned): WindowRead {
    const { policy } = this.checkedFor(window.cursor.topic.name);
    if (scanned.pages.some((page) => JSON.stringify(page.policy) !== policy))
      refuse('conflict', "The group's filter changed during the search. Start a new one.");
    this.#hints ??= scanned.times.find(({ hints }) => hints !== undefined)?.hints;
    return windowReadOf(this.#query, window, scanned);
  }

  #queryFor(window: Window): ScanQuery {
    const { cursor, start, to, isOpenEnded, seeksCut } = window;
    const { place, log } = cursor.topic;
    return this.#queryOf({
      place: { ...place, partition_id: cursor.partition },
      start,
      untilUs: seeksCut ? this.#query.untilUs : undefined,
      // Chunks end with the window anyway.
      end: isOpenEnded || log.openChunks !== undefined ? undefined : to,
      reply: replyOf(this.#query),
      countBy: place.view === undefined ? this.#countBy : undefined,
      budgets: budgetsOf(window),
    });
  }

  /** Adds what all scans of the search have in common. */
  #queryOf(own: Omit<ScanQuery, 'filters'>): ScanQuery {
    const { filter, schemas, isInverted } = this.#query;
    // An inverted search delivers what the filter rejects, and a broken record must not pass for that.
    const filters = [{ ...filter, ...(isInverted === true && { validate: 'all' as const }), id: 'search' }];
    return { ...own, filters, schemas, largeRecords: true };
  }

  async #scan(
    request: Request,
    signal: AbortSignal,
    adapt: (planned: PlannedScan) => PlannedScan | Promise<PlannedScan>,
  ): Promise<Frames> {
    const frames: Frames = { pages: [] };
    const sink: PlainSink = {
      begin: (begin) => void (frames.begin = begin),
      page: (page) => void frames.pages.push(page),
      end: (end) => void (frames.last = end),
      error: (failure) => void (frames.last = failure),
    };
    await this.#withPrepared(request, signal, async (prepared) =>
      this.#runner.scan({ ...prepared, planned: await adapt(prepared.planned) }, sink, signal),
    );
    return frames.last === undefined ? refuseClientGone() : frames;
  }

  #withPrepared<T>(wanted: Request, signal: AbortSignal, use: (prepared: PreparedScan) => Promise<T>): Promise<T> {
    const { mayRead, checkOwner } = this.#query;
    const form = { encoding: 'plain', framed: true, wantsWholePages: true } as const;
    const request = { ...wanted, ...form, ...(mayRead && { mayRead }), ...(checkOwner && { checkOwner }) };
    return this.#runner.withPrepared(request, { ...this.#asker, arrivedAtMs: PROCESS_CLOCK.nowMs() }, signal, use);
  }
}

/** For shared tasks. Only a view's chunks have faults, and a view's windows never share a task. */
const NO_FAULTS = { faults: [] };

/** The search itself sees to its memory and its deadline. */
const UNLIMITED = { max_reply_bytes: OFFSET_MAX, deadline_ms: DEADLINE_MS_MAX };

function narrowedTo({ filter, latest, takeKeys, isInverted }: SearchQuery, log: Log): ScanSpec['boundsOf'] {
  // The ranges would show a group's filter to its readers.
  if (filter.group !== undefined) return undefined;
  // A record that can't match still replaces the earlier ones of its key.
  if (latest === true || takeKeys !== undefined) return undefined;
  // Finding an offset would take a pass of its own.
  if (log.lacksIndex === true) return undefined;
  return isInverted === true ? 'rejected' : 'selected';
}

function budgetsOf({ findings, examined, bytes }: Window): NonNullable<ScanQuery['budgets']> {
  const count = Math.min(findings ?? COUNT_MAX, COUNT_MAX);
  const pages = findings === undefined ? 0 : Math.floor(findings / count);
  return { count, pages, max_examined: examined, max_examined_bytes: bytes, ...UNLIMITED };
}

/** A live search gives what arrives, also if its time is from before `since`. */
function searchSpecOf(query: SearchQuery, { cursor, kind, from, examined, bucketUs }: Window): SearchSpec {
  const { isInverted = false, follow, sinceUs, untilUs, takeKeys, key } = query;
  return {
    isInverted,
    workMax: WINDOW_WORK_MAX,
    resumesByOffset: cursor.topic.log.lacksIndex !== true,
    bucketUs,
    sinceUs: follow === true ? undefined : sinceUs,
    untilUs,
    readsOnlyTimes: kind === 'ahead',
    readsOnlyKeys: takeKeys !== undefined,
    onlyKey: key,
    onlyOffsets: cursor.latest?.maskFrom(from, examined),
  };
}

/** Returns a problem if the log no longer reaches an offset that it is known to have had: it was cut or replaced. */
function changeAt({ cursor, kind, from, to, isOpenEnded }: Window, log: LogState): Problem | undefined {
  // A backward search began at the measured end. A scan of files sees them only up to the end of its window.
  const seesTop = kind === 'newest' && cursor.topic.log.openChunks !== undefined;
  const knownEnd = seesTop ? limitOf(cursor.range!.end) : isOpenEnded ? from : to;
  return changeProblem(log, { offset: knownEnd - 1, log_identity: cursor.identity ?? null });
}
