/**
 * Gives a worker access to the configured stores: it opens segments by path and lists partitions by name.
 *
 * `stored-file.ts` opens the files, and makes sure that no path leaves its store.
 */
import { isAbsolute, join } from 'node:path';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { STORE_PATH_BYTES_MAX } from '../../../core/limits/limits.js';
import type { StoreRoot } from '../../../core/store-root.js';
import { checkDenials, checkLink, nameInStore, type StoreGrants } from './links.js';
import type { FoundTopic, PartitionListing, PartitionName, TopicName } from './listed-partition.js';
import {
  listPartitionFolder,
  type ListingRequest,
  listStoreFolder,
  listTopicFolder,
  type OpenStore,
} from './partition-folder.js';
import type { OpenedBefore, SegmentSource } from '../segment-source.js';
import { openUnder, realRootOf, type StoredSource } from './stored-file.js';

export class Stores {
  readonly #roots: Readonly<Record<string, StoreRoot>>;

  /** `roots` is keyed by store name. Folders aren't accessed until they are used. */
  constructor(roots: Readonly<Record<string, StoreRoot>>) {
    this.#roots = roots;
  }

  /**
   * Opens a segment that was listed, or opened in an earlier slice. Refuses like {@link open}, except that a file that
   * was deleted, or replaced before the scan began, is `unavailable`: retention and compaction do that routinely.
   * `field` points to the store in the request.
   */
  openListed(
    store: string,
    path: string,
    field: string,
    { listed, before }: { readonly listed?: OpenedBefore | undefined; readonly before?: OpenedBefore | undefined } = {},
  ): SegmentSource {
    try {
      return this.open(store, path, field, before ?? listed);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      const { problem } = thrown;
      if (problem.code === 'not_found') {
        refuse('unavailable', 'A segment was deleted after the partition had been listed. Try again.', { field });
      }
      if (problem.code === 'source_changed' && before === undefined) {
        refuse('unavailable', 'A segment was replaced after the partition had been listed. Try again.', { field });
      }
      // Compaction replaces files too. The next request checks the log's identity, and so tells the two apart.
      throw new Refusal({ ...problem, field, ...(problem.code === 'source_changed' ? { retryable: true } : {}) });
    }
  }

  /**
   * Lists a partition. `field` points to the store in the request. Refuses an unknown store with `not_found`, and
   * otherwise like {@link listPartitionFolder}.
   */
  list(
    store: string,
    partition: PartitionName,
    request: ListingRequest,
    field: string,
    grants?: StoreGrants,
  ): PartitionListing {
    return listPartitionFolder({ ...this.#opened(store, field), grants }, partition, request, field);
  }

  /** Returns the ids of a topic's partitions, ascending. Refuses an unknown store with `not_found`. */
  partitionIds(store: string, topic: TopicName, field: string, grants?: StoreGrants): number[] {
    return listTopicFolder({ ...this.#opened(store, field), grants }, topic, field);
  }

  topics(store: string, field: string, grants?: StoreGrants): FoundTopic[] {
    return listStoreFolder({ ...this.#opened(store, field), grants }, field);
  }

  /**
   * Opens the segment at `path` (relative, `/`-separated) under store `store`. `field` is the JSON pointer of the
   * segment in the request. With `before`, it must be the file that an earlier slice saw, and keeps that length.
   *
   * Refuses `not_found` (unknown store, no such file), `invalid_request` (a path that is not plain or leaves the root,
   * not a regular file), `forbidden` (not readable for the service, or a link beyond `grants`), `unavailable` (the store fails),
   * `source_changed` (another file than `before`, or a shorter one).
   */
  open(store: string, path: string, field: string, before?: OpenedBefore, grants?: StoreGrants): SegmentSource {
    const root = this.#rootOf(store, `${field}/store`);
    checkStorePath(path, `${field}/path`);
    // This comes first, so that the reply doesn't show which files a denied topic has.
    if (grants?.deniedTopics.length) checkDenials(grants, join(realRootOf(root.folder, field), path), this.#roots);
    const source = openUnder(root.folder, path, `${field}/path`, (realRoot, real) => {
      checkDenials(grants, real, this.#roots);
      if (real !== join(realRoot, path)) checkLink(grants, store, path, nameInStore(realRoot, real), `${field}/path`);
    });
    if (before === undefined) return source;
    try {
      checkSame(source, before, field);
    } catch (thrown) {
      source.close();
      throw thrown;
    }
    source.length = before.length;
    return source;
  }

  #opened(name: string, field: string): OpenStore {
    const root = this.#rootOf(name, field);
    return { ...root, name, folder: realRootOf(root.folder, field), all: this.#roots };
  }

  #rootOf(store: string, field: string): StoreRoot {
    const root = Object.hasOwn(this.#roots, store) ? this.#roots[store] : undefined;
    if (root !== undefined) return root;
    return refuse(
      'not_found',
      `Unknown store ${JSON.stringify(store.slice(0, 64))}. Use a store from the service's configuration.`,
      { field, given: store.slice(0, 64) },
    );
  }
}

/** Refuses `source_changed` where the file was replaced since, or lost bytes that an earlier slice saw. */
function checkSame(source: StoredSource, before: OpenedBefore, field: string): void {
  if (source.length < before.length) {
    refuse('source_changed', 'A stored segment became shorter while it was scanned. Start a new scan.', {
      field,
      limit: before.length,
      given: source.length,
    });
  }
  if (!source.isKnownAs(before.identity)) {
    refuse('source_changed', 'A stored segment was replaced while it was scanned. Start a new scan.', { field });
  }
}

/**
 * Checks the text of a stored path: 1…STORE_PATH_BYTES_MAX bytes of well-formed text, relative, no empty, `.` or `..`
 * part, no NUL, no `\` (a separator elsewhere). Refuses with `invalid_request` at `field`.
 */
export function checkStorePath(path: string, field: string): void {
  const bytes = Buffer.byteLength(path);
  if (bytes === 0)
    refuse('invalid_request', "The path is empty. Give the segment's path relative to its store.", { field });
  if (bytes > STORE_PATH_BYTES_MAX) {
    refuse(
      'invalid_request',
      `The path is too long: it has ${bytes} bytes, and the limit is ${STORE_PATH_BYTES_MAX}.`,
      {
        field,
        limit: STORE_PATH_BYTES_MAX,
        given: bytes,
      },
    );
  }
  if (path.includes('\0') || path.includes('\\') || /\p{Surrogate}/u.test(path)) {
    refuse(
      'invalid_request',
      'The path contains a backslash, a NUL character or invalid Unicode. Separate folders with "/".',
      { field },
    );
  }
  if (path.startsWith('/') || isAbsolute(path))
    refuse('invalid_request', 'The path is absolute. Give it relative to its store.', { field });
  for (const part of path.split('/')) {
    if (part === '' || part === '.' || part === '..') {
      refuse(
        'invalid_request',
        'The path has an empty, "." or ".." part. Give the direct path from the store to the file.',
        { field },
      );
    }
  }
}
