/** A payload that is built to keep a worker as long as possible, with filters that make the most of it. */
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';

export interface WorstCase {
  readonly name: string;
  /** Returns a payload of at most `bytes` bytes, and nearly that many. */
  readonly payload: (bytes: number) => Uint8Array;
  /** Filter documents, which run as one program. Those that need a schema refer to the id 1. */
  readonly filters: readonly { readonly dialect: string; readonly document: unknown }[];
  readonly schema?: SchemaSource;
  /** If it is set, the filters validate only candidates, and first see this payload until their prefilter is on. */
  readonly usual?: Uint8Array;
}
