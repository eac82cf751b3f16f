/**
 * Runs batches of random concurrent operations on a catalog, and compares it with the model after each batch.
 *
 * The positions in the outcomes reveal the order within a batch: at each position one operation made the change, and
 * the others saw its result.
 */
import { expect } from 'vitest';
import type { Catalog, Operation, OperationOutcome, StreamTopics } from '../../../src/server/catalog/catalog.js';
import type { CatalogLimits } from '../../../src/server/catalog/settings.js';
import type { StoredView } from '../../../src/server/catalog/views/view.js';
import { viewKey } from '../../../src/core/view-key.js';
import { type ErrorCode, problemOf, Refusal } from '../../../src/core/error-codes.js';
import { CatalogModel, filterObject, groupObject, type ModelOutcome, revisionObject } from './catalog-model.js';
import { randomAcknowledgment, randomFinding, randomLocated, randomMutation } from '../random/random-mutations.js';
import type { Seeded } from '../random/seeded.js';

/** Small enough that random work meets every one of them. */
export const TIGHT_LIMITS: CatalogLimits = {
  definitions: 7,
  tombstones: 3,
  revisions_per_filter: 4,
  group_identities: 4,
  revision_bytes: 2200,
};

const CALLERS = ['ann', 'bob', 'eve'];

export class CatalogTrial {
  readonly #random: Seeded;
  readonly #catalog: Catalog;
  readonly #model: CatalogModel;
  readonly #first = new Map<Operation, OperationOutcome>();
  readonly #generations = new Map<string, number>();
  readonly #policies = new WeakMap<StoredView, object>();
  #topics: StreamTopics | undefined;
  #operations = 0;
  /** How often each kind of outcome was seen, for tests that want to know that the work was of use. */
  readonly seen = new Map<string, number>();

  constructor(random: Seeded, catalog: Catalog, limits: CatalogLimits = TIGHT_LIMITS) {
    this.#random = random;
    this.#catalog = catalog;
    this.#model = new CatalogModel(limits);
  }

