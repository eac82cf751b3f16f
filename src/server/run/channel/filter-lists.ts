/**
 * Keeps a channel's filters in a few immutable lists, oldest first. A compiled list can't change, so a single list would
 * have to be linked again for every join. But each list reads a batch's records again, so there must be few.
 *
 * - New filters wait until a batch needs them, and then become a list. A list is merged with the newer ones once those
 *   have twice its filters. So a filter is linked about log n times in its life, and there are about log n lists.
 * - A removed filter is only marked, until a quarter of its list is removed.
 * - A list also counts what batches have spent on the lists after it, and on its removed filters. Once that equals the
 *   cost of merging them, they are merged. So filters that stay the same end up as one list.
 * - Replies wait while a list is linked. So a long list forgets that count at each change, unless much has changed.
 *
 * Invariant: the versions that `forBatch` has returned never change.
 */
import { LIST_CLOSED, type PackedFilter, PackedList } from '../../../engine/scan/channel/plan-list.js';
import type { ListVersion } from '../../../engine/scan/channel/task.js';
import type { ScanSpec, SchemaSpec } from '../../../engine/scan/plan/spec.js';

/** A list is merged with the newer ones once they have this many times its filters. */
const GROWTH = 2;

/** Linking a list of this length takes about a tenth of a second. */
const LONG_LIST_FILTERS = 4096;

/** Linking costs about as much as for this many more filters, however short the list is. */
const LINK_FILTERS_FIXED = 8;

/** Costs, in bytes of a batch that take as long to read: starting a list's scan, and linking a filter in one worker. */
const SCAN_COST = 16_000;
const LINK_COST = 16_000;

/** The share of a list that may be removed, or have joined after it, before linking it again is worth the wait. */
const CHANGED_SHARE = 1 / 4;

/** A filter that has compiled. */
export interface NewFilter {
  readonly id: string;
  readonly packed: Buffer;
  /** Its estimated memory in one worker. */
  readonly memoryBytes: number;
  /** The registry's schemas that it lists. */
  readonly schemas: readonly SchemaSpec[];
}

interface Member extends PackedFilter, Pick<NewFilter, 'memoryBytes' | 'schemas'> {
  list: List | undefined;
  index: number;
}

interface List {
  readonly key: string;
  readonly packed: PackedList;
  /** Undefined for a removed filter. */
  readonly members: (Member | undefined)[];
  removals: number;
  /** How much more memory may be removed before the list is built again. */
  removableBytes: number;
  /** What batches have spent because this list isn't the only one, or has removed filters. */
  wasted: number;
}

let lastSerial = 0;

export class FilterLists {
  /** The estimated memory of the filters in one worker. */
  memoryBytes = 0;
  /** By id: the schemas that the filters list, and how many filters do. */
  readonly schemas = new Map<number, { readonly schema: SchemaSpec; uses: number }>();
  readonly #spec: ScanSpec;
  readonly #workers: number;
  readonly #byId = new Map<string, Member>();
  /** The filters that are in no list yet, oldest first. */
  readonly #unlisted = new Set<Member>();
  readonly #lists: List[] = [];
  #replaced: PackedList[] = [];
  #versions: readonly ListVersion[] | undefined;

  constructor(spec: ScanSpec, workers: number) {
    this.#spec = spec;
    this.#workers = workers;
  }

  get count(): number {
    return this.#byId.size;
  }

  /** Returns the memory of the filter with this id, or undefined if there is none. */
  memoryBytesOf(id: string): number | undefined {
    return this.#byId.get(id)?.memoryBytes;
  }

  /** Adds a filter, in place of any that has its id. */
  add({ id, packed, memoryBytes, schemas }: NewFilter): void {
    this.remove(id);
    const place = { bytes: packed, start: 0, end: packed.length, list: undefined, index: 0 };
    const member: Member = { serial: (lastSerial += 1), memoryBytes, schemas, ...place };
    this.#byId.set(id, member);
    this.#unlisted.add(member);
    this.memoryBytes += memoryBytes;
    for (const schema of schemas) this.schemas.getOrInsert(schema.id, { schema, uses: 0 }).uses += 1;
  }

  remove(id: string): void {
    const member = this.#byId.get(id);
    if (member === undefined) return;
    this.#byId.delete(id);
    this.memoryBytes -= member.memoryBytes;
    for (const { id: schemaId } of member.schemas)
      if ((this.schemas.get(schemaId)!.uses -= 1) === 0) this.schemas.delete(schemaId);
    const { list, index } = member;
    if (list === undefined) return void this.#unlisted.delete(member);
    list.members[index] = undefined;
    list.packed.remove(index, (list.removals += 1));
    list.removableBytes -= member.memoryBytes;
    this.#versions = undefined;
    if (list.removableBytes < 0) this.#merge(this.#lists.indexOf(list), 1, []);
  }

  /** Returns the lists that judge a batch of this size at this place in the order of the messages. */
  forBatch(batchBytes: number): readonly ListVersion[] {
    const lists = this.#lists;
    const isJoined = this.#unlisted.size > 0;
    const isChanged = isJoined || this.#versions === undefined;
    let [from, newer] = [lists.length, this.#unlisted.size];
    for (let at = lists.length - 1; at >= 0; at--) {
      const list = lists[at]!;
      const count = list.members.length - list.removals;
      if (newer > 0 || list.removals > 0) list.wasted += SCAN_COST + batchBytes;
      if (isChanged && count > LONG_LIST_FILTERS && newer < count * CHANGED_SHARE) list.wasted = 0;
      const isOutgrown = newer >= GROWTH * count;
      newer += count;
      if (isOutgrown || list.wasted >= (newer + LINK_FILTERS_FIXED) * LINK_COST * this.#workers) from = at;
    }
    if (isJoined || from < lists.length) {
      this.#merge(from, Infinity, [...this.#unlisted]);
      this.#unlisted.clear();
    }
    return (this.#versions ??= lists.map(({ key, packed, removals }) => ({ key, memory: packed.memory, removals })));
  }

  /** Returns the lists that were replaced since the last call, if any. Earlier batches may still need them. */
  takeReplaced(): PackedList[] | undefined {
    return this.#replaced.length === 0 ? undefined : this.#replaced.splice(0);
  }

  /** Lets the workers free the current lists. */
  close(): void {
    for (const { packed } of this.#lists) packed.status = LIST_CLOSED;
  }

  /** Replaces `count` lists by one that has their filters and `more`, or by none if that would be empty. */
  #merge(from: number, count: number, more: readonly Member[]): void {
    const old = this.#lists.splice(from, count);
    const members = old.flatMap((list) => list.members.filter((member) => member !== undefined)).concat(more);
    for (const { packed } of old) this.#replaced.push(packed);
    this.#versions = undefined;
    if (members.length === 0) return;
    const schemas = Array.from(this.schemas.values(), ({ schema }) => schema);
    const packed = PackedList.create({ ...this.#spec, schemas }, members);
    const list: List = { key: `list ${(lastSerial += 1)}`, packed, members, removals: 0, removableBytes: 0, wasted: 0 };
    for (const [index, member] of members.entries()) {
      member.list = list;
      member.index = index;
      list.removableBytes += member.memoryBytes * CHANGED_SHARE;
    }
    this.#lists.splice(from, 0, list);
  }
}
