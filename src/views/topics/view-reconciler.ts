/**
 * Compares the views with their topics on the broker, every few seconds and for each status (docs/contract/views.md).
 * It adds partitions to a view's empty placeholder topic when its base (source topic) has gained some, forgets a
 * deleted view whose topic is gone, and reports what it can't fix. Every replica does this; the broker and the catalog
 * let only one of them succeed.
 *
 * Invariants:
 * - A view that couldn't be compared has the problem `unknown`.
 * - A topic counts as gone only if every broker says so.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Catalog } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { Refusal } from '../../core/error-codes.js';
import { LoopShare } from '../../core/loop-share.js';
import type { ViewProblem } from '../../api/views.js';
import type { FilterProblems } from './filter-problems.js';
import type { PrivateProblems } from './private-problems.js';
import { repeat } from './repeat.js';
import { isTopicDeleted, type TopicAdmin, type TopicSize } from './topic-admin.js';
import { lockProblem, mismatchesOf, recordsProblem, type ObservedView } from './view-problems.js';

/** Small beside the 5 minutes that Java's client takes to notice a new partition. */
const ROUND_MS = 3000;

/**
 * How often to check that the topics still refuse writes (are *locked*) and are empty: about once a minute. A lock is
 * seldom removed, records can arrive only after that, and a broker logs each DescribeConfigs that it denies.
 */
const ROUNDS_PER_LOCK_CHECK = 20;

/** Half of the request timeout of Winnow's Kafka client. */
const STATUS_MS_MAX = 15_000;

export interface ReconcilerOptions {
  readonly admin: TopicAdmin;
  readonly privateProblems: PrivateProblems;
  readonly filterProblems: Pick<FilterProblems, 'of'>;
  readonly catalog: Pick<Catalog, 'apply'>;
  /** Must be cheap while the catalog doesn't change. */
  views(): Promise<readonly StoredView[]>;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  /** Gets what only a mistake in Winnow can throw. */
  onFault(fault: unknown): void;
}

