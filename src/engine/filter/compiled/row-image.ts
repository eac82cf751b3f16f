/**
 * Chooses the filters that the WebAssembly kernel evaluates on a batch of records ("rows") at once, and encodes them as
 * the image that `workers/kernel/row-filters.ts` describes. A condition that several filters have is written once.
 *
 * Four kinds of filter are left to the index, which is faster for them:
 * - Those that read a header, because the header may make parsing the payload unnecessary.
 * - Those that may fault before the payload is read, as on the key, because the kernel could then reject no row.
 * - Those that compare one path with many different values, like a thousand filters `tenant eq "…"`.
 * - Many that share a lookup of other keys, if the kernel can't test those keys, or can't take so many filters.
 */
import type { RowJudge } from '../../codec/walker.js';
import { pathKey } from '../../../core/record/path.js';
import { ROW_FILTERS_MAX, ROW_IMAGE_BYTES_MAX, ROW_LITERALS_MAX, ROW_PROGRAM_FILTERS_MAX } from './row-limits.js';
import {
  type EvaluationLimits,
  forEachLeaf,
  headerFirst,
  type CompareLeaf,
  type Leaf,
  limitsFor,
  type LoweredFilter,
  type Predicate,
  readsPayload,
  type TextLeaf,
} from '../ir.js';
import { quickSubjectBytesOf } from '../text/pattern-bound.js';
import { byteWorkOf } from '../text/text-work.js';
import { findRequiredLiterals } from '../text/pattern-literals.js';
import { type Keys, valueName } from './covers.js';
import { coversOf, equalityOf, type FilterCover } from './filter-covers.js';
import type { Payload } from './payloads.js';
import type { SlotSource } from './record.js';
import { conditionWords, containsWords } from './row-conditions.js';
import { expressionMayFault } from './expression/term-faults.js';

const NODE_CONDITION = 0;
const NODE_ALL = 1;
const NODE_ANY = 2;
const NODE_NOT = 3;
const NODE_UNDECIDED = 4;
const NODE_MAY_FAULT = 5;

/** A filter leaves the rows for a lookup only if this many share it. Otherwise the rows may reject more. */
const INDEXED_FILTERS_MIN = 16;

/** The filters in a group. Each has one bit of a 32-bit result. */
const GROUP_FILTERS = 32;

/** On a valid payload, leaves of these kinds and sources fault only for too much work. Any other leaf may fault. */
const KNOWN_LEAVES: ReadonlySet<string> = new Set(['compare', 'coerce', 'presence', 'text', 'some', 'constant']);
const KNOWN_SOURCES: ReadonlySet<string> = new Set(['payload', 'within', 'element']);

/** Up to 32 filters that agree on whether a payload can be read. Bit `i` of the kernel's answers is `filters[i]`. */
export interface FilterGroup {
  readonly source: SlotSource;
  readonly heedsHeaders: boolean;
  readonly filters: number[];
}

export interface RowImage {
  readonly judge: RowJudge;
  readonly words: Int32Array;
  readonly filterGroups: readonly FilterGroup[];
  /** True if the image has only one filter. */
  readonly isSingle: boolean;
  /** The size of the largest payload that all its filters read. */
  readonly payloadBytesMax: number;
}

