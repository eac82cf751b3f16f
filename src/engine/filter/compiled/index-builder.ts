/**
 * Builds the tree of the index (`index-tree.ts`) from the covers of the filters (`filter-covers.ts`).
 *
 * Each filter goes under its most selective cover. If many filters then share a node, they are divided again by their
 * other covers: `region == "eu" && level >= 700 && level < 800` is found by the region, and then by the level.
 *
 * Invariant: each cover alone proves that a filter can be skipped, so the choice among them affects only speed. A filter
 * is handled a bounded number of times, and the work can pause after each.
 */
import { mapInSteps, type Steps } from '../../../core/steps.js';
import { type LoweredFilter, NOTHING, type Scalar, type ValueSource } from '../ir.js';
import { type Check, type Keys, NONE, valueName } from './covers.js';
import { coversOf, type FilterCover, isSlotEquality, PAYLOAD_CHECK } from './filter-covers.js';
import {
  appended,
  filtersMinOf,
  Gate,
  type Group,
  IndexNode,
  type Lookup,
  SlotLookup,
  TableLookup,
} from './index-tree.js';
import { isEquality } from './key-tables.js';
import { payloadKey } from './payload-key.js';
import type { IndexParts } from './shared-tests.js';

/** The most nodes on one level for a filter that is under several keys on the level above. */
const NESTED_ENTRIES_MAX = 64;

/** The most lookups on the way to a filter. */
const LEVELS_MAX = 4;

/** A node with fewer filters isn't divided, unless it is under a header, where the next level is the payload's first. */
const DIVIDED_FILTERS_MIN = 8;

/** A filter on its way down the tree. */
interface Entry {
  readonly index: number;
  /** The covers that the levels above haven't used. */
  readonly covers: readonly FilterCover[];
  /** How many nodes of this level have the filter. */
  readonly copies: number;
}

/** The filters of one node that may be divided further. */
interface Division {
  readonly node: IndexNode;
  readonly entries: Entry[];
  readonly level: number;
  readonly isUnderHeader: boolean;
}

/** Among the filters of a division: how many could use one lookup, and how many each of its keys. */
interface Tally {
  filters: number;
  lastIndex: number;
  readonly byValue: Map<string, number>;
}

export class IndexBuilder {
  readonly root = new IndexNode();
  readonly groupsOf: (readonly Group[])[];
  /** For each filter: 1 if it is under an exact cover, so that a record with one of its keys is a match. */
  readonly isExact: Uint8Array;
  /** True if some filter is in several lookups of one node, as for `a == 1 || b == 1`. */
  hasAlternatives = false;
  private readonly filters: readonly LoweredFilter[];
  private readonly parts: IndexParts;
  private readonly lookups: Lookup[] = [];
  /** The tallies of the division that is being placed. */
  private readonly tallies = new Map<string, Tally>();
  /** The divisions that are still to be placed. */
  private readonly divisions = new Map<IndexNode, Division>();

  constructor(filters: readonly LoweredFilter[], parts: IndexParts) {
    this.filters = filters;
    this.parts = parts;
    this.groupsOf = filters.map(() => NONE);
    this.isExact = new Uint8Array(filters.length);
  }

  /** Adds the filters with these indexes. If `isOn` is false, each is a candidate for every record. */
  *placeAll(members: Iterable<number>, isOn: boolean): Steps<void> {
    const { filters, root, divisions } = this;
    // As a candidate for every record, a refused entry would keep the scan from skipping any.
    const indexes = [...members].filter((index) => filters[index] !== NOTHING);
    const entryOf = (index: number): Entry => ({
      index,
      covers: isOn ? coversOf(filters[index]!).covers : NONE,
      copies: 1,
    });
    divisions.set(root, { node: root, entries: yield* mapInSteps(indexes, entryOf), level: 0, isUnderHeader: false });
    for (const division of divisions.values()) {
      divisions.delete(division.node);
      yield* this.divide(division);
    }
    for (const lookup of this.lookups) yield* lookup.finish();
  }

