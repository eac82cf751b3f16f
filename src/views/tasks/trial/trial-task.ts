/**
 * The worker task for a trial: a dry run of a view's `keep`, `hide` and `hash` lists on recent records (`trial.ts`). A
 * trial runs in time slices, and `TrialFound` is the state that one slice hands to the next.
 */
import type { HintState } from '../../../engine/filter/advice/hints.js';
import type { Finding } from '../../../api/filter-request.js';
import type { SubjectSchemas } from '../../../engine/scan/plan/subject-schemas.js';
import type { Explaining } from '../../../engine/scan/task.js';
import type { ColumnSample } from './changed-columns.js';
import type { Effects } from './effects.js';
import type { FeedSample } from './feed-sample.js';
import type { Versions } from './former-names.js';
import type { HashTraps } from './hash-traps.js';
import type { SeenFields } from './keep-list.js';
import type { MissingPath } from './missing-paths.js';
import type { Namesakes } from './part-namesakes.js';
import type { LostTypeHeaders } from './type-headers.js';

declare module '../../../engine/scan/task.js' {
  interface ExplainTasks {
    trial: TrialTask;
  }
}

export interface TrialTask extends Explaining<TrialFound> {
  readonly kind: 'trial';
  /** How many matches to show before and after. */
  readonly maxRecords: number;
  /** The registry's schemas for the topic's payloads. */
  readonly latest: SubjectSchemas;
  /** The registry's schemas for the topic's keys. Fetched only if a path leads into the key. */
  readonly ofKeys: SubjectSchemas;
  /** A private view gets notes on what its filter lets through. */
  readonly isPrivate: boolean;
}

export interface TrialFound {
  /** The listed paths not found so far, by their indexes in `pathsOf`. */
  readonly missing: Map<number, MissingPath>;
  readonly ofSchema: Effects;
  readonly ofMatches: Effects;
  /** The rejected records stand in for the matches if there are none. */
  readonly ofRejected: Effects;
  /** The paths of `hash` at which the schema has no text. */
  readonly unhashable: Set<string>;
  readonly namesakes: Namesakes;
  readonly versions: Versions;
  /** The steps to the old row of each change event, as JSON. */
  readonly events: Set<string>;
  readonly feed: FeedSample;
  readonly columns: ColumnSample;
  /** True once a record or a schema has shown the payload's fields. */
  knowsPayload: boolean;
  /** The notes on a private view that need no record. */
  privateNotes: readonly Finding[];
  /** Present if the view is private, and needs another `keep` list. */
  readonly seen: SeenFields | undefined;
  readonly traps: HashTraps;
  readonly lostTypeHeaders: LostTypeHeaders;
  /** What the latest schema means for consumers. */
  ofConsumers: readonly Finding[];
  schemaFailure: string | undefined;
  /** True if a record or the schema had too many fields to look at. */
  isCut: boolean;
  /** How often the trial has waited for the schema of a key. */
  keyLookups: number;
  hints?: HintState;
  /** The matches to show, each as the JSON text of `{before, after}`: as stored, and as delivered. */
  readonly records: string[];
}
