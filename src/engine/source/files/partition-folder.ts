/**
 * Finds a partition in a store and lists the segments that a scan must read.
 *
 * A store is a broker's data folder, or has our own layout:
 *
 *     kafka    TOPIC-PARTITION/                           one stream for all topics, by default named after the store
 *     iggy     streams/ID/topics/ID/partitions/ID/        stream and topic are ids in decimal
 *     winnow   STREAM/TOPIC/PARTITION/
 *
 * If the layout isn't configured, it is detected (`store-layout.ts`). In all three, a segment's name is its first
 * offset in 20 digits plus `.log`. Nothing else counts as a segment: not `.log.deleted`, `.log.cleaned` or `.log.swap`
 * files, nor the folders `TOPIC-PARTITION.ID-delete`, `-future` and `-stray`.
 */
import { lstatSync, opendirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isGranted } from '../../../core/access/grant-pattern.js';
import { isAllowed, Refusal, refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import type { RecordStamp } from '../../../core/log-identity.js';
import { PARTITION_ENTRIES_MAX } from '../../../core/limits/read-limits.js';
import type { StoreLayout, StoreRoot } from '../../../core/store-root.js';
import { FileFolder } from './file-folder.js';
import type { FrameCursor } from '../frame-cursor.js';
import { isInGap, withGaps } from './iggy-gaps.js';
import type { StoreRoots } from './file-topics.js';
import { checkDenials, checkLink, nameInStore, type StoreGrants } from './links.js';
import { listLog } from './kafka/list-log.js';
import type {
  FoundTopic,
  ListedSegment,
  PartitionListing,
  PartitionName,
  PartitionSeen,
  SegmentFile,
  TopicName,
  WantedRecords,
  WantedStamp,
} from './listed-partition.js';
import { searchStamps } from './record-stamps.js';
import { fileNameOf, offsetsNamed } from './segment-name.js';
import { isFolder, recognisedLayout } from './store-layout.js';
import { attempt, fileSeen, folderUnder, isNotFound } from './stored-file.js';

/** A store whose folder exists, with links resolved. */
export interface OpenStore extends StoreRoot {
  readonly name: string;
  readonly grants?: StoreGrants;
  /** All stores, since several may contain a folder. */
  readonly all: StoreRoots;
}

/** The input of a listing: the wanted records, the progress of earlier calls, and when to stop. */
export interface ListingRequest {
  readonly wanted: WantedRecords;
  readonly seen: PartitionSeen;
  readonly isOver: () => boolean;
  /** The worker's cursor, to read single records with. */
  readonly cursor: FrameCursor;
}

/**
 * Lists a partition. Refuses a missing folder with `not_found`, and one with more than PARTITION_ENTRIES_MAX entries
 * with `too_large`. For Kafka, see also `listLog`. `field` points to the store in the request.
 */
export function listPartitionFolder(
  store: OpenStore,
  partition: PartitionName,
  { wanted, seen, isOver, cursor }: ListingRequest,
  field: string,
): PartitionListing {
  const layout = attempt(field, () => detectLayout(store, partition));
  const folder = folderOf(store, layout, partition);
  const path = partitionPath(store, layout, folder, field);
  checkLinkTarget(store, layout, partition, path, field);
  const names = namesIn(path, field);
  const opened = new FileFolder(path, `partition ${folder}`, field);
  const found = segmentsIn(path, names, field);
  const segments = layout === 'iggy' ? withGaps(opened, names, found) : found;
  const listed = { store: store.name, folder, layout };
  if (segments.length === 0) return { seen, partition: { ...listed, segments: [] } };
  const files = { folder: opened, names, segments };
  if (layout !== 'kafka') {
    const sought = [...(wanted.stamps ?? []), ...findPossibleLastRecords(segments, wanted.before ?? [])];
    const search = searchStamps({ ...files, isGapless: layout === 'iggy' }, cursor, sought, seen.stamps, isOver);
    if (search.done < sought.length) return { seen: { stamps: search } };
    const { stamps, end } = search;
    const lost = sought.map(({ offset }) => offset).filter((offset) => isInGap(segments, offset));
    const stamped = {
      start: segments[0]!.baseOffset,
      stamps,
      ...(lost.length > 0 && { lost }),
      ...(end === undefined ? {} : { end }),
    };
    const needed = begunAtStamp(neededFrom(segments, wanted), wanted, stamps);
    return { seen: {}, partition: { ...listed, segments: needed, stamped } };
  }
  const above = new FileFolder(store.folder, `store ${store.name}`, field);
  const listing = listLog(files, above, partition, wanted, seen, isOver);
  return { seen: listing.seen, ...(listing.found === undefined ? {} : { partition: { ...listed, ...listing.found } }) };
}

function segmentsIn(path: string, names: readonly string[], field: string): SegmentFile[] {
  const segments: SegmentFile[] = [];
  for (const baseOffset of offsetsNamed(names, 'log')) {
    if (baseOffset > OFFSET_MAX)
      refuse(
        'source_corrupt',
        `A .log file of the partition is named after an offset above ${OFFSET_MAX}. Move it out of the folder.`,
        { field },
      );
    const file = join(path, fileNameOf(baseOffset));
    const found = attempt(field, () => lstatSync(file, { bigint: true, throwIfNoEntry: false }));
    // Skip a file that was deleted in the meantime. Retention has then deleted all older ones too.
    if (found !== undefined) segments.push({ baseOffset, ...fileSeen(found) });
  }
  return segments;
}

/** Iggy's files have about 1 GiB. A search in a much larger one might outlast the listing's 10 s every time. */
const SEARCHED_FILE_BYTES_MAX = 2 ** 31;

/** Returns the offsets that may be the log's last record, to be stamped: those in the last file that isn't empty. */
function findPossibleLastRecords(segments: readonly SegmentFile[], offsets: readonly number[]): WantedStamp[] {
  const last = segments.findLast(({ length }) => length > 0);
  if (last === undefined || last.length > SEARCHED_FILE_BYTES_MAX) return [];
  return offsets.filter((offset) => offset >= last.baseOffset).map((offset) => ({ offset }));
}

/** The segments that may hold a wanted record, as far as their names tell. */
function neededFrom(segments: readonly SegmentFile[], wanted: WantedRecords): ListedSegment[] {
  const { offset, timestamp, isLast, isContinued } = wanted;
  const needed: number[] = [];
  if (timestamp !== undefined || isContinued === true) needed.push(0);
  // Include the previous record. Its stamp (`core/log-identity.ts`) may show whether the log has been replaced.
  if (offset !== undefined) needed.push(segments.findLastIndex(({ baseOffset }) => baseOffset < offset));
  if (isLast === true) {
    // The last file may have only the start of a frame. The last record is then in the previous file.
    const last = segments.findLastIndex(({ length }) => length > 0);
    needed.push(segments.findLastIndex(({ length }, at) => at < last && length > 0));
  }
  const from = Math.max(0, Math.min(...needed));
  return segments.slice(from).map((segment, at) => {
    const next = segments[from + at + 1];
    return { ...segment, isSealed: next !== undefined, ...(next === undefined ? {} : { endsBefore: next.baseOffset }) };
  });
}

/** Lets the scan begin at the last stamped record before its start, instead of at the beginning of that file. */
function begunAtStamp(
  segments: ListedSegment[],
  wanted: WantedRecords,
  stamps: readonly RecordStamp[],
): ListedSegment[] {
  const { offset = 0, timestamp, isLast } = wanted;
  const first = segments[0]!;
  if (timestamp !== undefined || isLast === true) return segments;
  const below = Math.min(offset, first.endsBefore ?? Infinity);
  const before = stamps.filter((stamp) => stamp.offset >= first.baseOffset && stamp.offset < below);
  if (before.length === 0) return segments;
  return segments.with(0, { ...first, startsAt: Math.max(...before.map(({ position }) => position)) });
}

/** If the partition exists in Winnow's own layout, that layout wins, so that no other folder can hide the partition. */
function detectLayout({ folder, layout }: OpenStore, partition: PartitionName): StoreLayout {
  if (layout !== undefined) return layout;
  const own = join(folder, partition.stream, partition.topic, String(partition.partition));
  return isFolder(own) ? 'winnow' : recognisedLayout(folder);
}

/** Returns the ids of a topic's partitions, ascending. A topic that isn't there yet has none. */
export function listTopicFolder(store: OpenStore, topic: TopicName, field: string): number[] {
  const layouts = new Set<StoreLayout>(
    store.layout === undefined ? ['winnow', attempt(field, () => recognisedLayout(store.folder))] : [store.layout],
  );
  for (const layout of layouts) {
    // In every layout, the path of a partition ends with its id.
    const first = folderOf(store, layout, { ...topic, partition: 0 });
    const prefix = basename(first).slice(0, -1);
    const ids = namesUnder(store, dirname(first), field)
      .filter((name) => name.startsWith(prefix) && /^(0|[1-9]\d*)$/.test(name.slice(prefix.length)))
      .map((name) => Number(name.slice(prefix.length)))
      .filter((id) => id <= 0xffff_ffff);
    if (ids.length === 0) continue;
    checkTopicLinkTarget(store, layout, { ...topic, ids }, field);
    return ids.toSorted((a, b) => a - b);
  }
  return [];
}

/**
 * Returns a store's topics, except those behind a link that the caller may not follow. Refuses with `too_large` if it has
 * more than PARTITION_ENTRIES_MAX folders to look into.
 */
export function listStoreFolder(store: OpenStore, field: string): FoundTopic[] {
  const layout = store.layout ?? attempt(field, () => recognisedLayout(store.folder));
  let folders = 0;
  // A link that is broken or leaves the store is no folder of it.
  const leadsToFolder = (path: string): boolean =>
    isFolder(join(store.folder, path)) ||
    (isAllowed(() => realFolder(store, path, field)) && isFolder(realFolder(store, path, field)));
  const foldersIn = (folder: string): string[] => {
    // A volume's `lost+found` can't be read.
    const names = namesUnder(store, folder, field).filter(
      (name) => name !== 'lost+found' && attempt(field, () => leadsToFolder(join(folder, name))),
    );
    if ((folders += names.length) <= PARTITION_ENTRIES_MAX) return names;
    return refuse('too_large', `The store has over ${PARTITION_ENTRIES_MAX} folders, which is too many to list.`);
  };
  if (layout === 'kafka') {
    const byTopic = new Map<string, number[]>();
    for (const name of foldersIn('.')) {
      const [, topic, id] = /^(.+)-(0|[1-9]\d{0,8})$/.exec(name) ?? [];
      // The controller's log is no topic.
      if (topic !== undefined && topic !== '__cluster_metadata')
        byTopic
          .set(topic, byTopic.get(topic) ?? [])
          .get(topic)!
          .push(Number(id));
    }
    const { name, stream = name } = store;
    return Array.from(byTopic, ([topic, ids]) => ({ stream, topic, ids: ids.toSorted((a, b) => a - b) }));
  }
  const [streams, topics] = layout === 'iggy' ? ['streams', 'topics'] : ['.', '.'];
  return foldersIn(streams)
    .flatMap((stream) => foldersIn(join(streams, stream, topics)).map((topic) => ({ stream, topic })))
    .map((name) => ({ ...name, ids: listTopicFolder({ ...store, layout, grants: undefined }, name, field) }))
    .filter((found) => found.ids.length > 0 && isAllowed(() => checkTopicLinkTarget(store, layout, found, field)));
}

function namesUnder(store: OpenStore, folder: string, field: string): string[] {
  try {
    return namesIn(realFolder(store, folder, field), field);
  } catch (thrown) {
    if (isNotFound(thrown)) return [];
    throw thrown;
  }
}

function realFolder(store: OpenStore, folder: string, field: string): string {
  return folder === '.' ? store.folder : folderUnder(store.folder, folder, field);
}

/** Where the partition is, relative to the store. */
function folderOf({ name, stream = name }: OpenStore, layout: StoreLayout, partition: PartitionName): string {
  switch (layout) {
    case 'kafka':
      // Permissions are granted by stream, so a topic must be reachable under only one stream name.
      if (partition.stream !== stream) {
        refuse(
          'not_found',
          `Store ${name} is a Kafka data folder, and its topics are in the stream "${stream}". Use that stream name.`,
          {
            field: '/source/stream',
            given: partition.stream,
          },
        );
      }
      return `${partition.topic}-${partition.partition}`;
    case 'iggy':
      return `streams/${partition.stream}/topics/${partition.topic}/partitions/${partition.partition}`;
    case 'winnow':
      return `${partition.stream}/${partition.topic}/${partition.partition}`;
  }
}

/** Like {@link checkLinkTarget}, for the folder that names a topic's partitions. */
function checkTopicLinkTarget(
  store: OpenStore,
  layout: StoreLayout,
  { ids, ...topic }: FoundTopic,
  field: string,
): void {
  if (store.grants === undefined) return;
  const pathOf = (partition: number): string => folderOf(store, layout, { ...topic, partition });
  const real = realFolder(store, dirname(pathOf(0)), field);
  for (const partition of ids)
    checkLinkTarget(store, layout, { ...topic, partition }, join(real, basename(pathOf(partition))), field);
}

/** Throws `forbidden` if the caller may not read the folder `real`, to which a partition's name has led. */
function checkLinkTarget(
  store: OpenStore,
  layout: StoreLayout,
  wanted: PartitionName,
  real: string,
  field: string,
): void {
  const { name, stream = name, grants } = store;
  checkDenials(grants, join(real, fileNameOf(0)), store.all);
  if (grants === undefined || real === join(store.folder, folderOf(store, layout, wanted))) return;
  // In every layout, grants call a partition `STREAM/TOPIC/PARTITION/`.
  let reached = `${nameInStore(store.folder, real)}/`;
  if (layout === 'kafka') reached = reached.replace(/^([^/]+)-(\d+)\/$/, (_, topic, id) => `${stream}/${topic}/${id}/`);
  if (layout === 'iggy') reached = reached.replace(/^streams\/(\d+)\/topics\/(\d+)\/partitions\//, '$1/$2/');
  const topic = `${wanted.stream}/${wanted.topic}/`;
  const asked = `${topic}${wanted.partition}/`;
  // A caller that got here without a grant on the partition reads through a group, which covers the whole topic.
  if (reached.startsWith(topic) && !isGranted(grants.paths, name, asked)) return;
  checkLink(grants, name, asked, reached, field);
}

/** The absolute path of a partition's folder, or `not_found` with the relative one. */
function partitionPath(store: OpenStore, layout: StoreLayout, folder: string, field: string): string {
  try {
    return folderUnder(store.folder, folder, field);
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.code !== 'not_found') throw thrown;
    const hint =
      layout === 'iggy' ? ' Iggy stores streams and topics by their ids, so give the ids instead of the names.' : '';
    return refuse('not_found', `No such partition: store ${store.name} has no folder ${folder}.${hint}`, { field });
  }
}

/** Returns the names of all entries in a folder. */
function namesIn(path: string, field: string): string[] {
  const names: string[] = [];
  using entries = attempt(field, () => opendirSync(path));
  for (;;) {
    const entry = attempt(field, () => entries.readSync());
    if (entry === null) return names;
    if (names.length === PARTITION_ENTRIES_MAX) {
      refuse(
        'too_large',
        `The partition's folder has too many entries (more than ${PARTITION_ENTRIES_MAX}). Use larger segments or shorter retention.`,
        {
          field,
          limit: PARTITION_ENTRIES_MAX,
        },
      );
    }
    names.push(entry.name);
  }
}
