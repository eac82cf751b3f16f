/**
 * Tells which topics a stored file may belong to. A request that gives a file's path can claim any topic name. So the
 * names come from the file's parent folders, in each of the layouts of `partition-folder.ts`.
 */
import { realpathSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import type { StoreRoot } from '../../../core/store-root.js';
import type { TopicName } from './listed-partition.js';

export type StoreRoots = Readonly<Record<string, StoreRoot>>;

/** Kafka adds an id and a word to the folder of a partition that it moves or deletes. */
const KAFKA_FOLDER = /^(.+)-\d+(?:\.[^.]+-(?:delete|future|stray))?$/;

/** A partition's folder in Winnow's layout, which `payroll/2026/01` only resembles, or in Iggy's. */
const PARTITION_FOLDER = /^[^/]+\/(?!\d+\/)[^/]+\/\d+$|\/topics\/\d+\/partitions\/\d+$/;

/** Takes an absolute path below a store's real folder. Resolves the stores' folders with synchronous I/O. */
export function findTopicsOfFile(path: string, stores: StoreRoots): TopicName[] {
  // Several stores may contain the file, and each gives Kafka's topics another stream.
  return Object.entries(stores).flatMap(([name, { folder, stream = name }]) => {
    const root = realPathOf(folder) ?? folder;
    if (!path.startsWith(join(root, sep))) return [];
    const folders = relative(root, dirname(path)).split(sep);
    // Outside those layouts, any folder may be named after the topic, as in `payroll/2026/a.ndjson`.
    const guessed = (PARTITION_FOLDER.test(folders.join('/')) ? [] : folders).flatMap((one, at) => {
      const topic = KAFKA_FOLDER.exec(one)?.[1] ?? one;
      return /^\d*$/.test(one) ? [] : [stream, folders[at - 1] ?? stream].map((above) => ({ stream: above, topic }));
    });
    return [...topicsAt(path, stream), ...guessed];
  });
}

/** Returns the topics that the last folders of a file's path stand for. */
export function topicsAt(path: string, kafkaStream: string): TopicName[] {
  const parts = path.split(sep);
  const above = (levels: number): string => parts.at(-1 - levels) ?? '';
  const kafkaTopic = KAFKA_FOLDER.exec(above(1))?.[1];
  if (kafkaTopic !== undefined) return [{ stream: kafkaStream, topic: kafkaTopic }];
  if (!/^\d+$/.test(above(1))) return [];
  const isIggy = above(2) === 'partitions' && above(4) === 'topics';
  return [{ stream: above(3), topic: above(2) }, ...(isIggy ? [{ stream: above(5), topic: above(3) }] : [])];
}

export function realPathOf(path: string): string | undefined {
  try {
    return realpathSync.native(path);
  } catch {
    return undefined;
  }
}
