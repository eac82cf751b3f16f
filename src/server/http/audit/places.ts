/**
 * Works out the location of a request's records for the audit log: a topic, a stored file, or inline bytes.
 *
 * Invariant: if a request has `segments`, its `source` is only a label that the caller chose, and is never logged.
 * Stored files are named by their paths, and bytes that the caller has sent belong to no topic.
 */
import { posix } from 'node:path';
import type { Read } from '../../audit/read.js';

export type RecordSource = Pick<Read, 'stream' | 'topic' | 'broker' | 'store' | 'folder' | 'file' | 'inline' | 'mixed'>;

type Optional<T> = { readonly [Name in keyof T]?: T[Name] | undefined };

export type SourceRequest = Optional<{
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
export function findRecordSources({ source, store, broker, segments }: SourceRequest): RecordSource[] {
  if (segments === undefined) return [{ stream: source?.stream, topic: source?.topic, broker, store }];
  const all = segments.map((one): RecordSource =>
    one.path === undefined ? { inline: true } : parseSegmentPath(one.store, one.path),
  );
  const sources = [...new Map(all.map((recordSource) => [JSON.stringify(recordSource), recordSource])).values()];
  return sources.length === 1 ? sources : sources.map((recordSource) => ({ ...recordSource, mixed: true }));
}

function parseSegmentPath(store: string | undefined, path: string): RecordSource {
  const folder = posix.dirname(path);
  const names = PARTITION_FOLDERS.map((pattern) => pattern.exec(folder)?.groups).find(Boolean);
  if (names === undefined) return { store, folder, file: posix.basename(path) };
  return { stream: names['stream'], topic: names['topic'], store, folder };
}
