/** The task that compares two saved definitions of a view (`compare-definitions.ts`). */
import type { FilterTextSpec } from '../../../engine/scan/plan/spec.js';

declare module '../../../engine/scan/task.js' {
  interface WorkerTasks {
    compare: CompareTask;
  }
}

/** The parts of a view's saved definition that the comparison needs. */
export interface ComparedDefinition {
  readonly filter: FilterTextSpec;
  /** Identifies the schemas that the filter lists. Two definitions with the same schemas have the same value. */
  readonly listedSchemas: string;
  /** Identifies the secret that `hash` uses. Two definitions with the same secret have the same value. */
  readonly secretMark: string | undefined;
}

/**
 * Asks what a view's readers can newly see if `after` replaces `before`. A definition is undefined if it is unknown, or
 * was saved by a later release of Winnow.
 */
export interface CompareTask {
  readonly kind: 'compare';
  readonly before: ComparedDefinition | undefined;
  readonly after: ComparedDefinition | undefined;
}