export class ViewReconciler {
  /** What the last round found, by the view's name. */
  problems: ReadonlyMap<string, readonly ViewProblem[]> = new Map();
  readonly #options: ReconcilerOptions;
  /** The problems of the last round. The log names each only when it appears. */
  #logged: ReadonlySet<string> = new Set();
  /** The names of the views in which the last round found no lock. */
  #unlocked: ReadonlySet<string> = new Set();
  /** The ids of the placeholder topics in which the last check found records. */
  readonly #written = new Set<string>();
  #rounds = 0;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
  }

  /** Runs until `stopped` aborts. */
  run(stopped: AbortSignal): Promise<void> {
    return repeat(
      stopped,
      () => this.round(),
      () => ROUND_MS,
      this.#options.onFault,
    );
  }

  /** Usually costs one request to the broker, two if some views are private, and none if there are no views. */
  async round(): Promise<void> {
    const views = await this.#options.views();
    const problems = await this.#problemsOf(views, false);
    this.problems = new Map(views.map(({ name }, at) => [name, problems[at]!]));
    const codes = new Map(problems.flat().map(({ code, detail }) => [detail, code]));
    for (const [detail, code] of codes)
      if (!this.#logged.has(detail)) this.#options.warn({ code, detail }, 'a view has a problem');
    this.#logged = new Set(codes.keys());
  }

  /** Checks the views now, for a status. Unlike most background rounds, it also checks for locks and records. */
  problemsOf(views: readonly StoredView[]): Promise<ViewProblem[][]> {
    const late = views.map(() => [unknown("The broker doesn't answer in time.")]);
    return Promise.race([this.#problemsOf(views, true), pause(STATUS_MS_MAX, late, { ref: false })]);
  }

  /** Forgets a deleted view, unless it has changed since it was read. */
  async forget({ stream, name, changed_at }: StoredView): Promise<void> {
    const mutation = { kind: 'delete_view', stream, name, forget: true } as const;
    const operation = { operation_id: String(BigInt(`0x${randomUUID().replaceAll('-', '')}`)), caller: 'winnow' };
    const log = (fields: object, message: string) =>
      this.#options.info({ caller: operation.caller, ...fields }, message);
    await this.#options.catalog.apply({ ...operation, mutation, if_changed_at: [changed_at] }, () => {}, log);
  }

  /** Returns the views whose topics accept writes. Most rounds recheck only those that did last time. */
  async #unlockedAmong(
    all: readonly ObservedView[],
    isForStatus: boolean,
    isDue: boolean,
  ): Promise<ReadonlySet<string>> {
    const { admin } = this.#options;
    const names = all.flatMap(({ view, own }) =>
      view.state !== 'deleted' && own.id === view.topic_id ? view.name : [],
    );
    if (isForStatus) return admin.unlocked(names);
    this.#unlocked = await admin.unlocked(names.filter((name) => isDue || this.#unlocked.has(name)));
    return this.#unlocked;
  }

  async #problemsOf(views: readonly StoredView[], isForStatus: boolean): Promise<ViewProblem[][]> {
    const { admin, privateProblems, filterProblems } = this.#options;
    if (views.length === 0) return [];
    try {
      const topics = await admin.topics(
        views.flatMap(({ name, topic }) => [name, topic]),
        // No id for a deleted view's base: no problem is reported for it, so its absence needn't be confirmed.
        views.flatMap(({ state, topic_id, base_id }) => [topic_id, state === 'deleted' ? undefined : base_id]),
      );
      const all = views.map((view, at) => ({ view, own: topics[2 * at]!, base: topics[2 * at + 1]! }));
      const refusals = await admin.grow(all.flatMap(growthOf));
      for (const { view, own } of all)
        if (view.state === 'deleted' && isTopicDeleted(own, view.topic_id)) await this.forget(view);
      if (!isForStatus) this.#rounds += 1;
      const isDue = isForStatus || this.#rounds % ROUNDS_PER_LOCK_CHECK === 0;
      const owned = all.flatMap(({ view, own }) => (own.id === view.topic_id ? view : []));
      const sought = isDue ? owned.map(({ name }) => name) : [];
      const written = await admin.written(sought);
      for (const { name, topic_id } of owned) {
        if (written.get(name)) this.#written.add(topic_id);
        else if (written.has(name)) this.#written.delete(topic_id);
      }
      const unlocked = await this.#unlockedAmong(all, isForStatus, isDue);
      const privateViews = new Set(views.filter((view) => view.private && view.state !== 'deleted'));
      const ofBases = await privateProblems.of(
        Array.from(privateViews, ({ topic }) => topic),
        !isForStatus,
      );
      const ofFilters: (readonly ViewProblem[])[] = [];
      const share = new LoopShare(PROCESS_CLOCK);
      for (const view of views) {
        await share.yieldIfDue();
        ofFilters.push(await filterProblems.of(view));
      }
      return all.map((one, at) => {
        const { name, topic, state } = one.view;
        const ofBase = privateViews.has(one.view) ? ofBases.get(topic)! : [];
        const problems =
          state === 'deleted' ? [] : [...mismatchesOf(admin, one, refusals.get(name)), ...ofBase, ...ofFilters[at]!];
        if (unlocked.has(name)) problems.push(lockProblem(admin, name));
        const isWritten = one.own.id === one.view.topic_id && this.#written.has(one.view.topic_id);
        const isDoubtful = isWritten || (isForStatus && sought.includes(name) && !written.has(name));
        return isDoubtful ? [...problems, recordsProblem(admin, one.view, isWritten)] : problems;
      });
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return views.map(() => [unknown(thrown.problem.detail)]);
    }
  }
}

function growthOf({ view, own, base }: ObservedView): TopicSize[] {
  const isServed = view.state !== 'deleted' && own.id === view.topic_id && base.id === view.base_id;
  return isServed && own.leaders.length < base.leaders.length
    ? [{ name: view.name, partitions: base.leaders.length }]
    : [];
}

function unknown(reason: string): ViewProblem {
  return { code: 'unknown', detail: `The topics of views can't be checked. ${reason}` };
}
