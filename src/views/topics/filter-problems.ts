/**
 * Finds out why this replica can't run a view's filter, before any consumer asks (docs/contract/views.md, "Problems").
 */
import type { Catalog } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import { Refusal } from '../../core/error-codes.js';
import { secretProblem } from '../../core/options/secret-mark.js';
import { viewKey } from '../../core/view-key.js';
import type { ViewProblem } from '../../api/views.js';

export class FilterProblems {
  readonly #catalog: Pick<Catalog, 'policy'>;
  readonly #secret: string;
  /** Cached results. A view stays the same object until it or its policy changes, so most checks skip the catalog. */
  readonly #known = new WeakMap<StoredView, readonly ViewProblem[]>();

  /** `secret` is `views.hash_secret`, which may be empty. */
  constructor(catalog: Pick<Catalog, 'policy'>, secret: string) {
    this.#catalog = catalog;
    this.#secret = secret;
  }

  /** Throws `catalog_unavailable`. */
  async of(view: StoredView): Promise<readonly ViewProblem[]> {
    if (!this.#known.has(view)) this.#known.set(view, await this.#find(view));
    return this.#known.get(view)!;
  }

  async #find({ stream, name, faults_of }: StoredView): Promise<ViewProblem[]> {
    try {
      const policy = await this.#catalog.policy(viewKey(stream, name), '');
      const runs = policy.mode === 'filtered' ? (policy.followed ?? policy.revision) : undefined;
      const detail = runs && secretProblem(runs.options, this.#secret, faults_of ?? name);
      return detail === undefined ? [] : [{ code: 'hash_secret', detail }];
    } catch (thrown) {
      if (!(thrown instanceof Refusal) || thrown.code === 'catalog_unavailable') throw thrown;
      // The status itself shows that a view is deleted, or that its own revision is paused.
      if (faults_of === undefined || thrown.code === 'not_found') return [];
      return [{ code: 'nothing_to_follow', detail: thrown.problem.detail }];
    }
  }
}
