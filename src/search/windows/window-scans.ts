/**
 * Scans the windows of a search. A window is an offset range of one partition, and a chunk is the data of one fetch.
 * There are two ways, and each occupies one of the service's scan slots, like any other scan.
 *
 * - `read` is an ordinary scan of one partition. Only `read` handles fetching, retries, new schemas and corrupt data.
 * - `readTogether` runs the search's compiled filter over prefetched chunks: one large window, or several small ones.
 *   If anything unusual happens there, the window is left unread, and gets an ordinary scan later.
 *
 * Invariant: a scan changes no cursor (the search's position in a partition), so its result can be thrown away.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Bounds } from '../../core/bounds.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { asRefusal, type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { WINDOW_WORK_MAX } from '../../core/limits/expression-limits.js';
import { COUNT_MAX, DEADLINE_MS_MAX, OFFSET_MAX } from '../../core/limits/limits.js';
import { stampOfIdentity } from '../../core/log-identity.js';
import type { Path } from '../../core/record/path.js';
import type { LogState } from '../../core/same-log.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { refuseClientGone } from '../../server/run/acquire.js';
import type { WantedChunk } from '../../server/run/chunks-run.js';
import type { Log } from '../../server/run/logs/log.js';
import type { RequestContext, ScanCaller } from '../../server/run/run-request.js';
import type { Runner } from '../../server/run/runner.js';
import type { FilterProgress, PlainSink, ScanBegin } from '../../server/run/sink.js';
import { nextChunk, type PreparedScan, widened } from '../../server/run/slice-driver.js';
import type { PlainPage } from '../../engine/scan/pages/plain-page.js';
import { withSchemas } from '../../engine/scan/plan/plan-schemas.js';
import type { ScanQuery, TopicLocation, WantedBudgets } from '../../engine/scan/plan/query.js';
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

interface Frames {
  begin?: ScanBegin;
  readonly pages: PlainPage[];
  last?: { readonly filters: readonly FilterProgress[]; readonly problem?: Problem };
}

/** The result of a dry run, which compiles the filter but reads no records. */
interface Checked {
  readonly begin: Omit<FilterPolicy, 'id'> & Pick<SearchBegin, 'spec'>;
  /** The filter's policy at the start, as JSON. */
  readonly policy: string;
  /** The dry run's continuation token, which is valid only for the same filter and source. */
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
  /** In a search of several topics: the dry runs of the topics that have their own schemas, by topic name. */
  readonly #checkedTopics = new Map<string, Checked>();
  /** How to group the matches into rows, if the workers count them instead of returning them. */
  #countBy: RowSpec | undefined;
  /** The key and spec from the first `readTogether`. Later calls reuse them, so workers needn't compile again. */
  #program: Pick<PreparedScan, 'scanKey' | 'spec'> | undefined;

  /** The hints about the filter from the first window that produced any. */
  #hints: ExaminedTimes['hints'];

