/**
 * Adds to a request the schemas that only the schema registry has. They reach the workers like the request's own.
 *
 * Invariant: this happens before any record is read, and holds no worker. So a registry that is down refuses the request,
 * and never decides a verdict.
 */
import type { Clock } from '../core/clock.js';
import { Refusal, refuse } from '../core/error-codes.js';
import { SCHEMAS_BYTES_MAX, SCHEMAS_PER_SCAN_MAX } from '../core/limits/limits.js';
import { REGISTRY_FETCHES_PER_CALLER } from '../core/limits/registry-limits.js';
import type { SchemaRegistry } from '../registry/schema-registry.js';
import { namedSchemaIds } from '../scan/plan/plan-filter.js';
import type { FilterTextSpec, SchemaSpec } from '../scan/plan/spec.js';

/** When a request stops waiting. */
interface Patience {
  readonly deadlineAtMs: number;
  readonly signals: readonly AbortSignal[];
}

const TOO_SLOW = {
  code: 'unavailable',
  detail: "The schema registry didn't give the filter's schemas in time. Check that it can be reached, and try again.",
  retry_after_s: 1,
} as const;

export class FetchedSchemas {
  private readonly registry: Pick<SchemaRegistry, 'find'>;
  private readonly inFolder: ReadonlySet<number>;
  private readonly clock: Clock;

  constructor(registry: Pick<SchemaRegistry, 'find'>, inFolder: readonly { readonly id: number }[], clock: Clock) {
    this.registry = registry;
    this.inFolder = new Set(inFolder.map(({ id }) => id));
    this.clock = clock;
  }

  /** Returns `own`, then what else the filters need. An id that nobody has is left for the worker to refuse. */
  async complete(
    own: readonly SchemaSpec[],
    filters: readonly FilterTextSpec[],
    { deadlineAtMs, signals }: Patience,
  ): Promise<readonly SchemaSpec[]> {
    const ids = new Set(filters.flatMap(namedSchemaIds).filter((id) => !this.inFolder.has(id)));
    for (const { id } of own) ids.delete(id);
    if (ids.size === 0) return own;
    checkTotal(own.length + ids.size, SCHEMAS_PER_SCAN_MAX, 'schemas');
    let giveUp!: () => void;
    const gaveUp = new Promise<never>((_, reject) => (giveUp = () => reject(new Refusal(TOO_SLOW))));
    const waitMs = signals.some(({ aborted }) => aborted) ? 0 : deadlineAtMs - this.clock.nowMs();
    const timer = setTimeout(giveUp, Math.max(0, waitMs));
    for (const signal of signals) signal.addEventListener('abort', giveUp);
    try {
      const schemas = [...own];
      for (const left = [...ids]; left.length > 0;) {
        const fetches = left.splice(0, REGISTRY_FETCHES_PER_CALLER).map((id) => this.registry.find(id));
        for (const schema of await Promise.race([Promise.all(fetches), gaveUp])) if (schema) schemas.push(schema);
        const bytes = schemas.reduce((sum, schema) => sum + schema.bytes, 0);
        checkTotal(bytes, SCHEMAS_BYTES_MAX, 'bytes of schemas');
      }
      return schemas;
    } finally {
      clearTimeout(timer);
      for (const signal of signals) signal.removeEventListener('abort', giveUp);
    }
  }
}

function checkTotal(given: number, limit: number, unit: string): void {
  if (given <= limit) return;
  refuse('too_large', `The filters need more than ${limit} ${unit}. List fewer in \`schema_refs\`.`, { limit, given });
}
