/**
 * Remembers what the ACLs of private views were last found to allow, for the metrics. A status asks the broker each
 * time. A scrape mustn't, because a broker goes through all its ACLs for each question, and logs each that it denies.
 */
import type { StoredView } from '../../server/catalog/views/view.js';
import type { Clock } from '../../core/clock.js';
import type { ViewAccess } from '../../api/views.js';
import { accessOf, type AskedBases } from './acls.js';
import type { TopicAdmin } from './topic-admin.js';

/** As long as a lock that is gone can stay unnoticed. */
const TRUSTED_MS = 60_000;

/** The views of one turn share their questions, as those of a page of the list do. */
const VIEWS_PER_TURN = 200;

type Warned = Pick<ViewAccess, 'warnings'>;

export class KnownAccess {
  readonly #admin: TopicAdmin;
  readonly #clock: Clock;
  #known = new Map<string, Warned & { readonly atMs: number }>();
  #refreshing: Promise<void> | undefined;

  constructor(admin: TopicAdmin, clock: Clock) {
    this.#admin = admin;
    this.#clock = clock;
  }

  of(view: StoredView): Warned | undefined {
    return view.private && this.#known.get(keyOf(view));
  }

  /** `access` must cover the base too. */
  note(view: StoredView, access: Warned | undefined): void {
    this.#known.set(keyOf(view), { warnings: access?.warnings ?? [], atMs: this.#clock.nowMs() });
  }

  /** Asks about those of `all` views that are new or due, and forgets any others. Callers share a refresh that runs. */
  refresh(all: readonly StoredView[]): Promise<void> {
    return (this.#refreshing ??= this.#ask(all).finally(() => (this.#refreshing = undefined)));
  }

  async #ask(all: readonly StoredView[]): Promise<void> {
    const guarded = all.filter((view) => view.private && view.state !== 'deleted');
    const keys = new Set(guarded.map(keyOf));
    this.#known = new Map([...this.#known].filter(([key]) => keys.has(key)));
    const sinceMs = this.#clock.nowMs() - TRUSTED_MS;
    const due = guarded.filter((view) => (this.#known.get(keyOf(view))?.atMs ?? -Infinity) <= sinceMs);
    const bases: AskedBases = new Map();
    const ask = async (view: StoredView) => this.note(view, await accessOf(this.#admin, view.name, view.topic, bases));
    for (let at = 0; at < due.length; at += VIEWS_PER_TURN)
      await Promise.all(due.slice(at, at + VIEWS_PER_TURN).map(ask));
  }
}

function keyOf({ name, topic }: StoredView): string {
  return `${name} ${topic}`;
}
