/**
 * A continuation (the token that resumes a scan) is valid only for the same source and filter: its "binding". Scans of
 * different sources share compiled filters, so the binding is built on demand and isn't stored with the filter.
 */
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