/** Only JSON is walked in rows. `json` and `auto` share its walker. Returns null if no filter would gain. */
export function buildRowImage(
  filters: readonly LoweredFilter[],
  payloadOf: (filter: LoweredFilter) => Payload,
  limits: EvaluationLimits,
): RowImage | null {
  if (filters.length > ROW_PROGRAM_FILTERS_MAX) return null;
  const readers = [...filters.entries()].filter(([, filter]) => {
    const { judgesHeaders, mayFaultEarly } = coversOf(filter);
    const readsJson = (filter.codec === 'json' || filter.codec === 'auto') && readsPayload(filter.root);
    return readsJson && !judgesHeaders && !mayFaultEarly;
  });
  const judge = readers.length === 0 ? undefined : payloadOf(readers[0]![1]).values.rowJudge;
  if (judge === undefined) return null;
  // If each of several filters is just one equality, the index finds all their matches with one lookup for each path.
  if (readers.length > 1 && readers.every(([, { root }]) => equalityOf(root) !== undefined)) return null;
  const covers = readers.map(([, filter]) => coversOf(filter).covers);
  const isHighCardinality = findHighCardinality(
    covers.map((own) => own.flatMap(({ isPlain, keys }) => (isPlain ? keys : []))),
  );
  const hasOtherKeys = findOtherKeys(covers);
  const inRows = readers.filter((_, at) => !isHighCardinality[at] && !hasOtherKeys[at]);
  const writer = new ImageWriter();
  for (const [index, filter] of inRows.slice(0, ROW_FILTERS_MAX)) {
    writer.add(index, filter, payloadOf(filter));
  }
  const { filterGroups } = writer;
  const judged = filterGroups.flatMap((filterGroup) => filterGroup.filters);
  const isSingle = judged.length === 1;
  // One filter shares no condition. It gains only if whole rows can be skipped, which any other filter would prevent.
  if (judged.length === 0 || (isSingle && (filters.length > 1 || !writer.hasConditions))) return null;
  const payloadBytesMax = Math.min(...judged.map((index) => limitsFor(filters[index]!, limits).maxPayloadBytes));
  return { judge, words: writer.words(), filterGroups, isSingle, payloadBytesMax };
}

/** For each filter's equalities: whether one is on a path that the filters compare with many values. */
function findHighCardinality(equalities: readonly (readonly Keys[])[]): boolean[] {
  const byPath = new Map<string, Set<string>>();
  const gather = ({ subject, kind, values: literals }: Keys): ReadonlySet<string> => {
    const key = subject.via === 'slot' && subject.source.from === 'payload' ? pathKey(subject.source.path) : '';
    const values = byPath.getOrInsertComputed(key, () => new Set());
    if (values.size <= ROW_LITERALS_MAX) for (const literal of literals) values.add(`${kind} ${valueName(literal)}`);
    return values;
  };
  const gathered = equalities.map((own) => own.map(gather));
  return gathered.map((own) => own.some(({ size }) => size > ROW_LITERALS_MAX));
}

/**
 * For each filter's covers: whether the index has a better one than a plain equality. Any will do if the rows can't take
 * all filters. Otherwise it must be one that the kernel can't test.
 */
function findOtherKeys(covers: readonly (readonly FilterCover[])[]): boolean[] {
  const isOutsideKernel = ({ keys }: FilterCover): boolean =>
    keys.some(({ subject }) => subject.via === 'term') || keys.every(({ subject }) => subject.via === 'tape');
  const better = covers.map((own) =>
    own.filter((cover) => (covers.length > ROW_FILTERS_MAX ? !cover.isPlain : isOutsideKernel(cover))),
  );
  const names = better.flatMap((own) => [...new Set(own.flatMap(({ keys }) => keys.map(({ name }) => name)))]);
  const users = Map.groupBy(names, (name) => name);
  const isShared = ({ name }: Keys): boolean => users.get(name)!.length >= INDEXED_FILTERS_MIN;
  return better.map((own) => own.some(({ keys }) => keys.every(isShared)));
}

/** False if no valid payload can make the predicate fault, however large its values are. */
export function mayFault(predicate: Predicate): boolean {
  let found = false;
  forEachLeaf(predicate, (leaf) => {
    if (leaf.node === 'expression') found ||= expressionMayFault(leaf);
    else found ||= !KNOWN_LEAVES.has(leaf.node) || !KNOWN_SOURCES.has(leaf.source.from);
    found ||= (leaf.node === 'text' && leaf.kind === 'regex') || byteWorkOf(leaf) > 0;
    found ||= leaf.node === 'some' && leaf.where !== null && mayFault(leaf.where);
  });
  return found;
}

/** The kernel leaves `containsWords` undecided for a longer string. */
const TESTED_TEXT_BYTES_MAX = 256;

class ImageWriter {
  readonly filterGroups: FilterGroup[] = [];
  /** The words of each filter, by its index in the program. */
  private readonly trees = new Map<number, readonly number[]>();
  private readonly conditions: (readonly number[])[] = [];
  /** The number of each condition, by its words. */
  private readonly numbers = new Map<string, number>();
  /** The two counts take a word each. */
  private wordsLeft = ROW_IMAGE_BYTES_MAX / 4 - 2;

  /** False if the kernel can test no leaf, as with a lone `exists`. */
  get hasConditions(): boolean {
    return this.conditions.length > 0;
  }

