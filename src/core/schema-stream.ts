/**
 * Winnow 0.5 dropped the `schema_stream` of a `laser` filter when it saved one. A program that still sends that filter
 * must find it unchanged, with the digest that it was saved with.
 */

/** Returns a filter's canonical text as it would have been saved then. */
export function withoutSchemaStream(dialect: string, canonical: string): string {
  return dialect === 'laser' ? canonical.replace(/,"schema_stream":"(?:[^"\\]|\\.)*"\}$/, '}') : canonical;
}
