/** Which file a cached segment comes from, and which topics that file may belong to (for `columns.forbidden_topics`). */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type GrantPattern, isGranted } from '../../core/access/grant-pattern.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import { findTopicsOfFile, realPathOf, type StoreRoots, topicsAt } from '../../engine/source/files/file-topics.js';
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

/** Returns undefined for a segment that isn't in a store. */
export function namedFileOf({ stream, topic, segments }: ScanSpec, segment: number): NamedFile | undefined {
  const { place } = segments[segment]!;
  return 'store' in place ? { stream, topic, store: place.store, path: place.path } : undefined;
}

/** The topics of a file, as far as they can be told without the disk. */
export function topicsOf(file: NamedFile, stores: StoreRoots): TopicName[] {
  const root = stores[file.store];
  return root === undefined ? [file] : [file, ...topicsAt(join(root.folder, file.path), root.stream ?? file.store)];
}

/** True if a pattern matches one of the file's topics, or the file is missing. Resolves links with synchronous I/O. */
export function isForbidden(patterns: readonly GrantPattern[], file: NamedFile, stores: StoreRoots): boolean {
  if (patterns.length === 0) return false;
  const root = stores[file.store];
  const real = root && realPathOf(join(root.folder, file.path));
  if (real === undefined) return true;
  const topics = [...topicsOf(file, stores), ...findTopicsOfFile(real, stores)];
  return topics.some(({ stream, topic }) => isGranted(patterns, stream, topic));
}

/** False if the file is gone, has changed or can't be checked. */
export async function isUnchanged({ store, path, fileVersion }: SegmentOrigin, stores: StoreRoots): Promise<boolean> {
  const root = stores[store];
  const stats = root && (await stat(join(root.folder, path), { bigint: true }).catch(() => undefined));
  return stats !== undefined && fileStateOf(stats).version === fileVersion;
}
