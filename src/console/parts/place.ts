/** Names a topic with the broker or store that holds it, in the URL and in requests. */
import type { Source } from '../../client/client.js';
import { hrefOf, type Params } from './address.js';

export interface ShownPlace {
  readonly kind: Source['kind'];
  /** The name of the broker or store. */
  readonly name: string;
  readonly stream: string;
  readonly topic: string;
}

/** The members that name a topic in a search, a preview, a diff or `fields`. */
interface PlaceMembers {
  readonly source: { readonly stream: string; readonly topic: string };
  readonly broker?: string;
  readonly store?: string;
}

export function membersOf({ kind, name, stream, topic }: ShownPlace): PlaceMembers {
  return { source: { stream, topic }, [kind]: name };
}

export function paramsOf({ kind, name, stream, topic }: ShownPlace): Params {
  return { [kind]: name, stream, topic };
}

export function placeOf({ broker, store, stream, topic }: Params): ShownPlace | undefined {
  const name = broker ?? store;
  if (name === undefined || stream === undefined || topic === undefined) return undefined;
  return { kind: broker === undefined ? 'store' : 'broker', name, stream, topic };
}

export function searchHref(place: ShownPlace, params?: Params): string {
  return hrefOf('search', { ...paramsOf(place), ...params });
}

/** Names a record as the page and the URL do, such as `2:1041`. */
export function recordText({ partition = 0, offset }: { partition?: number; offset?: number }): string {
  return `${partition}:${offset}`;
}
