/** Names a topic with the broker or store that holds it, in the URL and in requests. */
import type { Source } from '../../client/client.js';
import type { Params } from './address.js';

export interface Place {
  readonly kind: Source['kind'];
  /** The name of the broker or store. */
  readonly name: string;
  readonly stream: string;
  readonly topic: string;
}

/** The members that name a topic in a search, a preview, a diff or `fields`. */
export interface PlaceMembers {
  readonly source: { readonly stream: string; readonly topic: string };
  readonly broker?: string;
  readonly store?: string;
}

export function membersOf({ kind, name, stream, topic }: Place): PlaceMembers {
  return { source: { stream, topic }, [kind]: name };
}

export function paramsOf({ kind, name, stream, topic }: Place): Params {
  return { [kind]: name, stream, topic };
}

export function placeOf({ broker, store, stream, topic }: Params): Place | undefined {
  const name = broker ?? store;
  if (name === undefined || stream === undefined || topic === undefined) return undefined;
  return { kind: broker === undefined ? 'store' : 'broker', name, stream, topic };
}
