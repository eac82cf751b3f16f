/**
 * Keeps serving ordinary views (not private, no hidden fields) for the time `catalog.grace` while the catalog database
 * is unreachable (docs/contract/kafka-progress.md "Without the catalog"). For that, it keeps a copy of their filters,
 * whether the views have readers or not. The copy is "confirmed" by reading the catalog's position, a counter that
 * every change advances.
 *
 * Invariants:
 * - The copy is used only after the catalog has failed to answer, and for at most `catalog.grace` since the last
 *   successful confirmation.
 * - A copy that this process knows to be out of date is never used. Only a change that it hasn't seen can be missed.
 * - The copy has no view that is private or hides fields: there, a missed change would show what must stay hidden.
 * - While the copy is used, no reader waits for the catalog. This class asks it in the background.
 */
import type { Catalog } from '../../catalog/catalog.js';
import type { StoredView } from '../../catalog/views/view.js';
import type { KafkaTopics } from '../../catalog/views/views.js';
import type { Clock } from '../../../core/clock.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { WARNING_REPEAT_MS } from '../../../core/limits/fetch-limits.js';
import { CATALOG_ANSWER_MS_MAX, GRACE_CONFIRM_MS, GRACE_LOOK_MS } from '../../../core/limits/read-limits.js';
import { LoopShare } from '../../../core/loop-share.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import type { Confirmation, KafkaGroup, Policies } from './policies.js';

/** The error during an outage for all readers that the copy doesn't cover. */
export const CATALOG_AWAY: Problem = {
  code: 'catalog_unavailable',
  detail: "The catalog can't be reached, and catalog.grace covers only views that aren't private and hide no fields.",
};

/** Concurrent lookups share round trips. On SQLite, this many block the main thread for a few milliseconds. */
const LOOKUPS_AT_ONCE = 32;

export interface GraceOptions {
  readonly graceMs: number;
  readonly stream: string;
  readonly catalog: Pick<Catalog, 'seenPosition'>;
  readonly policies: Policies;
  readonly clock: Clock;
  readonly log: Record<'info' | 'warn', (fields: object, message: string) => void>;
  /** Called with unexpected exceptions, which mean a bug in Winnow. */
  onFault(fault: unknown): void;
}

/** The views that may be served during an outage, as they were at one position of the catalog. */
export class GraceViews {
  readonly position: number;
  readonly #topics: KafkaTopics;
  readonly #filters: ReadonlyMap<string, KafkaGroup>;

  constructor(position: number, topics: KafkaTopics, filters: ReadonlyMap<string, KafkaGroup>) {
    this.position = position;
    this.#topics = topics;
    this.#filters = filters;
  }

  viewNamed(name: string): StoredView | undefined {
    return this.#filters.has(name) ? this.#topics.viewNamed(name) : undefined;
  }

  /** Returns the view's filter, or undefined if the copy lacks the view or has another version of that name. */
  filterOf({ name, changed_at }: StoredView): KafkaGroup | undefined {
    return this.#topics.viewNamed(name)?.changed_at === changed_at ? this.#filters.get(name) : undefined;
  }
}

/** What the log says in each state of an outage. */
const MESSAGES = {
  serving: "the catalog can't be reached: ordinary views go on with their last filters, and may miss a change or pause",
  outdated: "the catalog can't be reached, and its last change isn't loaded: all views wait",
  over: "the catalog can't be reached, and catalog.grace is over: all views wait, and this replica isn't ready",
} as const;

type Outage = keyof typeof MESSAGES;

export class CatalogGrace {
  readonly #options: GraceOptions;
  #views: GraceViews | undefined;
  /** The start times of the last confirmation that succeeded, and of the last one that failed. */
  #confirmedAtMs: number;
  #failedAtMs = -Infinity;
  #isAway = false;
  #timer: NodeJS.Timeout | undefined;
  #renewal: Promise<void> | undefined;
  #renewedAtMs = -Infinity;
  /** The catalog position of the last attempt to load. A failed load is retried only by the next periodic renewal. */
  #triedPosition = -1;
  /** The last logged state of the current outage, and when the start of an outage was last logged. */
  #logged: Outage | undefined;
  #loggedAtMs = -Infinity;

  constructor(options: GraceOptions) {
    this.#options = options;
    this.#confirmedAtMs = options.clock.nowMs();
  }

  /** True from a failed confirmation until the next successful one. */
  get isAway(): boolean {
    return this.#isAway;
  }

  get isServing(): boolean {
    return this.#outage === 'serving';
  }

  get isOver(): boolean {
    return this.#outage === 'over';
  }

