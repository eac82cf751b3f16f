/**
 * Which file a cached segment comes from, and which topics that file may belong to (for `columns.forbidden_topics`).
 *
 * A request that gives a file's path can claim any topic name. So topic names are also derived from the file's parent
 * folders, in each of the layouts of `src/engine/source/files/partition-folder.ts`.
 */
import { realpathSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join, sep } from 'node:path';
import { type GrantPattern, isGranted } from '../../core/access/grant-pattern.js';
import type { StoreRoot } from '../../core/store-root.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import type { TopicName } from '../../engine/source/files/listed-partition.js';
import { fileStateOf } from '../../engine/source/files/stored-file.js';

/** A stored file, and what a request called its topic. */
export interface NamedFile extends TopicName {
  readonly store: string;
  readonly path: string;
}

export interface SegmentOrigin extends NamedFile {
  readonly fileVersion: string;
}

export type StoreRoots = Readonly<Record<string, StoreRoot>>;

/** Kafka adds an id and a word to the folder of a partition that it moves or deletes. */
const KAFKA_FOLDER = /^(.+)-\d+(?:\.[^.]+-(?:delete|future|stray))?$/;

/** Returns undefined for a segment that isn't in a store. */
export function namedFileOf({ stream, topic, segments }: ScanSpec, segment: number): NamedFile | undefined {
  const { place } = segments[segment]!;
  return 'store' in place ? { stream, topic, store: place.store, path: place.path } : undefined;
}

/** The topics of a file, as far as they can be told without the disk. */
export function topicsOf(file: NamedFile, stores: StoreRoots): TopicName[] {
  const root = stores[file.store];
  return root === undefined ? [file] : [file, ...topicsAt(join(root.folder, file.path), [root.stream ?? file.store])];
}

/** True if a pattern matches one of the file's topics, or the file is missing. Resolves links with synchronous I/O. */
export function isForbidden(patterns: readonly GrantPattern[], file: NamedFile, stores: StoreRoots): boolean {
  if (patterns.length === 0) return false;
  const root = stores[file.store];
  const real = root && realPathOf(join(root.folder, file.path));
  if (real === undefined) return true;
  // Several stores may contain the file, and each gives Kafka's topics another stream.
  const streams = Object.entries(stores).flatMap(([name, { folder, stream = name }]) =>
    real.startsWith(join(realPathOf(folder) ?? folder, sep)) ? [stream] : [],
  );
  const topics = [...topicsOf(file, stores), ...topicsAt(real, streams)];
  return topics.some(({ stream, topic }) => isGranted(patterns, stream, topic));
}

/** False if the file is gone, has changed or can't be checked. */
export async function isUnchanged({ store, path, fileVersion }: SegmentOrigin, stores: StoreRoots): Promise<boolean> {
  const root = stores[store];
  const stats = root && (await stat(join(root.folder, path), { bigint: true }).catch(() => undefined));
  return stats !== undefined && fileStateOf(stats).version === fileVersion;
}

function topicsAt(path: string, kafkaStreams: readonly string[]): TopicName[] {
  const parts = path.split(sep);
  const above = (levels: number): string => parts.at(-1 - levels) ?? '';
  const kafkaTopic = KAFKA_FOLDER.exec(above(1))?.[1];
  if (kafkaTopic !== undefined) return kafkaStreams.map((stream) => ({ stream, topic: kafkaTopic }));
  if (!/^\d+$/.test(above(1))) return [];
  const isIggy = above(2) === 'partitions' && above(4) === 'topics';
  return [{ stream: above(3), topic: above(2) }, ...(isIggy ? [{ stream: above(5), topic: above(3) }] : [])];
}

function realPathOf(path: string): string | undefined {
  try {
    return realpathSync.native(path);
  } catch {
    return undefined;
  }
}
