/**
 * Detects a store's layout from the files that each broker keeps in its data folder.
 *
 * Our own layout can look similar. A stream named `orders-3` contains folders, while a Kafka partition contains segment
 * files. A stream named `streams` has partitions two levels down, while Iggy has `topics` there.
 */
import { type Dirent, lstatSync, opendirSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import type { StoreLayout } from '../../../core/store-root.js';

/**
 * How many entries of a store's folder, and how many subfolders, are inspected to recognise its layout. Kafka keeps
 * little but partitions there, so the first few are enough. Our own layout may have 100,000 folders, one per stream.
 */
const STORE_ENTRIES_JUDGED = 256;
const STORE_FOLDERS_JUDGED = 8;

/** Kafka writes the first file before it creates a topic, the second seconds after. A copied folder may lack both. */
const KAFKA_FILES = ['meta.properties', 'replication-offset-checkpoint'];
const KAFKA_PARTITION = /.-\d+$/;
const SEGMENT = /^\d{20}\.log$/;

/** Returns the layout of `root`. Defaults to our own, also for an empty folder. */
export function recognisedLayout(root: string): StoreLayout {
  if (KAFKA_FILES.some((name) => typeAt(join(root, name))?.isFile() === true)) return 'kafka';
  const streams = join(root, 'streams');
  if (foldersIn(streams, /^\d+$/).some((id) => isFolder(join(streams, id, 'topics')))) return 'iggy';
  const isKafka = foldersIn(root, KAFKA_PARTITION).some((name) => holdsSegment(join(root, name)));
  return isKafka ? 'kafka' : 'winnow';
}

/** True for a folder itself, not for a link to one. */
export function isFolder(path: string): boolean {
  return typeAt(path)?.isDirectory() === true;
}

function typeAt(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}

/** The first folders at `path` whose names fit. */
function foldersIn(path: string, pattern: RegExp): string[] {
  const fits = (entry: Dirent): boolean => entry.isDirectory() && pattern.test(entry.name);
  return isFolder(path) ? firstEntries(path, fits, STORE_FOLDERS_JUDGED) : [];
}

function holdsSegment(path: string): boolean {
  return firstEntries(path, (entry) => entry.isFile() && SEGMENT.test(entry.name), 1).length > 0;
}

/** Returns up to `most` matching names from the folder's first STORE_ENTRIES_JUDGED entries. */
function firstEntries(path: string, fits: (entry: Dirent) => boolean, most: number): string[] {
  const names: string[] = [];
  using entries = opendirSync(path);
  for (let judged = 0; judged < STORE_ENTRIES_JUDGED && names.length < most; judged++) {
    const entry = entries.readSync();
    if (entry === null) break;
    if (fits(entry)) names.push(entry.name);
  }
  return names;
}