  /** How much longer views can be served without the catalog. While the catalog answers, this is all of `graceMs`. */
  get leftMs(): number {
    if (!this.#isAway) return this.#options.graceMs;
    return this.isServing ? this.#options.graceMs - this.#awayMs : 0;
  }

  /** Describes the outage, if there is one. */
  get trouble(): string | undefined {
    const outage = this.#outage;
    if (outage === undefined) return undefined;
    const effect = {
      serving: `Ordinary views go on with their last filters for ${Math.ceil(this.leftMs / 1000)} s more.`,
      outdated: "Its last change isn't loaded, so all views wait.",
      over: 'That is longer than catalog.grace, so all views wait.',
    }[outage];
    return `The catalog has not answered for ${Math.floor(this.#awayMs / 1000)} s. ${effect}`;
  }

  start(): void {
    this.#timer = setInterval(() => this.#look(), GRACE_LOOK_MS).unref();
    void this.renew();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Returns the copy if it is to be used instead of the catalog, or undefined if the caller must use the catalog. */
  async standIn(confirmed: Confirmation): Promise<GraceViews | undefined> {
    if (!this.isServing) {
      const position = await this.#confirm(confirmed);
      if (position !== null && position > this.#triedPosition) void this.renew();
    }
    return this.isServing ? this.#views : undefined;
  }

  /** Confirms the copy, or loads a new one. Never rejects. */
  renew(): Promise<void> {
    return (this.#renewal ??= this.#load().finally(() => {
      this.#renewal = undefined;
      this.#renewedAtMs = this.#options.clock.nowMs();
    }));
  }

  get #awayMs(): number {
    return this.#options.clock.nowMs() - this.#confirmedAtMs;
  }

  get #isCurrent(): boolean {
    return this.#views !== undefined && this.#views.position >= this.#options.catalog.seenPosition();
  }

  get #outage(): Outage | undefined {
    if (!this.#isAway) return undefined;
    if (this.#awayMs >= this.#options.graceMs) return 'over';
    return this.#isCurrent ? 'serving' : 'outdated';
  }

  #look(): void {
    const isDue = this.#options.clock.nowMs() - this.#renewedAtMs >= GRACE_CONFIRM_MS;
    if (isDue || (!this.#isAway && this.#options.catalog.seenPosition() > this.#triedPosition)) void this.renew();
    this.#logChange();
  }

  /** Replies can arrive out of order, so the confirmation that started last decides whether the catalog is away. */
  async #confirm(ask: Confirmation): Promise<number | null> {
    const askedAtMs = this.#options.clock.nowMs();
    const position = await ask();
    if (position === null) this.#failedAtMs = Math.max(this.#failedAtMs, askedAtMs);
    else this.#confirmedAtMs = Math.max(this.#confirmedAtMs, askedAtMs);
    if (askedAtMs >= Math.max(this.#failedAtMs, this.#confirmedAtMs)) this.#isAway = position === null;
    this.#logChange();
    return position;
  }

  async #load(): Promise<void> {
    const { policies, onFault } = this.#options;
    try {
      const confirmed = policies.confirmation();
      // A catalog that is only slow gets a second try with more time.
      const position = (await this.#confirm(confirmed)) ?? (await this.#confirm(() => policies.position(confirmed)))!;
      this.#triedPosition = position;
      if (position !== this.#views?.position) this.#views = await this.#viewsAt(position);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) onFault(thrown);
      // A permanent error is no outage, so drop the copy. For example, a later release has taken the catalog over.
      else if (thrown.problem.retryable === false) this.#views = undefined;
    }
  }

  /** If the catalog changes meanwhile, the lookups see a higher position, and the copy is out of date at once. */
  async #viewsAt(position: number): Promise<GraceViews | undefined> {
    const { policies, stream, clock } = this.#options;
    const share = new LoopShare(clock);
    const confirmed: Confirmation = async () => position;
    const topics = await policies.kafkaTopics(stream, confirmed);
    const filters = new Map<string, KafkaGroup>();
    const load = async (view: StoredView): Promise<void> => {
      const found =
        policies.getCachedView(view) ?? (await policies.resolveView(view, confirmed).catch(unlessUnavailable));
      if (found !== undefined && !hidesFields(found.entry.definition!.beside)) filters.set(view.name, found);
    };
    const views = topics.views.filter((view) => view.state === 'active' && !view.private);
    for (let at = 0; at < views.length; at += LOOKUPS_AT_ONCE) {
      await share.yieldIfDue();
      if (this.#timer === undefined) return undefined;
      await Promise.all(views.slice(at, at + LOOKUPS_AT_ONCE).map(load));
    }
    return new GraceViews(position, topics, filters);
  }

  /** Logs a change of the outage's state. Outages that last only seconds are logged at most once a minute. */
  #logChange(): void {
    const { clock, log, graceMs } = this.#options;
    const outage = this.#outage;
    if (outage === this.#logged || this.#timer === undefined) return;
    if (this.#logged === undefined) {
      if (clock.nowMs() - this.#loggedAtMs < WARNING_REPEAT_MS && this.#awayMs < CATALOG_ANSWER_MS_MAX) return;
      this.#loggedAtMs = clock.nowMs();
    }
    this.#logged = outage;
    if (outage === undefined) log.info({}, 'the catalog answers again');
    else log.warn({ grace_s: graceMs / 1000, left_s: Math.ceil(this.leftMs / 1000) }, MESSAGES[outage]);
  }
}

/** Rethrows an outage. A view that is refused for another reason, such as being paused, is left out of the copy. */
function unlessUnavailable(thrown: unknown): undefined {
  if (!(thrown instanceof Refusal)) throw thrown;
  if (thrown.code === 'catalog_unavailable' && thrown.problem.retryable !== false) throw thrown;
  return undefined;
}
