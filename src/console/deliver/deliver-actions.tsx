/** The buttons that take a search's filter further: to a view, to a group, or into the saved filters. */
import type { VNode } from 'preact';
import type { FilterDefinition } from '../../client/client.js';
import type { Place } from '../parts/place.js';

export function DeliverActions({ place }: { place: Place; filter: FilterDefinition }): VNode {
  return <p>{place.topic}</p>;
}
