/**
 * Works out the location of a request's records for the audit log: a topic, a stored file, or inline bytes.
 *
 * Invariant: if a request has `segments`, its `source` is only a label that the caller chose, and is never logged.
 * Stored files are named by their paths, and bytes that the caller has sent belong to no topic.
 */
import { posix } from 'node:path';
import type { Read } from '../../audit/read.js';

export type Place = Pick<Read, 'stream' | 'topic' | 'broker' | 'store' | 'folder' | 'file' | 'inline' | 'mixed'>;

type Optional<T> = { readonly [Name in keyof T]?: T[Name] | undefined };

export type PlaceRequest = Optional<{
  source: Optional<{ stream: string; topic: string }>;
  store: string;
  broker: string;
  segments: readonly Optional<{ store: string; path: string }>[];
}>;

/**
 * How a partition's folder ends in the layouts of Iggy, Kafka and Winnow (`source/files/partition-folder.ts`). Kafka
 * renames the folders that it deletes or moves, and they still hold the topic's records.
 */
const PARTITION_FOLDERS = [
  /(?:^|\/)streams\/(?<stream>\d+)\/topics\/(?<topic>\d+)\/partitions\/\d+$/,
  /(?:^|\/)(?<topic>[^/]+)-\d+(?:\.\w+-(?:delete|future|stray))?$/,
  /(?:^|\/)(?<stream>[^/]+)\/(?<topic>[^/]+)\/\d+$/,
];

/** Returns the distinct locations that a request reads, without a reference to the body, which can be large. */
export function placesOf({ source, store, broker, segments }: PlaceRequest): Place[] {
  if (segments === undefined) return [{ stream: source?.stream, topic: source?.topic, broker, store }];
  const all = segments.map((one): Place => (one.path === undefined ? { inline: true } : placeOf(one.store, one.path)));
  const places = [...new Map(all.map((place) => [JSON.stringify(place), place])).values()];
  return places.length === 1 ? places : places.map((place) => ({ ...place, mixed: true }));
}

function placeOf(store: string | undefined, path: string): Place {
  const folder = posix.dirname(path);
  const names = PARTITION_FOLDERS.map((pattern) => pattern.exec(folder)?.groups).find(Boolean);
  if (names === undefined) return { store, folder, file: posix.basename(path) };
  return { stream: names['stream'], topic: names['topic'], store, folder };
}
