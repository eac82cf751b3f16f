/**
 * Remembers long lists of filters by their bytes, so that a list that is sent again isn't parsed again. A broker sends
 * the filters of all its subscribers with every few records, and they rarely change.
 *
 * Invariants:
 * - A remembered list is always the same frozen array, and no other `filters` is frozen. So any result that depends on
 *   the list alone, such as its check against the schema, can be cached in a `WeakMap`.
 * - A list is found only for the caller that sent it, and only in the same encoding.
 */
import { copyBytes } from '../../core/copy-bytes.js';
import { FILTERS_PER_SCAN_MAX } from '../../core/limits/limits.js';
import {
  KNOWN_LIST_FILTERS_MIN,
  KNOWN_LIST_MEMORY_BYTES_MAX,
  KNOWN_LISTS_MAX,
  KNOWN_LISTS_MEMORY_BYTES_MAX,
} from '../../core/limits/service-limits.js';
import { type FilterListRange, isLocated, type LocatedFilters } from '../../api/filter-list-range.js';

/**
 * A body is only searched near its ends. A list is found if at most this many bytes come before it, or at most this
 * many after it.
 */
const MARGIN_BYTES = 16 * 1024;

const NAME = Buffer.from('filters');
/** The JSON text between the key `filters` and its array. In MessagePack, the array directly follows the key. */
const JSON_GAP = /^"\s*:\s*(?=\[)/;
const JSON_GAP_BYTES_MAX = 32;
/** How many occurrences of "filters" one search tries. Payloads in the body may contain that word too. */
const NAMES_TRIED_MAX = 16;

/** A list's text is in memory as bytes, as strings of up to two bytes a character, and twice more in its plan. */
const MEMORY_PER_BYTE = 5;
/** The header of an object or a string, and the pointer to it. */
const MEMORY_PER_VALUE = 80;

/**
 * A list that was sent again is evicted last, until this many new lists have been cached since its last use.
 */
const STABLE_FOR_NEW_LISTS = 256;

/** Who sent a request body, and in which encoding. */
export interface Sender {
  /** Undefined if authentication is off. */
  readonly identity: string | undefined;
  readonly isMsgpack: boolean;
}

interface KnownList extends Sender {
  readonly bytes: Buffer;
  readonly values: number;
  readonly entries: readonly unknown[];
  readonly memoryBytes: number;
  /** The list is stable while `#newLists` is below this number. */
  stableUntil: number;
}

/**
 * A known list whose bytes occur in a body. Only the body's parser can tell whether they are the `filters` member, or
 * just part of a payload.
 */
export interface FoundList {
  readonly list: KnownList;
  readonly range: FilterListRange;
}

export class KnownFilters {
  /** The least recently used list comes first. */
  readonly #lists = new Set<KnownList>();
  #memoryBytes = 0;
  #newLists = 0;

  find(body: Buffer, sender: Sender): FoundList | undefined {
    const lists = this.#findListsOf(sender).filter(({ bytes }) => bytes.length < body.length);
    if (lists.length === 0) return undefined;
    const lengths = lists.map(({ bytes }) => bytes.length).toSorted((one, other) => one - other);
    const lateFrom = Math.max(MARGIN_BYTES - NAME.length, body.length - lengths.at(-1)! - MARGIN_BYTES);
    return (
      findBetween(body, 0, MARGIN_BYTES, lists, sender) ??
      findBetween(body, lateFrom, body.length - lengths[0]!, lists, sender)
    );
  }

  /**
   * Sets the final `filters` of a body that was parsed with a `FilterListHint`. If the parser skipped a known list,
   * `filters` becomes that list. Otherwise it becomes the parsed entries, which are cached if their number and size are
   * within the limits.
   */
  resolve(decoded: unknown, body: Buffer, sender: Sender, found: FoundList | undefined): void {
    const request = decoded as { filters?: unknown } | null;
    if (!isLocated(request?.filters)) return;
    const { filters } = request;
    request.filters = filters.isSkipped ? this.#reuse(found!.list) : this.#remember(filters, body, sender);
  }

