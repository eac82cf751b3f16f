/**
 * What Winnow asks of a registry, whichever API that has. Caches, shared fetches and budgets are the caller's job.
 *
 * A method gives undefined, or an empty list, only if the registry has no such thing. It throws the `Refusal`
 * `unavailable` if asking again may help, and another one if a schema can't be used.
 */
import type { RegistrySchema, SchemaName } from '../../engine/codec/schema-source.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { GLUE_NAME_START } from '../../core/record/glue-frame.js';

export type Fetch = Promise<RegistrySchema | undefined>;

export interface RegistryApi {
  schema(name: SchemaName): Fetch;
  /** The newest version of a subject. It isn't retried in an outage, because it is used only for warnings. */
  latest(subject: string): Fetch;
  /** The numbers of a subject's versions, newest first, and at most `countMax`. Deleted ones may be among them. */
  versionNumbers(subject: string, countMax: number): Promise<number[]>;
  /** `lookUp` is {@link schema} behind the cache that records use too. */
  version(subject: string, number: number, lookUp: (name: SchemaName) => Fetch): Fetch;
  /** The subjects that a schema is registered under, without their context prefix. Access control uses them. */
  subjects(name: SchemaName): Promise<string[]>;
  /** Explains why there is no schema of this name, if a specific cause is known. It sends no request. */
  whyUnknown(name: SchemaName): Diagnosis | undefined;
}

export function isGlueName(name: SchemaName): name is `${typeof GLUE_NAME_START}${string}` {
  return typeof name === 'string' && name.startsWith(GLUE_NAME_START);
}
