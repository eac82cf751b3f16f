/**
 * Winnow 0.5 dropped the `schema_stream` of a `laser` filter when it saved one. A program that still sends that filter
 * must find it unchanged, with the digest that it was saved with.
 */

const WITH_STREAM =
  /^(\{"v":1,"evaluator_version":1,.*,"schema_refs":\[[\d,]+\]),"schema_stream":"(?:[^"\\]|\\.)*"\}$/s;

/** Returns a filter's canonical text as it would have been saved then. */
export function withoutSchemaStream(canonical: string): string {
  return canonical.replace(WITH_STREAM, '$1}');
}
