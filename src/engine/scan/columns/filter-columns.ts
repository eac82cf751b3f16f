/** What a set of filters needs to use and fill the column cache (`block.ts`). Each part is compiled on first use. */
import { withExtraTime } from '../../../core/extra-time.js';
import type { SchemaFinder } from '../../codec/schema-source.js';
import type { FamilySchema, ProgramDeps } from '../../filter/compiled/deps.js';
import type { InspectableProgram } from '../../filter/compiled/program.js';
import type { LoweredFilter } from '../../filter/ir.js';
import { type ColumnPlan, planColumns, type SchemaSources } from './plan.js';
import { compileConditions } from './block-pruner.js';
import type { SchemaHashes } from './column-schemas.js';
import { compileRecording, type Recording } from './recorder.js';

export interface FilterColumns extends SchemaHashes {
  /** Identifies the filters. */
  readonly key: string;
  /** True if all filters have `validate: candidates`, so records that can't match needn't be validated. */
  readonly skipsValidation: boolean;
  /** Null if columns can't help these filters. */
  plan(): ColumnPlan | null;
  conditions(): InspectableProgram;
  recording(): Recording;
}

export interface CompiledParts<Schema extends FamilySchema> extends Pick<FilterColumns, 'key'> {
  readonly filters: readonly LoweredFilter[];
  readonly deps: ProgramDeps<Schema>;
  readonly finder: SchemaSources & SchemaHashes & SchemaFinder<Schema>;
}

export function filterColumns<Schema extends FamilySchema>(parts: CompiledParts<Schema>): FilterColumns {
  const { key, filters, deps, finder } = parts;
  const { hashOf } = finder;
  // A view with `as_table` also needs the records that its filter rejects, so it can't skip any.
  const hasTable = filters.some(({ asTable }) => asTable !== undefined);
  const plan = once(() => (hasTable ? null : planColumns(filters, deps.limits, hashOf, finder)));
  const skipsValidation = filters.every(({ validate }) => validate === 'candidates');
  const conditions = once(() => compileConditions(plan()!, deps));
  const recording = once(() => compileRecording(plan()!, deps, finder));
  return { key, skipsValidation, plan, conditions, recording, hashOf };
}

function once<Value>(make: () => Value): () => Value {
  let made: { readonly value: Value } | undefined;
  return () => (made ??= { value: withExtraTime(make) }).value;
}