  /** Returns the sender's lists, the most recently used one first. */
  #findListsOf({ identity, isMsgpack }: Sender): KnownList[] {
    return [...this.#lists].filter((list) => list.identity === identity && list.isMsgpack === isMsgpack).toReversed();
  }

  /** Marks a list as used and returns its entries. The list may have been evicted while a worker parsed the body. */
  #reuse(list: KnownList): readonly unknown[] {
    list.stableUntil = this.#newLists + STABLE_FOR_NEW_LISTS;
    if (this.#lists.delete(list)) this.#lists.add(list);
    return list.entries;
  }

  #remember(filters: LocatedFilters, body: Buffer, sender: Sender): readonly unknown[] {
    const { position, length, values } = filters.range;
    const entries = [...filters];
    if (entries.length < KNOWN_LIST_FILTERS_MIN || entries.length > FILTERS_PER_SCAN_MAX) return entries;
    const memoryBytes = length * MEMORY_PER_BYTE + values * MEMORY_PER_VALUE;
    // A body that was transferred to a worker is empty here.
    if (memoryBytes > KNOWN_LIST_MEMORY_BYTES_MAX || body.length === 0) return entries;
    const given = body.subarray(position, position + length);
    // The list may be cached already: `find` may have missed it, or a concurrent request may have added it.
    const same = this.#findListsOf(sender).find(({ bytes }) => bytes.length === length && bytes.equals(given));
    if (same !== undefined) return this.#reuse(same);
    const bytes = Buffer.allocUnsafeSlow(length);
    copyBytes(given, bytes, 0);
    this.#newLists += 1;
    this.#memoryBytes += memoryBytes;
    while (this.#lists.size >= KNOWN_LISTS_MAX || this.#memoryBytes > KNOWN_LISTS_MEMORY_BYTES_MAX) this.#evict();
    this.#lists.add({ ...sender, bytes, values, entries: Object.freeze(entries), memoryBytes, stableUntil: 0 });
    return entries;
  }

  /**
   * Evicts a list of the caller that has the largest share of the cache, and if possible one that isn't stable. So a
   * list that keeps changing replaces its own earlier versions.
   */
  #evict(): void {
    const shares = new Map<string | undefined, number>();
    for (const { identity, memoryBytes } of this.#lists) {
      const share = 1 / KNOWN_LISTS_MAX + memoryBytes / KNOWN_LISTS_MEMORY_BYTES_MAX;
      shares.set(identity, (shares.get(identity) ?? 0) + share);
    }
    const largest = [...shares.values()].reduce((most, share) => Math.max(most, share));
    const lists = [...this.#lists].filter(({ identity }) => shares.get(identity) === largest);
    const evicted = lists.find(({ stableUntil }) => stableUntil <= this.#newLists) ?? lists[0]!;
    this.#lists.delete(evicted);
    this.#memoryBytes -= evicted.memoryBytes;
  }
}

/** Looks for one of the lists behind each name `filters` that lies between two positions. */
function findBetween(
  body: Buffer,
  from: number,
  to: number,
  lists: readonly KnownList[],
  { isMsgpack }: Sender,
): FoundList | undefined {
  const searched = body.subarray(0, to);
  for (let tried = 0, at = from; tried < NAMES_TRIED_MAX; tried += 1) {
    at = searched.indexOf(NAME, at);
    if (at < 0) break;
    at += NAME.length;
    const gap = isMsgpack ? '' : JSON_GAP.exec(body.toString('latin1', at, at + JSON_GAP_BYTES_MAX))?.[0];
    if (gap === undefined) continue;
    const position = at + gap.length;
    const list = lists.find(({ bytes }) => hasBytesAt(body, position, bytes));
    if (list !== undefined) return { list, range: { position, length: list.bytes.length, values: list.values } };
  }
  return undefined;
}

/** PERF: versions of one list often have a long start in common, so the ends are compared first. */
function hasBytesAt(body: Buffer, position: number, bytes: Buffer): boolean {
  const end = position + bytes.length;
  if (end > body.length) return false;
  for (let back = Math.min(64, bytes.length); back > 0; back -= 1)
    if (body[end - back] !== bytes[bytes.length - back]) return false;
  return bytes.compare(body, position, end) === 0;
}
