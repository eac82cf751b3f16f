/**
 * Tells which topics a stored file may belong to. A request that gives a file's path can claim any topic name. So the
 * names come from the file's parent folders, in each of the layouts of `partition-folder.ts`.
 */
import { realpathSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import type { StoreRoot } from '../../../core/store-root.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import type { TopicName } from './listed-partition.js';

export type StoreRoots = Readonly<Record<string, StoreRoot>>;

/** Kafka adds an id and a word to the folder of a partition that it moves or deletes. */
const KAFKA_FOLDER = /^(.+)-\d+(?:\.[^.]+-(?:delete|future|stray))?$/;

/** The folders of Iggy's layout, none of which has a topic's name. */
const IGGY_FOLDERS = /(?:^|\/)(?:streams\/)?\d+\/topics\/\d+\/partitions\/\d+$/;

/** Takes an absolute path below a store's real folder. Resolves the stores' folders with synchronous I/O. */
export function findTopicsOfFile(path: string, stores: StoreRoots): TopicName[] {
  // Several stores may contain the file, and each gives Kafka's topics another stream.
  return Object.entries(stores).flatMap(([name, { folder, stream = name }]) => {
    const root = realPathOf(folder) ?? folder;
    if (!path.startsWith(join(root, sep))) return [];
    const folders = relative(root, dirname(path)).replaceAll(sep, '/').replace(IGGY_FOLDERS, '').split('/');
    // Any folder may be named after the topic, even if the path fits a layout, as `archive/payroll/2026/a.ndjson` does.
    const guessed = folders.flatMap((one, at) =>
      topicsNamedBy(one, [...folders.slice(at + 1, at + 3), basename(path)].join('/')).flatMap((topic) =>
        [stream, folders[at - 1] ?? stream].map((above) => ({ stream: above, topic })),
      ),
    );
    return [...topicsAt(path, stream), ...guessed];
  });
}

/** `orders-2` is a topic in `orders-2/0/SEGMENT`, a partition of `orders` in `orders-2/SEGMENT`, and otherwise either. */
function topicsNamedBy(folder: string, below: string): string[] {
  const kafkaTopic = KAFKA_FOLDER.exec(folder)?.[1];
  if (kafkaTopic === undefined || /^\d+\/\d{20}\./.test(below)) return /^\d*$/.test(folder) ? [] : [folder];
  return /^\d{20}\./.test(below) ? [kafkaTopic] : [kafkaTopic, folder];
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
  return unlessThrown(() => realpathSync.native(path));
}