  /** Adds a filter, unless it doesn't fit. */
  add(index: number, filter: LoweredFilter, payload: Payload): void {
    const { root, heedsHeaders } = filter;
    const known = this.conditions.length;
    const tree = this.nodeWords(root, filter, payload);
    // One more word is for the filter group that it may begin.
    const size = 1 + tree.length + this.conditions.slice(known).flat().length;
    if (size > this.wordsLeft) {
      for (const words of this.conditions.splice(known)) this.numbers.delete(words.join());
      return;
    }
    this.wordsLeft -= size;
    this.trees.set(index, tree);
    const { source } = payload;
    const filterGroup = this.filterGroups.find((one) => one.source === source && one.filters.length < GROUP_FILTERS);
    if (filterGroup === undefined) this.filterGroups.push({ source, heedsHeaders, filters: [index] });
    else filterGroup.filters.push(index);
  }

  words(): Int32Array {
    const { conditions, trees } = this;
    const filterGroups = this.filterGroups.map(({ filters }) => [
      filters.length,
      ...filters.flatMap((index) => trees.get(index)!),
    ]);
    return Int32Array.from([conditions.length, ...conditions.flat(), filterGroups.length, ...filterGroups.flat()]);
  }

  private nodeWords(node: Predicate, filter: LoweredFilter, payload: Payload): number[] {
    const wordsOf = (child: Predicate): number[] => this.nodeWords(child, filter, payload);
    switch (node.node) {
      case 'all':
      case 'any': {
        const head = (node.node === 'all' ? NODE_ALL : NODE_ANY) + 8 * node.children.length;
        return [head, ...headerFirst(node.children).flatMap(wordsOf)];
      }
      case 'not':
        return [NODE_NOT, ...wordsOf(node.child)];
      default:
        // Not with `candidates`: the prefilter adapts to the evaluated records, so skipping would change `unvalidated`.
        return node.node === 'text' && node.kind === 'regex' && filter.validate !== 'candidates'
          ? this.regexWords(node, payload)
          : byteWorkOf(node) > 0 && filter.validate !== 'candidates'
            ? this.chargedWords(node as TextLeaf | CompareLeaf, payload)
            : [this.leafWord(node, payload)];
    }
  }

  /** Puts the literals that a regex requires in front of it, so that only rows with those literals reach the engine. */
  private regexWords(leaf: TextLeaf, payload: Payload): number[] {
    const slot = findSlot(leaf, payload);
    if (slot === undefined) return [NODE_MAY_FAULT];
    if (quickSubjectBytesOf(leaf.pattern) < TESTED_TEXT_BYTES_MAX) return [NODE_MAY_FAULT];
    const choices = findRequiredLiterals(leaf.pattern, leaf.caseInsensitive);
    const conditions = choices.map((texts) => this.conditionWord(containsWords(texts, slot)));
    return choices.length === 0
      ? [NODE_MAY_FAULT]
      : [NODE_ALL + 8 * (choices.length + 1), ...conditions, NODE_MAY_FAULT];
  }

  /** The kernel rejects only short texts, on which a charged leaf can't fault. */
  private chargedWords({ byteWork: _byteWork, ...free }: TextLeaf | CompareLeaf, payload: Payload): number[] {
    return [NODE_ALL + 8 * 2, this.leafWord(free, payload), NODE_MAY_FAULT];
  }

  private leafWord(leaf: Leaf, payload: Payload): number {
    if (mayFault(leaf)) return NODE_MAY_FAULT;
    if (leaf.node === 'expression') return NODE_UNDECIDED;
    const slot = findSlot(leaf, payload);
    const words = slot === undefined ? null : conditionWords(leaf, slot, payload.source.texts);
    return words === null ? NODE_UNDECIDED : this.conditionWord(words);
  }

  private conditionWord(words: readonly number[]): number {
    const key = words.join();
    return NODE_CONDITION + 8 * this.numbers.getOrInsertComputed(key, () => this.conditions.push(words) - 1);
  }
}

function findSlot({ source }: Exclude<Leaf, { node: 'expression' }>, payload: Payload): number | undefined {
  return source.from === 'payload' ? payload.slots.get(pathKey(source.path)) : undefined;
}
