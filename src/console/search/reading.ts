/**
 * One search, which can be stopped and continued, and what it has counted so far. It needs no DOM.
 *
 * Invariants:
 * - The phase becomes `ended` only after a response's final summary frame, never because a connection closed.
 * - Every match is delivered once. Resuming from a continuation token repeats what came after the last progress frame,
 *   but each partition's offsets come in order, so its last offset identifies the repeats.
 * - Nothing is delivered before the first continuation token, which comes almost at once. Without a token, a search can
 *   only restart, and the topic may have grown by then.
 */
import type {
  Search,
  SearchOptions,
  SearchProblem,
  SearchProgress,
  SearchRecord,
  SearchSummary,
  Winnow,
} from '../../client/client.js';
import { errorOf } from '../parts/use-load.js';

/** `paused`: the requested number of matches was found. `spent`: the search has read {@link AUTO_READ_MAX} and waits. */
export type Phase = 'new' | 'reading' | 'ended' | 'paused' | 'spent' | 'stopped' | 'cut off' | 'failed';

export interface SearchObserver {
  onRecord?(record: SearchRecord): void;
  onChange(): void;
  onProgress?(progress: SearchProgress): void;
  /** Awaited before each follow-up request. */
  beforeNextRequest?(): Promise<unknown>;
}

/**
 * How much a search reads before the user must press "Continue", so that an abandoned one doesn't read a whole cluster.
 * It limits work and not time, so a slow machine needs no more clicks. A fast one reads it in one request.
 */
export const AUTO_READ_MAX: Readonly<Work> = { examined: 20_000_000, examined_bytes: 10_000_000_000 };

type Work = Pick<SearchProgress['totals'], 'examined' | 'examined_bytes'>;

const DEADLINE_MS = 30_000;

/** All tabs share the browser's six connections to the service, so a live search ends its request this often. */
const LIVE_DEADLINE_MS = 5000;

/** How many problems are kept with their offsets. With a wrong codec, every record is a problem. */
const PROBLEMS_KEPT_MAX = 100;

const PHASES: Readonly<Record<SearchSummary['stop'], Phase>> = {
  end_of_range: 'ended',
  limit: 'paused',
  budget: 'spent',
  deadline: 'spent',
  cancelled: 'cut off',
  error: 'failed',
};

/** A topic or partition of a search. `topic` is set only if several are searched. With neither, the whole search. */
interface SearchPart {
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
}

export type SearchTrouble = SearchPart & { readonly detail: string };

export function partKey({ topic = '', partition }: SearchPart): string {
  return `${partition ?? ''}:${topic}`;
}

export class SearchReader {
  phase: Phase = 'new';
  /** Why it was cut off or has failed. */
  error: Error | undefined;
  /** True if the whole range was read, and nothing in it was deleted first. */
  isComplete = false;
  /** The partitions in which an open transaction hides newer records. */
  heldBack: readonly number[] = [];
  /** The partitions whose times are out of order, and that may have more records of the time range. */
  unsure: readonly number[] = [];
  matches = 0;
  /** The value of `matches` at the last progress frame, which is consistent with that frame's figures. */
  reported = 0;
  examined = 0;
  unvalidated = 0;
  broken = 0;
  deleted = 0;
  tornBytes = 0;
  leftOut: Readonly<Record<string, number>> = {};
  /** The topics with a broken record, in a search of several. */
  readonly brokenTopics: Set<string> = new Set();
  /** The first few problems: malformed records and ranges of deleted offsets. */
  readonly places: SearchProblem[] = [];
  /** By `partKey`, why a topic or a partition can't be read, or what hinders the whole search, such as its registry. */
  readonly troubles = new Map<string, SearchTrouble>();
  partitions: Search['partitions'] = [];
  progress: SearchProgress | undefined;
  /** By `partKey`, the last offset delivered. Preset it to skip records that another search delivers. */
  readonly lastOffsets = new Map<string, number>();
  /** The default for partitions that aren't in `lastOffsets`. */
  lastOfOthers: number | undefined;
  readonly options: SearchOptions;
  readonly #winnow: Pick<Winnow, 'search'>;
  readonly #listener: SearchObserver;
  #running: AbortController | undefined;

  constructor(winnow: Pick<Winnow, 'search'>, options: SearchOptions, listener: SearchObserver) {
    this.#winnow = winnow;
    this.options = options;
    this.#listener = listener;
  }

