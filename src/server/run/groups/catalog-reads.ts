/**
 * Wraps the catalog calls that a scan makes (docs/contract/catalog.md §3). Each call has a timeout, is counted, and
 * turns any unexpected error into `catalog_unavailable`.
 *
 * The catalog is the database of groups and saved filters. Its position is a counter that every change advances. A
 * "confirmation" reads only that position, to check that cached answers are still valid; any other call is a "lookup".
 * Confirmations are counted separately, because they are the cost of using the policy cache.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Catalog } from '../../catalog/catalog.js';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { CATALOG_ANSWER_MS_MAX, CATALOG_CONFIRM_MS_MAX } from '../../../core/limits/read-limits.js';
import type { Metrics } from '../../metrics/metrics.js';

export interface CatalogReadsOptions {
  readonly catalog: Catalog;
  readonly metrics: Pick<Metrics, 'recordCatalogRead'>;
  /** Called with any exception from the catalog other than a `Refusal`. */
  onFault(fault: unknown): void;
  /** The timeouts of a confirmation and a lookup, in ms. The defaults are in `core/limits/read-limits.ts`. */
  readonly confirmMsMax?: number;
  readonly answerMsMax?: number;
}

/** Seconds after which a catalog that did not answer is worth asking again. */
const RETRY_AFTER_S = 1;

/**
 * The most confirmations that run at once. Each holds a connection to PostgreSQL for two round trips, so this leaves
 * one of the seven connections for lookups.
 */
const CONFIRMATIONS_MAX = 3;

/** How long a new confirmation waits for a running one to end. A catalog that answers sooner gets one at a time. */
const CONFIRMATION_GAP_MS = 10;

export class CatalogReads {
  private readonly options: CatalogReadsOptions;
  /** The confirmation that was asked for, and hasn't begun yet. */
  private next: Promise<number | null> | undefined;
  private readonly running = new Set<Promise<unknown>>();

  constructor(options: CatalogReadsOptions) {
    this.options = options;
  }

  /**
   * Returns the catalog's current position, or null if the catalog doesn't answer in time. Only a few confirmations run
   * at once, and all callers that arrive meanwhile share the next one, so confirmations can't crowd out other reads. A
   * caller never joins a running confirmation, whose result could predate a change that the caller knows of.
   */
  confirm(): Promise<number | null> {
    return (this.next ??= this.confirmInTurn());
  }

  /** Runs a lookup. Any refusal is made to point at `field`. */
  async lookUp<T>(field: string, question: (catalog: Catalog) => Promise<T>): Promise<T> {
    const { catalog, answerMsMax = CATALOG_ANSWER_MS_MAX } = this.options;
    try {
      return await this.ask('lookup', answerMsMax, () => question(catalog));
    } catch (thrown) {
      if (thrown instanceof Refusal) throw new Refusal({ ...thrown.problem, field });
      throw thrown;
    }
  }

  /**
   * Throws if the catalog lost the change at `position` in a restore or failover. Call this before a group is read
   * unfiltered, because that change, or one before it, may have given the group its filter.
   */
  async checkKept(position: number, group: string): Promise<void> {
    const field = '/min_catalog_position';
    if (position === 0 || !(await this.lookUp(field, (catalog) => catalog.hasLost(position)))) return;
    refuse(
      'catalog_unavailable',
      `The catalog lost the change at position ${position} in a restore or failover, and the group ${group} has no ` +
        'filter now. Configure its filter again. To read it unfiltered, restart the client or leave out ' +
        '`min_catalog_position`.',
      { field, limit: position, retry_after_s: RETRY_AFTER_S },
    );
  }

  private async confirmInTurn(): Promise<number | null> {
    const { running } = this;
    if (running.size > 0) await Promise.race([...running, delay(CONFIRMATION_GAP_MS)]);
    if (running.size === CONFIRMATIONS_MAX) await Promise.race(running);
    await new Promise((resolve) => setImmediate(resolve));
    this.next = undefined;
    const { catalog, confirmMsMax = CATALOG_CONFIRM_MS_MAX } = this.options;
    const position = this.ask('confirmation', confirmMsMax, () => catalog.position())
      .catch(() => null)
      .finally(() => running.delete(position));
    running.add(position);
    return position;
  }

  /** Throws nothing but refusals. */
  private async ask<T>(kind: 'confirmation' | 'lookup', msMax: number, question: () => Promise<T>): Promise<T> {
    const { metrics, onFault } = this.options;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(unavailable(`The catalog did not answer within ${msMax} ms. Try again.`)), msMax);
    });
    try {
      const answer = await Promise.race([question(), late]);
      metrics.recordCatalogRead(kind, 'ok');
      return answer;
    } catch (thrown) {
      const isRefused = thrown instanceof Refusal;
      const isAnswer = isRefused && thrown.code !== 'catalog_unavailable';
      metrics.recordCatalogRead(kind, isAnswer ? 'refused' : 'failed');
      if (isRefused) throw thrown;
      onFault(thrown);
      throw unavailable('The catalog could not be read. Try again; if it keeps failing, see the service log.');
    } finally {
      clearTimeout(timer);
    }
  }
}

function unavailable(detail: string): Refusal {
  return new Refusal({ code: 'catalog_unavailable', detail, retry_after_s: RETRY_AFTER_S });
}

/** Refuses if the catalog's position is unknown or below `least`. */
export function checkPosition(position: number | null, least: number): void {
  if (position !== null && position >= least) return;
  refuse(
    'catalog_unavailable',
    `The catalog has not confirmed reaching \`min_catalog_position\` ${least}. Try again shortly.`,
    {
      field: '/min_catalog_position',
      limit: least,
      ...(position === null ? {} : { given: position }),
      retry_after_s: RETRY_AFTER_S,
    },
  );
}
