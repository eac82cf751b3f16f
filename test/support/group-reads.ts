/**
 * Runs reads by group or revision without threads. Policies come from a fake catalog; the scan uses the engine under
 * test.
 */
import { problemOf, type Problem } from '../../src/core/error-codes.js';
import { Policies, type PoliciesOptions } from '../../src/server/run/groups/policies.js';
import { queryOf } from '../../src/server/http/scan-query.js';
import { checked } from '../../src/api/check.js';
import { type ScanRequest, ScanRequestSchema } from '../../src/api/scan-request.js';
import { FakeCatalog } from './catalog/fake-catalog.js';
import { newRunner, scan, type ScanOptions, type ScanResult } from './scan/scan-harness.js';
import { requestOf, segmentOf } from './scan/scan-requests.js';

/** Payloads of offsets 0…4; `{"n":1}` stands at 1 and 3, offset 2 is no JSON. */
export const SEGMENT = segmentOf(['{"n":0}', '{"n":1}', 'no json', '{"n":1}', '{"n":2}']);

export class GroupReads {
  readonly catalog = new FakeCatalog();
  readonly policies: Policies;
  /** What the clock of the cache says. */
  nowMs = 0;
  /** Questions to the catalog by `kind outcome`, policies by `mode from`. */
  readonly counts: Record<string, number> = {};
  readonly faults: unknown[] = [];
  private readonly runner = newRunner();

  constructor(more: Partial<PoliciesOptions> = {}) {
    const count = (...labels: string[]): void => {
      this.counts[labels.join(' ')] = (this.counts[labels.join(' ')] ?? 0) + 1;
    };
    this.policies = new Policies({
      catalog: this.catalog,
      clock: { nowMs: () => this.nowMs },
      metrics: { recordCatalogRead: count, recordPolicy: count },
      cache: { cached: 1024, age_max: 60_000, unbound_age_max: 1_000 },
      onFault: (fault) => this.faults.push(fault),
      ...more,
    });
  }

  /** A whole scan of {@link SEGMENT} by one entry, or by `more.filters`; a problem is returned. */
  async read(
    entry: object,
    more: object = {},
    options: ScanOptions = {},
  ): Promise<ScanResult | { readonly problem: Problem }> {
    const request = requestOf([SEGMENT], { filters: [{ id: 'f', ...entry }], reply: 'offsets', ...more });
    try {
      const resolved = await this.policies.resolve(queryOf(checked(ScanRequestSchema, request) as ScanRequest));
      return scan([this.runner], request, { ...options, resolved });
    } catch (thrown) {
      return { problem: problemOf(thrown) };
    }
  }

  /** As {@link read}, for reads that must not end in a problem. */
  async page(entry: object, more: object = {}): Promise<ScanResult['pages'][number]> {
    const result = await this.read(entry, more);
    if ('problem' in result) throw new Error(JSON.stringify(result.problem));
    return result.pages[0]!;
  }
}
