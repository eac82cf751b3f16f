/** The decoder with which a scan counts. Making one compiles the filter again, which is too slow for every slice. */
import type { Program } from '../../filter/compiled/program.js';
import type { CompiledScan, ScanCompiler } from '../compile/compile.js';
import { decoderOfMatches, type RecordDecoder } from '../describe/record-decoder.js';

/**
 * Scans with the same filter and schemas share their program, as all windows of a search do. A decoder holds its last
 * payload, which the cache of programs doesn't weigh, so it may be collected first.
 */
const decoders = new WeakMap<Program, WeakRef<RecordDecoder>>();

export function decoderOfScan(compiler: ScanCompiler, { program, spec }: CompiledScan): RecordDecoder {
  const known = decoders.get(program)?.deref();
  if (known !== undefined) return known;
  const decoder = decoderOfMatches(compiler, spec.filters[0]!, spec.schemas);
  decoders.set(program, new WeakRef(decoder));
  return decoder;
}
