/** Compares a Kafka group's places on a view and on its base, so that no advice deletes the newer ones. */
import type { GroupPlaces } from '../kafka/client/offset-lookup.js';

type Places = Pick<GroupPlaces, 'commits' | 'floors'>;

/** Names no side if they are level, as after a copy in either direction, or if each leads somewhere. */
export function furtherSide(view: Places, base: Places): { readonly further_on?: 'view' | 'base' } {
  if (leads(view, base)) return { further_on: 'view' };
  return leads(base, view) ? { further_on: 'base' } : {};
}

function leads(one: Places, other: Places): boolean {
  const placeIn = ({ commits, floors }: Places, id: number): number => commits.get(id) ?? floors.get(id) ?? -1;
  return (
    [...one.commits].some(([id, offset]) => offset > placeIn(other, id)) &&
    [...other.commits, ...other.floors].every(([id, offset]) => offset <= placeIn(one, id))
  );
}