  private *divide(division: Division): Steps<void> {
    const { node, entries, level, isUnderHeader } = division;
    if (level > 0 && entries.length < (isUnderHeader ? 2 : DIVIDED_FILTERS_MIN)) {
      yield* mapInSteps(entries, ({ index }) => node.addFilter(index));
      return;
    }
    this.tallies.clear();
    const hasChoice = entries.some(({ covers }) => covers.length > 1);
    if (level > 0 || hasChoice || entries.some(({ covers }) => covers[0]?.isPlain === false))
      yield* mapInSteps(entries, (entry) => this.count(entry, hasChoice));
    for (const entry of entries) {
      const cover = this.choose(entry, division);
      if (cover === undefined) node.addFilter(entry.index);
      else this.place(entry, cover, division);
      yield;
    }
  }

  private count({ index, covers }: Entry, hasChoice: boolean): void {
    for (const cover of covers) {
      for (const keys of cover.keys) {
        const tally = this.tallyOf(cover, keys);
        if (tally.lastIndex !== index) tally.filters += 1;
        tally.lastIndex = index;
        if (!hasChoice || keys.kind === 'range') continue;
        for (const name of keys.values.map(valueName)) tally.byValue.set(name, (tally.byValue.get(name) ?? 0) + 1);
      }
    }
  }

  private tallyOf({ before }: FilterCover, { name }: Keys): Tally {
    const key = before.length === 0 ? name : name + namesOf(before);
    return this.tallies.getOrInsertComputed(key, () => ({ filters: 0, lastIndex: -1, byValue: new Map() }));
  }

  private choose({ covers, copies }: Entry, { level, isUnderHeader }: Division): FilterCover | undefined {
    const usable = covers.filter((cover) => {
      if (copies > 1 && copies * sizeOf(cover) > NESTED_ENTRIES_MAX) return false;
      if (cover.isPlain && (level === 0 || (isUnderHeader && !isOnHeader(cover)))) return true;
      return cover.keys.every((keys) => this.tallyOf(cover, keys).filters >= filtersMinOf(keys));
    });
    if (usable.length <= 1 || level > 0) return this.mostSelective(usable);
    const header = this.mostSelective(usable.filter(isOnHeader));
    const other = this.mostSelective(usable.filter((cover) => !isOnHeader(cover)));
    if (header === undefined || other === undefined) return header ?? other;
    // A header goes first, because it may spare reading the payload. If the other cover then doesn't fit below it, the
    // header stays unless it would leave far more candidates.
    const fitsBelow = sizeOf(header) * sizeOf(other) <= NESTED_ENTRIES_MAX;
    const isFarWorse = rankOf(other) === 0 && this.sharingOf(header) > NESTED_ENTRIES_MAX * this.sharingOf(other);
    return !fitsBelow && isFarWorse ? other : header;
  }

  /** On a tie, fewer keys win, because fewer records will have them. */
  private mostSelective(covers: readonly FilterCover[]): FilterCover | undefined {
    let best = covers[0];
    for (const cover of covers.slice(1)) {
      const order =
        rankOf(cover) - rankOf(best!) ||
        this.sharingOf(cover) - this.sharingOf(best!) ||
        sizeOf(cover) - sizeOf(best!) ||
        Number(best!.isPlain) - Number(cover.isPlain);
      if (order < 0) best = cover;
    }
    return best;
  }

  /** Returns the most filters that share one of the cover's keys. */
  private sharingOf(cover: FilterCover): number {
    let most = 0;
    for (const keys of cover.keys) {
      const { byValue } = this.tallyOf(cover, keys);
      for (const value of keys.values) most = Math.max(most, byValue.get(valueName(value)) ?? 0);
    }
    return most;
  }

  private place({ index, covers, copies }: Entry, cover: FilterCover, division: Division): void {
    const { judgesHeaders, headerLeaves, mayFaultEarly } = coversOf(this.filters[index]!);
    const level = division.level + 1;
    this.hasAlternatives ||= cover.keys.length > 1;
    if (level === 1 && covers.length === 1 && cover.isExact) this.isExact[index] = 1;
    const isSure = !mayFaultEarly && (division.isUnderHeader ? headerLeaves === 1 : !judgesHeaders);
    const parent = this.joinGate(index, division.node, cover.before, false);
    const left = level < LEVELS_MAX ? covers.filter((other) => other !== cover) : NONE;
    const below: Entry = { index, covers: left, copies: copies * sizeOf(cover) };
    for (const keys of cover.keys) {
      const lookup = this.joinLookup(index, parent, keys, isSure);
      for (const value of keys.values) {
        const node = lookup.nodeOf(value);
        if (left.length === 0 || below.copies > NESTED_ENTRIES_MAX) node.addFilter(index);
        else {
          const create = (): Division => ({
            node,
            entries: [],
            level,
            isUnderHeader: level === 1 && isOnHeader(cover),
          });
          this.divisions.getOrInsertComputed(node, create).entries.push(below);
        }
      }
    }
  }

