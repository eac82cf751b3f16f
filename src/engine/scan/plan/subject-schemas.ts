/** The schemas that the main thread fetches for a trial, before any record names them. */
import type { RegistrySchema } from '../../codec/schema-source.js';

/** What the registry has under one subject of the topic. */
export interface SubjectSchemas {
  /** The latest one. */
  readonly schema?: RegistrySchema | undefined;
  /** Its other versions, newest first, and whether still older ones were left out. */
  readonly earlier?: { readonly schemas: readonly RegistrySchema[]; readonly isCut: boolean };
  /** Why some or all of that isn't known. */
  readonly failure?: string;
}
