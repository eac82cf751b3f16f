/** What a set of filters needs to use and make columns. Each part is compiled when it is first needed. */
import type { FamilySchema, ProgramDeps } from '../../filter/engine/deps.js';
import type { ProgramPlaces } from '../../filter/engine/value-reader.js';
import type { InspectableProgram } from '../../filter/engine/program.js';
import type { LoweredFilter } from '../../filter/ir.js';
import { type ColumnPlan, planColumns, type SchemaPlaces } from './plan.js';
import { compileConditions } from './block-pruner.js';

export interface FilterColumns {
  /** Identifies the filters. */
  readonly key: string;
  /** Where the scan's own program has its values. */
  readonly places: ProgramPlaces;
  /** True if no filter has the records validated that it can't match. */
  readonly skipsValidation: boolean;
  /** Null if columns can't help these filters. */
  plan(): ColumnPlan | null;
  conditions(): InspectableProgram;
}

export interface CompiledParts<Schema extends FamilySchema> extends Pick<FilterColumns, 'key' | 'places'> {
  readonly filters: readonly LoweredFilter[];
  readonly deps: ProgramDeps<Schema>;
  readonly schemaHash: (id: number) => string;
  readonly finder?: SchemaPlaces;
}

export function filterColumns<Schema extends FamilySchema>(parts: CompiledParts<Schema>): FilterColumns {
  const { key, places, filters, deps, schemaHash, finder } = parts;
  const plan = once(() => planColumns(filters, deps.limits, schemaHash, finder));
  const skipsValidation = filters.every(({ validate }) => validate === 'candidates');
  return { key, places, skipsValidation, plan, conditions: once(() => compileConditions(plan()!, deps)) };
}

function once<Value>(make: () => Value): () => Value {
  let made: { readonly value: Value } | undefined;
  return () => (made ??= { value: make() }).value;
}