  /**
   * Starts or resumes the search, until it has `limit` more matches or has read {@link AUTO_READ_MAX}. The limit may be
   * `Infinity`. Without a limit it reads to the end. It never throws.
   */
  async read(limit?: number): Promise<void> {
    if (this.#running !== undefined || this.phase === 'ended') return;
    const { signal } = (this.#running = new AbortController());
    [this.phase, this.error] = ['reading', undefined];
    this.#listener.onChange();
    const before = this.progress;
    const gained = (name: keyof Work | 'matched'): number =>
      (this.progress?.totals[name] ?? 0) - (before?.totals[name] ?? 0);
    const needsConfirmation = (): boolean =>
      limit !== undefined &&
      (gained('examined') >= AUTO_READ_MAX.examined || gained('examined_bytes') >= AUTO_READ_MAX.examined_bytes);
    let phase = await this.#reply(limit, signal);
    while (phase === 'spent' && !needsConfirmation()) {
      await this.#listener.beforeNextRequest?.();
      phase = await this.#reply(limit && limit - gained('matched'), signal);
    }
    [this.phase, this.#running] = [phase, undefined];
    this.#listener.onChange();
  }

  stop(): void {
    this.#running?.abort();
  }

  async #reply(limit: number | undefined, signal: AbortSignal): Promise<Phase> {
    const last = this.progress;
    let search: Search | undefined;
    const early: (SearchRecord | SearchProblem)[] = [];
    const take = (found: SearchRecord | SearchProblem): void => {
      if (this.progress === undefined) early.push(found);
      else if (!('timestamp' in found)) this.#note(found);
      else if (this.#advance(found, found.offset) > 0) {
        this.matches += 1;
        this.#listener.onRecord?.(found);
      }
    };
    const onProgress = (progress: SearchProgress): void => {
      if (signal.aborted) return;
      const { totals } = progress;
      this.partitions = search!.partitions;
      this.examined = totals.examined;
      this.unvalidated = totals.unvalidated ?? 0;
      this.tornBytes = totals.torn_bytes ?? 0;
      this.leftOut = totals.left_out;
      this.progress = progress;
      this.heldBack = progress.held_back ?? (progress.topics ?? []).flatMap((one) => one.held_back ?? []);
      for (const found of early.splice(0)) take(found);
      this.reported = this.matches;
      this.#listener.onProgress?.(progress);
      this.#listener.onChange();
    };
    try {
      search = this.#winnow.search({
        ...this.options,
        ...(limit !== undefined && limit < Infinity && { limit }),
        ...(last && { after: last }),
        deadline_ms: this.options.follow === true ? LIVE_DEADLINE_MS : DEADLINE_MS,
        signal,
        onProblem: (problem) => void (signal.aborted || take(problem)),
        onProgress,
      });
      for await (const record of search) {
        if (signal.aborted) break;
        take(record);
      }
    } catch (thrown) {
      // After the summary frame, the client throws for any early stop. Only the stop reason `error` is a failure.
      if (!signal.aborted && (search?.summary?.stop ?? 'error') === 'error') this.error = errorOf(thrown);
    }
    if (signal.aborted) return 'stopped';
    if (search?.summary === undefined) return this.error?.name === 'ConnectionError' ? 'cut off' : 'failed';
    const { stop, is_complete, partitions, topics = [] } = search.summary;
    this.unsure = partitions.filter(({ unread }) => unread !== undefined).map(({ partition }) => partition);
    // A live search may have missed records while a partition was unreadable, so it keeps that error.
    for (const part of [...topics, ...partitions])
      if (part.problem !== undefined) this.#noteTrouble(part, part.problem.detail);
      else if (this.options.follow !== true) this.troubles.delete(partKey(part));
    this.isComplete = is_complete && stop === 'end_of_range';
    if (stop === 'cancelled') this.error = new Error('The service is shutting down.');
    return PHASES[stop];
  }

  #note(problem: SearchProblem): void {
    const { topic, offset, deleted, unread } = problem;
    // The summary frame also lists the partitions with `unread` records.
    if (unread !== undefined) return;
    if (offset === undefined) return this.#noteTrouble(problem, problem.problem!.detail);
    const count = this.#advance(problem, offset, deleted);
    if (deleted === undefined) this.broken += count;
    else this.deleted += count;
    if (deleted === undefined && topic !== undefined) this.brokenTopics.add(topic);
    if (count > 0 && this.places.length < PROBLEMS_KEPT_MAX) this.places.push(problem);
  }

  #noteTrouble({ topic, partition }: SearchPart, detail: string): void {
    this.troubles.set(partKey({ topic, partition }), { topic, partition, detail });
  }

  /** Moves past `count` offsets from `offset` up, and returns how many of them are new. */
  #advance(part: SearchPart, offset: number, count = 1): number {
    const [direction, next] = this.options.order === 'newest' ? [-1, offset] : [1, offset + count - 1];
    const last = this.lastOffsets.get(partKey(part)) ?? this.lastOfOthers;
    const ahead = last === undefined ? count : Math.max(0, Math.min(count, (next - last) * direction));
    if (ahead > 0) this.lastOffsets.set(partKey(part), next);
    return ahead;
  }
}
