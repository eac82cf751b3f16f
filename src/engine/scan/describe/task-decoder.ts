/** Caches the record decoders of searches. Creating one compiles the filter, which is too slow to do for every task. */
import { domainDigest } from '../../../core/digest.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { ScanCompiler } from '../compile/compile.js';
import type { DescribeTask } from '../task.js';
import { createMatchDecoder, type RecordDecoder } from './record-decoder.js';

/** As many as there are scans at once in the whole service by default. */
const DECODERS_MAX = 64;

/** Weak references, because a decoder retains its filter and last payload, which no memory limit accounts for. */
const caches = new WeakMap<ScanCompiler, RecentlyUsed<WeakRef<RecordDecoder>>>();

/** Like programs, decoders are shared only by callers who see the same schemas. */
export function decoderOfTask(
  compiler: ScanCompiler,
  { filter, schemas }: Pick<DescribeTask, 'filter' | 'schemas'>,
): RecordDecoder {
  const decoders = caches.getOrInsertComputed(compiler, () => new RecentlyUsed(DECODERS_MAX, Infinity));
  const key = domainDigest('winnow.decoder', `${compiler.schemaCache.seenBy(schemas).key}\n${JSON.stringify(filter)}`);
  const decoder = decoders.get(key)?.deref() ?? createMatchDecoder(compiler, filter, schemas);
  decoders.set(key, new WeakRef(decoder), 0);
  return decoder;
}