  /** `isSure` is true if the filter reads the payload of every record that gets to `parent`. */
  private joinLookup(index: number, parent: IndexNode, keys: Keys, isSure: boolean): Lookup {
    const filter = this.filters[index]!;
    const list = !keys.readsPayload ? 'headers' : isSure ? 'sure' : 'guarded';
    const lookup = parent.lookupOf(list, list === 'guarded' ? `${list} ${keys.name}` : keys.name, () => {
      const { source } = keys.subject as { source: ValueSource };
      const made = isSlotEquality(keys)
        ? new SlotLookup(filter, source, keys.kind as Scalar['kind'], this.parts)
        : new TableLookup(filter, keys, filtersMinOf(keys), this.parts);
      this.lookups.push(made);
      return made;
    });
    // Here the filter can't match by these keys. It needs evaluating only for a fault, or for a mismatch that is
    // delivered or counted.
    for (const node of lookup instanceof SlotLookup ? [lookup.whenEmpty, lookup.whenMistyped] : [lookup.whenEmpty]) {
      const isCounted =
        keys.countsMismatch === 'always' || (keys.countsMismatch !== 'never' && node === lookup.whenMistyped);
      const findsMismatches = isCounted || filter.mismatchPolicy === 'pass';
      const checks = coversOf(filter).checks.filter((check) =>
        check === PAYLOAD_CHECK ? !keys.readsPayload : check.findsFaults || findsMismatches,
      );
      this.joinGate(index, node, checks, findsMismatches);
    }
    return this.join(index, lookup);
  }

  /** Makes the filter a candidate at `node` if one of the checks fails. Returns the node that is reached otherwise. */
  private joinGate(index: number, node: IndexNode, checks: readonly Check[], findsMismatches: boolean): IndexNode {
    if (checks.length === 0) return node;
    const filter = this.filters[index]!;
    const name = `gate ${findsMismatches} ${payloadKey(filter)}${namesOf(checks)}`;
    const gate = node.gateOf(name, () => new Gate(filter, checks, findsMismatches, this.parts));
    return this.join(index, gate).node;
  }

  private join<One extends Group>(index: number, group: One): One {
    // A filter joins a gate again for another of its keys.
    if (group.filters.at(-1) === index) return group;
    group.filters.push(index);
    this.groupsOf[index] = appended(this.groupsOf[index]!, group);
    return group;
  }
}

function namesOf(checks: readonly Check[]): string {
  return checks.map(({ name }) => `\n${name}`).join('');
}

function sizeOf({ keys }: FilterCover): number {
  return keys.reduce((sum, { values }) => sum + values.length, 0);
}

function isOnHeader({ isPlain, keys }: FilterCover): boolean {
  return isPlain && !keys[0]!.readsPayload;
}

/**
 * Orders covers by how many records their keys are likely to have: equalities, parts of a text, ranges with two bounds,
 * and ranges with one. Counting filters can't tell that, because `level > 1` and `level > 2` share no key.
 */
function rankOf({ keys }: FilterCover): number {
  let rank = 0;
  for (const { kind, values } of keys) {
    if (!isEquality(kind)) rank = Math.max(rank, 1);
    for (const value of kind === 'range' ? values : NONE)
      if (value.kind === 'range') rank = Math.max(rank, Number.isFinite(value.high - value.low) ? 2 : 3);
  }
  return rank;
}

/** Returns an upper bound on the nodes that hold the filter or lead to it, for estimates of memory. */
export function countIndexEntries(filter: LoweredFilter): number {
  const sizes = coversOf(filter).covers.map(sizeOf);
  const nested = Math.min(
    sizes.reduce((product, size) => product * size, 1),
    NESTED_ENTRIES_MAX,
  );
  return sizes.length === 0 ? 0 : Math.max(...sizes) + (Math.min(sizes.length, LEVELS_MAX) - 1) * nested;
}