  /**
   * Several mutations at once, among them a retry of an old one, then acknowledgments and a look at all groups and
   * views.
   */
  async batch(size: number): Promise<void> {
    const operations = Array.from({ length: size }, () => this.#operation());
    // A client that retries too early: the same operation twice at once.
    const asked = this.#random.chance(0.2) ? [...operations, operations[0]!] : operations;
    const outcomes = await Promise.all(asked.map((operation) => this.#apply(operation)));
    if (asked.length > size) expect(outcomes.pop()).toEqual(outcomes[0]);
    this.#compare(operations.map((operation, index) => ({ operation, outcome: outcomes[index]! })));
    for (const [index, operation] of operations.entries()) this.#first.set(operation, outcomes[index]!);
    await this.#retryOne();
    await this.#acknowledge();
    await this.#adopt();
    await this.#lookAtGroups();
    const views = [...this.#model.views.keys()].toSorted().map((name) => this.#model.viewObject(name));
    expect(timeless(await this.#catalog.views('s'))).toEqual(views);
    await this.#followTopics();
  }

  /** A snapshot that follows the changes equals a whole one, and a view that keeps its object has kept its policy. */
  async #followTopics(): Promise<void> {
    this.#topics = await this.#catalog.kafkaTopics('s', this.#topics);
    expect(this.#topics).toEqual(await this.#catalog.kafkaTopics('s'));
    for (const view of this.#topics.views) {
      const policy = await this.#catalog.policy(viewKey('s', view.name), '').catch(problemOf);
      const now = { ...policy, catalog_position: 0 };
      expect(now).toEqual(this.#policies.get(view) ?? now);
      this.#policies.set(view, now);
    }
  }

  /** Compares everything that can be read. */
  async compareAll(): Promise<void> {
    const model = this.#model;
    expect(await this.#catalog.position()).toBe(model.position);
    for (const [operation, outcome] of this.#first) {
      expect(await this.#catalog.outcome(operation.operation_id, operation.caller)).toEqual(outcome);
    }
    const listed = await this.#catalog.listFilters({ page_size: 200 });
    const dropped = await this.#catalog.listFilters({ page_size: 200, state: 'dropped' });
    const newestFirst = [...model.filters.values()].toSorted((a, b) => b.id - a.id);
    const isDropped = ({ state }: { readonly state: string }): boolean => state === 'dropped';
    expect(listed.map(timeless)).toEqual(newestFirst.filter((one) => !isDropped(one)).map(filterObject));
    expect(dropped.map(timeless)).toEqual(newestFirst.filter(isDropped).map(filterObject));
    for (const filter of newestFirst) {
      const revisions = await this.#catalog.listRevisions(filter.id, { page_size: 200 });
      const expected = filter.revisions.map((_, index) => revisionObject(filter, index + 1));
      expect(revisions.map(timeless)).toEqual(expected.toReversed());
    }
  }

  #operation(): Operation {
    this.#operations += 1;
    return {
      operation_id: String(2n ** 127n + BigInt(this.#operations)),
      caller: this.#random.pick(CALLERS),
      mutation: randomMutation(this.#random, this.#model),
      located: randomLocated(this.#random),
    };
  }

  #apply(operation: Operation): Promise<OperationOutcome> {
    return this.#catalog.apply(operation, () => undefined);
  }

  async #retryOne(): Promise<void> {
    const operation = this.#random.pick([...this.#first.keys()].slice(-200));
    expect(await this.#apply(operation)).toEqual(this.#first.get(operation));
  }

  /** Orders what was asked at once by the positions, and runs the model in that order. */
  #compare(batch: readonly { readonly operation: Operation; readonly outcome: OperationOutcome }[]): void {
    const positions = [...new Set(batch.map(({ outcome }) => outcome.catalog_position))].toSorted((a, b) => a - b);
    for (const position of positions) {
      const here = batch.filter(({ outcome }) => outcome.catalog_position === position);
      const maker = position === this.#model.position ? undefined : here.find((one) => this.#isMaker(one));
      if (position !== this.#model.position) {
        expect(maker, `a change that leads from ${this.#model.position} to ${JSON.stringify(here)}`).toBeDefined();
        this.#model.apply(maker!.operation);
      }
      for (const one of here) {
        this.#count(one);
        if (one === maker) continue;
        expect(comparable(one.outcome), JSON.stringify(one.operation)).toEqual(
          snapshot(this.#model.apply(one.operation)),
        );
        expect(this.#model.position).toBe(position);
      }
    }
  }

  /** Whether an operation, applied to the model as it is, changes it and has the outcome that it had. */
  #isMaker({ operation, outcome }: { readonly operation: Operation; readonly outcome: OperationOutcome }): boolean {
    if (outcome.status === 'rejected') return false;
    const trial = this.#model.copy();
    const expected = snapshot(trial.apply(operation));
    return trial.position === outcome.catalog_position && isEqual(comparable(outcome), expected);
  }

  #count({ operation, outcome }: { readonly operation: Operation; readonly outcome: OperationOutcome }): void {
    const { kind } = operation.mutation;
    const what = outcome.status === 'applied' ? kind : `${kind} ${outcome.problem.code}`;
    this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
  }

  async #acknowledge(): Promise<void> {
    for (let left = this.#random.below(4); left > 0; left--) {
      const acknowledgment = randomAcknowledgment(this.#random, this.#model);
      const stored = await codeOr(async () => {
        const { offset } = await this.#catalog.acknowledge(acknowledgment, () => undefined);
        return offset;
      });
      expect(stored, JSON.stringify(acknowledgment)).toBe(this.#model.acknowledge(acknowledgment));
      const what = typeof stored === 'number' ? 'acknowledge' : `acknowledge ${stored}`;
      this.seen.set(what, (this.seen.get(what) ?? 0) + 1);
    }
  }

  async #adopt(): Promise<void> {
    const finding = randomFinding(this.#random, this.#model);
    await this.#catalog.adoptIdentity(finding);
    this.#model.adoptIdentity(finding);
  }

  async #lookAtGroups(): Promise<void> {
    for (const group of this.#model.groups.values()) {
      const { key, identity, binding, policy_generation } = group;
      expect(timeless(await this.#catalog.group(key))).toEqual(groupObject(group));
      expect(await this.#catalog.offsets(key)).toEqual(
        new Map([...group.offsets].map(([at, { offset }]) => [at, offset])),
      );
      for (const [partition, stored] of group.offsets) {
        expect(await this.#catalog.offset(key, partition)).toEqual(stored);
      }
      const policy = await codeOr(() => this.#catalog.policy(key, identity.source_generation));
      const filter = binding && this.#model.filters.get(binding.filter_id)!;
      const about = { identity, policy_generation, catalog_position: this.#model.position };
      if (binding === undefined)
        expect(policy).toEqual(key.group === '' ? 'not_found' : { ...about, mode: 'unfiltered' });
      else if (!filter!.revisions[binding.revision - 1]!.enabled) expect(policy).toBe('revision_disabled');
      else {
        const saved = revisionObject(filter!, binding.revision);
        const revision = key.group === '' ? { ...saved, beside: { validate: 'candidates', ...saved.beside } } : saved;
        expect(timeless(policy)).toEqual({ ...about, mode: 'filtered', revision });
      }
      const name = JSON.stringify([key, identity]);
      expect(policy_generation).toBeGreaterThanOrEqual(this.#generations.get(name) ?? 1);
      this.#generations.set(name, policy_generation);
    }
  }
}

/** What `call` resolves with, or the code of its refusal; a catalog that does not answer is still thrown. */
async function codeOr<T>(call: () => Promise<T>): Promise<T | ErrorCode> {
  try {
    return await call();
  } catch (thrown) {
    if (thrown instanceof Refusal && thrown.code !== 'catalog_unavailable') return thrown.code;
    throw thrown;
  }
}

/** What of an outcome the model knows too. */
function comparable(outcome: OperationOutcome): unknown {
  if (outcome.status === 'applied') return { status: 'applied', result: timeless(outcome.result) };
  const { code, limit, given } = outcome.problem;
  return { status: 'rejected', code, ...(code === 'capacity_exhausted' ? { limit, given } : {}) };
}

/** A copy, because the model goes on. */
function snapshot(outcome: ModelOutcome): unknown {
  return structuredClone(outcome);
}

/** Without the times, at any depth. */
function timeless(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value, (key, member: unknown) => (key.endsWith('_at_micros') ? undefined : member)));
}

function isEqual(a: unknown, b: unknown): boolean {
  try {
    expect(a).toEqual(b);
    return true;
  } catch {
    return false;
  }
}
