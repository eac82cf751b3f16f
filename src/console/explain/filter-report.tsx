/** What a filter does with a sample of a topic: the funnel drawn on the expression, hints, warnings and cost. */
import type { VNode } from 'preact';
import type { FilterDefinition } from '../../client/client.js';
import type { Place } from '../parts/place.js';

export interface FilterReportProps {
  readonly place: Place;
  readonly filter: FilterDefinition;
  /** True if a search has read its whole range without a match. The report then leads with why. */
  readonly isNoMatch?: boolean;
  /** Asks to search with another expression, such as one without the condition that rejects everything. */
  readonly onFilter?: (text: string) => void;
}

export function FilterReport({ place }: FilterReportProps): VNode {
  return <p>{place.topic}</p>;
}
