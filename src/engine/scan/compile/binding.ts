/** Compiled entries are shared by scans of any source, so a continuation's binding is built only when it is needed. */
import { dialectNamed } from '../../filter/dialect/dialects.js';
import type { ContinuationBinding } from '../../../api/continuation.js';
import type { ScanSpec } from '../plan/spec.js';
import type { CompiledFilterEntry } from './compile.js';

/** Returns what the continuations of an entry are bound to: the scan's source, and the entry's filter. */
export function bindingOf(spec: ScanSpec, entry: CompiledFilterEntry): ContinuationBinding {
  const { stream, topic, partitionId, generation } = spec;
  const { dialect, digest, options, resolved } = entry;
  const code = dialect === '' ? 0 : dialectNamed(dialect).code;
  return { stream, topic, partitionId, generation, dialect: code, digest, options, ...(resolved && { resolved }) };
}
