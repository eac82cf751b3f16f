/**
 * Caches the ACL warnings of private views, for the metrics. A status request asks the broker each time. A metrics
 * scrape must not, because a broker scans all its ACLs for each DescribeAcls, and logs each request that it denies.
 */
import type { StoredView } from '../../server/catalog/views/view.js';
import type { Clock } from '../../core/clock.js';
import type { ViewAccess } from '../../api/views.js';
import { describeViewAccess, type BaseAclCache } from './acls.js';
import type { TopicAdmin } from './topic-admin.js';

/** How long a result is cached. The reconciler checks the write locks of views' topics at the same interval. */
const TRUSTED_MS = 60_000;

/** This many views are checked at once, so that they share their requests to the broker. */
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

  /** Caches a view's warnings. `access` must include those about its source topic. */
  note(view: StoredView, access: Warned | undefined): void {
    this.#known.set(keyOf(view), { warnings: access?.warnings ?? [], atMs: this.#clock.nowMs() });
  }

  /**
   * Rechecks the views in `all` that are new or expired, and forgets views not in it. Concurrent calls share one run.
   */
  refresh(all: readonly StoredView[]): Promise<void> {
    return (this.#refreshing ??= this.#checkView(all).finally(() => (this.#refreshing = undefined)));
  }

  async #checkView(all: readonly StoredView[]): Promise<void> {
    const privateViews = all.filter((view) => view.private && view.state !== 'deleted');
    const keys = new Set(privateViews.map(keyOf));
    this.#known = new Map([...this.#known].filter(([key]) => keys.has(key)));
    const sinceMs = this.#clock.nowMs() - TRUSTED_MS;
    const due = privateViews.filter((view) => (this.#known.get(keyOf(view))?.atMs ?? -Infinity) <= sinceMs);
    const bases: BaseAclCache = new Map();
    const checkView = async (view: StoredView) =>
      this.note(view, await describeViewAccess(this.#admin, view.name, view.topic, bases));
    for (let at = 0; at < due.length; at += VIEWS_PER_TURN)
      await Promise.all(due.slice(at, at + VIEWS_PER_TURN).map(checkView));
  }
}

function keyOf({ name, topic }: StoredView): string {
  return `${name} ${topic}`;
}
