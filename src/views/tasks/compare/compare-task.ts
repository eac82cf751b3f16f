/** The task that compares two saved definitions of a view (`compare-definitions.ts`). */
import type { FilterTextSpec } from '../../../engine/scan/plan/spec.js';

declare module '../../../engine/scan/task.js' {
  interface WorkerTasks {
    compare: CompareTask;
  }
}

/** A saved definition of a view, as it is compared with another. */
export interface ComparedDefinition {
  readonly filter: FilterTextSpec;
  /** Equal if the schemas that two filters list are the same. */
  readonly listedSchemas: string;
  /** Equal if two views hash with the same secret. */
  readonly secretMark: string | undefined;
}

/** Asks what a view's readers gain by `after`. A definition is absent if it isn't known, or is of a later release. */
export interface CompareTask {
  readonly kind: 'compare';
  readonly before: ComparedDefinition | undefined;
  readonly after: ComparedDefinition | undefined;
}
