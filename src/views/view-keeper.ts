/**
 * Compares the views with their topics on the broker, every few seconds and for each status (docs/contract/views.md).
 * It grows an empty topic whose base has gained partitions, forgets a deleted view whose topic is gone, and reports
 * what it can't mend. Every replica does this; the broker and the catalog let only one of them succeed.
 *
 * Invariant: a view that couldn't be compared has the problem `unknown`.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Catalog } from '../catalog/catalog.js';
import type { ViewObject } from '../catalog/views/view.js';
import { Refusal } from '../core/error-codes.js';
import { type TopicOutline, topicsNamed } from '../kafka/client/questions.js';
import { KAFKA_ERRORS } from '../kafka/protocol/error-codes.js';
import type { ViewProblem } from '../wire/views.js';
import { declined, growAdvice } from './empty-topic.js';
import type { TopicAdmin } from './topic-admin.js';

/** Records in a new partition wait this long at most. Clients take up to 5 minutes to notice the partition anyway. */
const ROUND_MS = 3000;

export interface KeeperOptions {
  readonly admin: TopicAdmin;
  readonly catalog: Pick<Catalog, 'apply'>;
  /** Must be cheap while the catalog doesn't change. */
  views(): Promise<readonly ViewObject[]>;
  warn(fields: object, message: string): void;
  /** Gets what only a mistake in Winnow can throw. */
  onFault(fault: unknown): void;
}

export class ViewKeeper {
  readonly #options: KeeperOptions;
  /** The problems of the last round. The log names each only when it appears. */
  #logged: ReadonlySet<string> = new Set();

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  /** Runs until `stopped` aborts. */
  async run(stopped: AbortSignal): Promise<void> {
    while (await pause(ROUND_MS, true, { signal: stopped }).catch(() => false)) {
      await this.round().catch((thrown: unknown) => {
        if (!(thrown instanceof Refusal) && !stopped.aborted) this.#options.onFault(thrown);
      });
    }
  }

  /** Costs one question to the broker while all is well, and none if there are no views. */
  async round(): Promise<void> {
    const views = await this.#options.views();
    const problems = await this.#tend(views).catch((thrown: unknown) => [[unknown(thrown)]]);
    const logged = new Set<string>();
    for (const { code, detail } of problems.flat()) {
      if (!this.#logged.has(detail) && !logged.has(detail))
        this.#options.warn({ code, detail }, 'a view has a problem');
      logged.add(detail);
    }
    this.#logged = logged;
  }

  /** Returns the problems of each view as they are now. Unlike a round, it also looks for records. */
  async problemsOf(views: readonly ViewObject[]): Promise<ViewProblem[][]> {
    return this.#tend(views, true).catch((thrown: unknown) => views.map(() => [unknown(thrown)]));
  }

  /** Forgets a deleted view, unless it has changed since it was read. */
  async forget({ stream, name, changed_at }: ViewObject): Promise<void> {
    const operation_id = String(BigInt(`0x${randomUUID().replaceAll('-', '')}`));
    const mutation = { kind: 'delete_view', stream, name, forget: true } as const;
    await this.#options.catalog.apply(
      { operation_id, caller: 'winnow', mutation, if_changed_at: [changed_at] },
      () => {},
    );
  }

