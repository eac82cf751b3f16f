/** Judges payloads by what a column keeps of them. */
import { expect } from 'vitest';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { MATCH } from '../../../src/core/record/truth.js';
import { NO_REASON } from '../../../src/core/record/verdict.js';
import { labelOf } from '../../../src/engine/filter/advice/labels.js';
import { FAULTED } from '../../../src/engine/filter/compiled/record.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { ValueReader } from '../../../src/engine/filter/compiled/value-reader.js';
import { compileConditions } from '../../../src/engine/scan/columns/block-pruner.js';
import { COLUMN_VALUE_BYTES_MAX } from '../../../src/engine/scan/columns/limits.js';
import { planColumns } from '../../../src/engine/scan/columns/plan.js';
import { ValueWriter } from '../../../src/engine/scan/columns/value-bytes.js';
import { KERNEL_ENGINE } from '../codec/walker-engines.js';
import { compiledSchemas } from './schemas.js';
import { DEFAULT_LIMITS } from './program.js';

/** Returns the truths of a filter of one condition on what a column keeps of each payload, or null if it keeps none. */
export function keptMatches(
  filter: LoweredFilter,
  payloads: readonly Buffer[],
  source?: SchemaSource,
): (boolean | null)[] {
  const plan = planColumns([filter], DEFAULT_LIMITS, String);
  if (plan?.trees[0]?.node !== 'condition') return [];
  const deps = KERNEL_ENGINE.programInputs(DEFAULT_LIMITS);
  const program = compileProgram([filter], deps, { schemas: compiledSchemas(new Map(source && [[0, source]])) });
  const conditions = compileConditions(plan, deps);
  const reader = new ValueReader(program.places, filter, plan.columns[0]!.source);
  const writer = new ValueWriter();
  return payloads.map((payload) => {
    const framed = Buffer.concat([Buffer.alloc(source === undefined ? 0 : source.kind === 'avro' ? 5 : 6), payload]);
    KERNEL_ENGINE.stage.set(framed);
    program.begin(KERNEL_ENGINE.stage, 0, framed.length, 0, 0);
    expect(reader.read()).toBe(NO_REASON);
    writer.write(reader, plan.columns[0]!.detail);
    if (writer.length > COLUMN_VALUE_BYTES_MAX) return null;
    conditions.begin(writer.bytes, 0, writer.length, 0, 0);
    const truth = conditions.truthOf(0);
    // A column doesn't keep the order of members, so it leaves an object's text, type or keys to the record.
    // It also leaves a pattern that comes from the record, if compiling it is too much work.
    return truth === FAULTED && /\b(?:string|format|join|filter|map|type|matches)\(/.test(labelOf(filter.root))
      ? null
      : truth === MATCH;
  });
}