  constructor(runner: Runner, log: Log, chunks: WindowChunks, query: SearchQuery, asker: RequestContext) {
    [this.#runner, this.#log, this.#chunks, this.#query, this.#asker] = [runner, log, chunks, query, asker];
    if (query.limit === undefined) this.#countBy = query.countBy?.rows;
  }

  /**
   * Does a dry run, so that a bad filter fails the request instead of showing up as an error of some partition.
   * `earlier` is the token from a continuation. It is refused unless it belongs to the same filter and source.
   */
  async check(earlier: string | undefined, signal: AbortSignal): Promise<Checked> {
    const { log, topics } = this.#query;
    const source = topics === undefined ? log.source : { ...log.source, topic: '*' };
    const schemas = topics === undefined ? await this.#log.schemasOf?.(source) : undefined;
    this.#checked = await this.#check(source, schemas, earlier === undefined ? 'first' : { continue: earlier }, signal);
    return this.#checked;
  }

  /** In a search of several topics, call it before reading each topic. It checks the filter against its schemas. */
  async checkTopic({ name, place: { source } }: SearchedTopic, signal: AbortSignal): Promise<void> {
    const schemas = (await this.#log.schemasOf?.(source)) ?? [];
    if (schemas.length > 0) this.#checkedTopics.set(name, await this.#check(source, schemas, 'first', signal));
  }

  /** The partitions and offsets that the filter doesn't rule out. Undefined if it doesn't narrow this search. */
  get bounds(): Bounds | undefined {
    return this.#checked.bounds;
  }

  /** Returns the hints about the filter that the first records gave, except those that later records have voided. */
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

  /** Throws a `Refusal` if nothing was read. While the service is at capacity, it retries until `busyUntilMs`. */
  async read(window: Window, busyUntilMs: number, signal: AbortSignal): Promise<WindowRead> {
    for (let retries = 0; ;) {
      const startedAtMs = PROCESS_CLOCK.nowMs();
      const counts = this.#countBy !== undefined;
      try {
        return await whenFree(busyUntilMs, signal, () => this.#read(window, signal));
      } catch (thrown) {
        if (counts && thrown instanceof Refusal && !isOfPartition(thrown.problem) && !signal.aborted) {
          // The schema registry may be down, and perhaps only the grouping needs it. Retry without grouping in the
          // workers, so that the matches are still delivered.
          this.#countBy = undefined;
          continue;
        }
        if (retries === FILE_RETRIES || !(thrown instanceof Refusal)) throw thrown;
        const isLate = thrown instanceof LateScan;
        if (isLate && this.#log.wasThrottledSince?.(startedAtMs) === true) continue;
        // A scan that timed out gets one more try, because the process may have been suspended, as by Ctrl-Z.
        const mayRetry = isLate ? retries === 0 : mayPass(thrown.problem);
        if (!mayRetry) throw thrown;
        retries += 1;
        if (thrown.code === 'unavailable') await pause(RETRY_MS, undefined, { signal });
      }
    }
  }

  /** Scans windows whose chunks were prefetched. A window that is missing from the result needs a `read`. */
  async readTogether(windows: readonly Window[], signal: AbortSignal): Promise<Map<Window, WindowRead>> {
    const fetched = await Promise.all(windows.map((window) => this.#wantedChunkOf(window, signal)));
    const ready = windows.filter((_, at) => fetched[at] !== undefined);
    const wanted = fetched.filter((one) => one !== undefined);
    const reads = new Map<Window, WindowRead>();
    if (wanted.length === 0) return reads;

    const fetching = { state: wanted[0]!.log, reading: { next: async () => wanted[0]!.chunk } };
    const query = this.#queryFor(ready[0]!);
    const scan = (prepared: PreparedScan) => {
      const planned = this.#planFor(prepared, ready);
      if (this.#program?.spec.countBy !== planned.spec.countBy) this.#program = undefined;
      this.#program ??= { scanKey: planned.scanKey, spec: planned.spec };
      return this.#runner.scanChunks({ ...planned, ...this.#program }, wanted, signal);
    };
    const all = await whenFree(Infinity, signal, () => this.#withPrepared(query, fetching, signal, scan)).catch(
      asRefusal,
    );
    for (const [at, scanned] of all instanceof Refusal ? [] : all.entries()) {
      const read = scanned && unlessThrown(() => this.#readOf(ready[at]!, { chunks: NO_FAULTS, ...scanned }), Refusal);
      if (read !== undefined) reads.set(ready[at]!, read);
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
    source: TopicLocation['source'],
    schemas: readonly SchemaInput[] | undefined,
    start: StartInput,
    signal: AbortSignal,
  ): Promise<Checked> {
    const place = { source, partition_id: 0, segments: [] };
    const query = withSchemas(this.#queryOf({ place, meantFor: this.#query.log, start, ...UNLIMITED }), schemas);
    let spec!: SearchBegin['spec'];
    const frames = await this.#scan(
      { ...query, wantsWarnings: true, isCounted: false },
      undefined,
      signal,
      (planned) => {
        spec = { filters: planned.spec.filters, schemas: planned.spec.schemas, registry: planned.spec.registry };
        return { ...planned, spec: { ...planned.spec, boundsOf: narrowedTo(this.#query, this.#log) } };
      },
    );
    const { id: _id, bounds, ...policy } = frames.begin!.filters[0]!;
    const token = frames.last!.filters[0]!.continuation;
    return { begin: { ...policy, spec }, policy: JSON.stringify(policy.policy), token, bounds };
  }

  async #read(window: Window, signal: AbortSignal): Promise<WindowRead> {
    const log_identity = window.cursor.identity ?? null;
    const stamp = stampOfIdentity(log_identity);
    const known = stamp && { offset: stamp.offset, log_identity };
    const fetching = await this.#chunks.logOf(window, signal);
    const query = { ...this.#queryFor(window), known };
    const times: ExaminedTimes[] = [];
    const { pages, last } = await this.#scan(query, fetching, signal, async (planned) => {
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
   * Adapts a scan to a search: it gets the first window's spec and larger slices, and checks that the caller may still
   * read every window's topic.
   */
  #planFor(planned: PreparedScan, windows: readonly Window[]): PreparedScan {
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
    const { place, log, timePath } = cursor.topic;
    const { untilUs, wantsHints } = this.#query;
    return this.#queryOf({
      place: { ...place, partition_id: cursor.partition },
      start,
      until: seeksCut && untilUs !== undefined ? { timestamp: untilUs } : undefined,
      // A remote log needs no `end`: its chunk reader already stops at the end of the window.
      end: isOpenEnded || log.openChunks !== undefined ? undefined : to,
      reply: replyOf(this.#query),
      countBy: place.view === undefined && this.#countBy ? withTimePath(this.#countBy, timePath) : undefined,
      lines:
        (place.view ?? timePath) === undefined && replyOf(this.#query) === 'records' ? this.#query.lines : undefined,
      wantsHints,
      ...budgetsOf(window),
    });
  }

  /** Adds what all scans of the search have in common. */
  #queryOf(own: Omit<ScanQuery, 'filters'>): ScanQuery {
    const { filter, schemas, isInverted } = this.#query;
    // An inverted search delivers what the filter rejects. Validate fully, so a broken record isn't taken for that.
    const filters = [{ ...filter, ...(isInverted === true && { validate: 'all' as const }), id: 'search' }];
    return { ...own, filters, schemas, large_records: true, wantsWholePages: true };
  }

  async #scan(
    query: ScanQuery,
    fetching: ScanCaller['fetching'],
    signal: AbortSignal,
    adapt: (planned: PreparedScan) => PreparedScan | Promise<PreparedScan>,
  ): Promise<Frames> {
    const frames: Frames = { pages: [] };
    const sink: PlainSink = {
      begin: (begin) => void (frames.begin = begin),
      page: (page) => void frames.pages.push(page),
      end: (end) => void (frames.last = end),
      error: (failure) => void (frames.last = failure),
    };
    await this.#withPrepared(query, fetching, signal, async (prepared) =>
      this.#runner.scan(await adapt(prepared), sink, signal),
    );
    return frames.last === undefined ? refuseClientGone() : frames;
  }

  #withPrepared<T>(
    query: ScanQuery,
    fetching: ScanCaller['fetching'],
    signal: AbortSignal,
    use: (prepared: PreparedScan) => Promise<T>,
  ): Promise<T> {
    const { mayRead, checkOwner } = this.#query;
    const { shard, callerId, requestId, rights, baseOfView } = this.#asker;
    const arrivedAtMs = PROCESS_CLOCK.nowMs();
    const caller = { shard, callerId, arrivedAtMs, requestId, rights, baseOfView, mayRead, checkOwner, fetching };
    return this.#runner.withPrepared(query, caller, signal, use);
  }
}

/** For `readTogether`. Only the chunks of a view list broken records, and a view always goes through `read`. */
const NO_FAULTS = { faults: [] };

/** Lifts a scan's limits on reply size and time, because the search enforces its own memory limit and deadline. */
const UNLIMITED = { max_reply_bytes: OFFSET_MAX, deadline_ms: DEADLINE_MS_MAX };

function narrowedTo({ filter, latest, takeKeys, isInverted }: SearchQuery, log: Log): ScanSpec['boundsOf'] {
  // The narrowed offset ranges are reported, and would reveal a group's stored filter to the group's readers.
  if (filter.group !== undefined) return undefined;
  // Every key must be read: a record that can't match still supersedes the earlier records with its key.
  if (latest === true || takeKeys !== undefined) return undefined;
  // Without an index, seeking to an offset would take an extra pass over the log.
  if (log.lacksIndex === true) return undefined;
  return isInverted === true ? 'rejected' : 'selected';
}

function budgetsOf({ findings, examined, bytes }: Window): WantedBudgets {
  const count = Math.min(findings ?? COUNT_MAX, COUNT_MAX);
  const pages = findings === undefined ? 0 : Math.floor(findings / count);
  return { count, pages, max_examined: examined, max_examined_bytes: bytes, ...UNLIMITED };
}

/** Returns undefined if the matches must be delivered to be counted, since only that gives a line its `record.time`. */
function withTimePath(rows: RowSpec, timePath: Path | undefined): RowSpec | undefined {
  if (timePath === undefined) return rows;
  const fields = [...rows.fields, ...(rows.each ?? [])];
  if (fields.some(({ root, path }) => root === 'record' && path[0] === 'time')) return undefined;
  return rows.everyMs === undefined ? rows : { ...rows, timePath };
}

/**
 * With `follow`, `since` isn't applied to each record: a new record is delivered even if its timestamp is older. Lines
 * are the exception, because `since` hasn't narrowed their range of offsets.
 */
function searchSpecOf(query: SearchQuery, { cursor, kind, from, examined, bucketUs }: Window): SearchSpec {
  const { isInverted = false, follow, sinceUs, untilUs, takeKeys, key } = query;
  const { timePath } = cursor.topic;
  return {
    isInverted,
    workMax: WINDOW_WORK_MAX,
    resumesByOffset: cursor.topic.log.lacksIndex !== true,
    bucketUs,
    sinceUs: follow === true && timePath === undefined ? undefined : sinceUs,
    untilUs,
    timePath: (sinceUs ?? untilUs ?? bucketUs) === undefined ? undefined : timePath,
    readsOnlyTimes: kind === 'ahead',
    readsOnlyKeys: takeKeys !== undefined,
    onlyKey: key,
    onlyOffsets: cursor.latest?.maskFrom(from, examined),
  };
}

/** Returns a problem if the log no longer reaches an offset that it once had: it was truncated or replaced. */
function changeAt({ cursor, kind, from, to, isOpenEnded }: Window, log: LogState): Problem | undefined {
  // A newest-first search began at the partition's measured end, so a remote log must still reach that end. A scan of
  // files sees them only up to the end of its window.
  const seesTop = kind === 'newest' && cursor.topic.log.openChunks !== undefined;
  const knownEnd = seesTop ? limitOf(cursor.range!.end) : isOpenEnded ? from : to;
  return changeProblem(log, { offset: knownEnd - 1, log_identity: cursor.identity ?? null });
}
