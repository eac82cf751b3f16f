/**
 * A view as the catalog keeps it (docs/contract/catalog.md §9). A view is a topic name that stands
 * for a base topic and a filter. The filter is an ordinary binding under the view's key (`core/view-key.ts`).
 */
import type { Binding } from '../../wire/catalog.js';

export const VIEW_STATES = ['active', 'paused', 'deleted'] as const;

export interface ViewName {
  readonly stream: string;
  readonly name: string;
}

/** The ids are Kafka's topic ids, as 32 hex digits in lower case. */
export interface ViewTopics {
  /** The base, which has the records. */
  readonly topic: string;
  readonly base_id: string;
  /** The id of the empty topic that has the view's name. */
  readonly topic_id: string;
}

export interface ViewObject extends ViewName, ViewTopics {
  readonly state: (typeof VIEW_STATES)[number];
  /** Only a deleted view has none. */
  readonly binding?: Binding;
  readonly policy_generation: number;
  readonly changed_at: number;
}