  async #tend(views: readonly ViewObject[], seeksRecords = false): Promise<ViewProblem[][]> {
    const { admin } = this.#options;
    if (views.length === 0) return [];
    const topics = await admin.topics(views.flatMap(({ name, topic }) => [name, topic]));
    const found = views.map((view, at) => ({ view, own: topics[2 * at]!, base: topics[2 * at + 1]! }));
    const intact = found.filter(({ view, own }) => own.id === view.topic_id);
    const small = intact
      .filter(
        ({ view, own, base }) =>
          view.state !== 'deleted' && base.id === view.base_id && own.leaders.length < base.leaders.length,
      )
      .map(({ view, base }) => ({ name: view.name, partitions: base.leaders.length }));
    const failures = small.length > 0 ? await admin.grow(small) : undefined;
    const written =
      seeksRecords && intact.length > 0 ? await admin.written(intact.map(({ view }) => view.name)) : undefined;
    for (const { view, own } of found) {
      const isGone = (one: TopicOutline): boolean =>
        one.error === KAFKA_ERRORS.unknownTopic || (!one.error && one.id !== view.topic_id);
      // One broker may be behind, so all must agree.
      if (
        view.state === 'deleted' &&
        isGone(own) &&
        (await admin.spread(topicsNamed([view.name]), ([one]) => isGone(one!)))
      )
        await this.forget(view);
    }
    return found.map(({ view, own, base }) => {
      const { name, topic } = view;
      const problems = view.state === 'deleted' ? [] : mismatchesOf(view, own, base);
      const failure = failures?.get(name);
      if (failure !== undefined) {
        const lost = `The view ${name} delivers only ${own.leaders.length} of the ${base.leaders.length} partitions of ${topic}.`;
        const advice = growAdvice(admin, { name, partitions: base.leaders.length });
        problems.push({ code: 'topic_too_small', detail: `${lost} ${declined('grow', name, failure)} ${advice}` });
      }
      if (written === undefined || own.id !== view.topic_id || written.get(name) === false) return problems;
      if (!written.has(name))
        return [
          ...problems,
          { code: 'unknown', detail: `A leader of the topic ${name} doesn't answer. Check the brokers.` },
        ];
      const what = `Someone has written to the topic ${name}, and no consumer of the view gets those records. Copy them from the broker if you need them. Then delete the topic, which deletes the groups' offsets, and create the view again.`;
      return [
        ...problems,
        { code: 'topic_has_records', detail: `${what} ${admin.advice('topics', name, '--delete')}` },
      ];
    });
  }
}

function mismatchesOf(
  { name, topic, base_id, topic_id }: ViewObject,
  own: TopicOutline,
  base: TopicOutline,
): ViewProblem[] {
  const anew = (flag = ''): string => `Run \`winnow view delete ${name}${flag}\`, and create the view again.`;
  const problems: ViewProblem[] = [];
  const add = (code: ViewProblem['code'], detail: string): void => void problems.push({ code, detail });
  const oldOffsets = `The groups' offsets belong to the old topic, so they must go too. ${anew(' --delete-topic')}`;
  if (base.error === KAFKA_ERRORS.unknownTopic)
    add('base_missing', `The base ${topic} of the view ${name} is gone. Create it again. ${oldOffsets}`);
  else if (base.error) add('unknown', `${declined('describe', topic, { ...base, errorMessage: null })}`);
  else if (base.id !== base_id)
    add(
      'base_replaced',
      `The base ${topic} was deleted and created again, so the view ${name} delivers nothing. ${oldOffsets}`,
    );
  else if (own.id === topic_id && own.leaders.length > base.leaders.length)
    add(
      'topic_too_large',
      `The topic ${name} has more partitions than its base. Give ${topic} ${own.leaders.length} too.`,
    );
  const lostOffsets = `Its groups' offsets went with it. ${anew()}`;
  if (own.error === KAFKA_ERRORS.unknownTopic)
    add('topic_missing', `The empty topic of the view ${name} is gone. ${lostOffsets}`);
  else if (own.error) add('unknown', declined('describe', name, { ...own, errorMessage: null }));
  else if (own.id !== topic_id)
    add('topic_replaced', `The empty topic of the view ${name} was deleted and created again. ${lostOffsets}`);
  return problems;
}

/** Throws what is no refusal. */
function unknown(thrown: unknown): ViewProblem {
  if (!(thrown instanceof Refusal)) throw thrown;
  return { code: 'unknown', detail: `The topics of views can't be checked. ${thrown.problem.detail}` };
}
