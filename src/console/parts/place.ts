/** Converts a topic's location (its broker or store, stream and name) to and from URL parameters and request fields. */
import type { Source } from '../../client/client.js';
import { hrefOf, type Params } from './address.js';

/** A broker or a store. */
export type ShownCluster = Readonly<Pick<Source, 'kind' | 'name'>>;

export interface TopicLocation extends ShownCluster {
  readonly stream: string;
  readonly topic: string;
}

/** The fields that name a topic in a search, preview, diff or `fields` request. */
interface TopicRequestFields {
  readonly source: { readonly stream: string; readonly topic: string };
  readonly broker?: string;
  readonly store?: string;
}

export function toRequestFields({ kind, name, stream, topic }: TopicLocation): TopicRequestFields {
  return { source: { stream, topic }, [kind]: name };
}

export function paramsOf({ kind, name, stream, topic }: TopicLocation): Params {
  return { [kind]: name, stream, topic };
}

/** URL parameters for a cluster. Both keys are set, so that spreading them overrides a previous broker or store. */
export function clusterParams({ kind, name }: ShownCluster): Params {
  return { broker: undefined, store: undefined, [kind]: name };
}

export function clusterOf({ broker, store }: Params): ShownCluster | undefined {
  const name = broker ?? store;
  return name === undefined ? undefined : { kind: broker === undefined ? 'store' : 'broker', name };
}

export function parseTopicLocation({ stream, topic, ...others }: Params): TopicLocation | undefined {
  const cluster = clusterOf(others);
  return cluster && stream !== undefined && topic !== undefined ? { ...cluster, stream, topic } : undefined;
}

export function searchHref(place: TopicLocation, params?: Params): string {
  return hrefOf('search', { ...paramsOf(place), ...params });
}

/** Names a record as the page and the URL do, such as `2:1041`. */
export function recordText({ partition = 0, offset }: { partition?: number; offset?: number }): string {
  return `${partition}:${offset}`;
}
