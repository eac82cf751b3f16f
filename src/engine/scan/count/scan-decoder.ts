/** Caches the record decoder of a counting scan. Creating one compiles the filter, too slow to do for every slice. */
import type { Program } from '../../filter/compiled/program.js';
import type { CompiledScan, ScanCompiler } from '../compile/compile.js';
import { createMatchDecoder, type RecordDecoder } from '../describe/record-decoder.js';

/**
 * Keyed by the compiled program, which scans with the same filter and schemas share. The references are weak because a
 * decoder retains its last payload, which doesn't count toward the size limit of the program cache.
 */
const decoders = new WeakMap<Program, WeakRef<RecordDecoder>>();

export function decoderOfScan(compiler: ScanCompiler, { program, spec }: CompiledScan): RecordDecoder {
  const known = decoders.get(program)?.deref();
  if (known !== undefined) return known;
  const decoder = createMatchDecoder(compiler, spec.filters[0]!, spec.schemas);
  decoders.set(program, new WeakRef(decoder));
  return decoder;
}
