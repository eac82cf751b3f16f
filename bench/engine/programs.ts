/** Sets up engines and compiles programs in this process, the same way a worker does. */
import type { FilterDocument } from '../../test/support/datasets/orbit-filters.js';
import type { AnyFilter } from '../../test/support/datasets/other-languages.js';
import { type Engine } from '../support/harness.js';
import { once } from '../../test/support/once.js';
import type { DecoderLimits } from '../../src/engine/codec/walker.js';
import { Kernel } from '../../src/core/kernel.js';
import { DEPTH_MAX, PAYLOAD_BYTES_MAX } from '../../src/core/limits/limits.js';
import type { FilterCost } from '../../src/engine/filter/advice/cost.js';
import { compileFilter } from '../../src/engine/filter/dialect/dialects.js';
import { compileLaser } from '../../src/engine/filter/dialect/laser/compile.js';
import { compileProgram, type Program } from '../../src/engine/filter/compiled/program.js';
import { rustRegexEngine } from '../../src/engine/filter/text/rust-regex.js';
import { programInputs } from '../../src/engine/scan/compile/program-inputs.js';
import { hasWasmSimd, loadKernelModule } from '../../workers/kernel-module.js';
import { loadRegexModule } from '../../workers/regex-module.js';
import { orbitSchemasOf } from '../../test/support/datasets/orbit-writer-schemas.js';

export const regex = rustRegexEngine(loadRegexModule());

/** Those of every scan. */
export const LIMITS: DecoderLimits = { maxPayloadBytes: PAYLOAD_BYTES_MAX, maxDepth: DEPTH_MAX };

/** The engines that this machine can run, the one that serves by default first. */
export const ENGINES: readonly Engine[] = hasWasmSimd() ? ['kernel', 'walker'] : ['walker'];

/** The one kernel of this process. */
export const theKernel = once(() => new Kernel(loadKernelModule()));

/** What a program of the engine is given. */
export function kernelOf(engine: Engine): Kernel | undefined {
  return engine === 'kernel' ? theKernel() : undefined;
}

/** The program of one filter, or of several; those of Avro and Protobuf know the schemas of `orbit`. */
export function programOf(engine: Engine, ...filters: readonly AnyFilter[]): Program {
  const lowered = filters.map((filter) => {
    if (!('filter_text' in filter)) return compileLaser(JSON.stringify(filter), { strict: true, regex }).lowered;
    return compileFilter(filter.dialect, filter.filter_text, { strict: true, regex }).lowered;
  });
  return compileProgram(lowered, programInputs(regex, LIMITS, kernelOf(engine)), { schemas: orbitSchemasOf(filters) });
}

/** The cost of one filter, as validation states it. */
export function costOf(filter: FilterDocument): FilterCost {
  return compileLaser(JSON.stringify(filter), { strict: true, regex }).summary.cost;
}
