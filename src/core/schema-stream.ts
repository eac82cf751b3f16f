/**
 * Winnow 0.5 dropped the `schema_stream` of a `laser` filter when it saved one. A program that still sends that filter
 * must find it unchanged, with the digest that it was saved with.
 */
import { SOURCE_NAME_BYTES_MAX } from './limits/limits.js';

const WITH_STREAM =
  /^(\{"v":1,"evaluator_version":1,.*,"schema_refs":\[[\d,]+\]),"schema_stream":"(?:[^"\\]|\\.)*"\}$/s;

/** Any other value of `schema_stream` is ignored. */
export function isSchemaStream(name: unknown): name is string {
  return (
    typeof name === 'string' && /^[^/\p{Surrogate}]+$/u.test(name) && Buffer.byteLength(name) <= SOURCE_NAME_BYTES_MAX
  );
}

/** Returns a filter's canonical text as Winnow 0.5 would have saved it. */
export function withoutSchemaStream(canonical: string): string {
  return canonical.replace(WITH_STREAM, '$1}');
}
