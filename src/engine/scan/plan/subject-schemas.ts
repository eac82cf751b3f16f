/** The schemas that the main thread fetches by subject to try out a filter, before any record names them. */
import type { RegistrySchema } from '../../codec/schema-source.js';

/** What the registry has under one subject of the topic. */
export interface SubjectSchemas {
  /** The latest version. */
  readonly schema?: RegistrySchema | undefined;
  /** The subject's other versions, newest first, and whether still older ones were left out. */
  readonly earlier?: { readonly schemas: readonly RegistrySchema[]; readonly isTruncated: boolean };
  /** Why some or all versions couldn't be fetched. */
  readonly failure?: string;
}
