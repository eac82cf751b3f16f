/**
 * Decides what a view's `keep`, `hide` and `hash` paths do with one value, and with each of its members
 * (docs/contract/hidden-fields.md "Paths"). All codecs use these rules, so a path means the same in each codec.
 *
 * An array takes no step in a path: its rule applies to each element. The same holds for the branches of a union.
 * A flattened name is a single field name with dots, such as "user.email", which the path `user.email` also matches.
 *
 * Invariants:
 * - A match by a flattened name or `**` only removes data. It never restores what `keep` omits, not even as a hash.
 * - Under a flattened name, a value that can't be entered or hashed doesn't make the record fail.
 * - Rules are created when a record first needs them. Under `**` they form cycles, so a traversal must limit itself.
 */
import { isUtf8 } from '../../core/utf8.js';
import { BoundedMemory } from './bounded-memory.js';
import { FlattenedNames, type NamePart, NameState } from './flattened-names.js';
import { EVERY_KEY, inLowerCase, type ListedPath, type ListedPaths } from './listed-path.js';
import { NameTable, type TableName } from './name-table.js';
import { afterName, endsHere, keyOf, namesAfter, type PathNode, treeOf } from './path-tree.js';
import { spend } from './work.js';

/** `enter`: some path continues inside the value, so the value is rewritten member by member. */
export type FieldAction = 'keep' | 'hide' | 'hash' | 'enter';

export type RecordPart = 'payload' | 'key' | 'headers';

export type RecordRules = Readonly<Record<RecordPart, FieldRule>>;

/** The nodes of the path tries (path-tree.ts) that are reached by the field names leading to a value. */
interface Progress {
  /** The nodes of `keep`, or null if `keep` omits nothing of the value. */
  readonly keep: readonly PathNode[] | null;
  /** The nodes of `hide` and `hash` that were reached by matching one whole field name per step. */
  readonly direct: readonly PathNode[];
  /** The nodes of `hide` and `hash` that were reached only by splitting a flattened name at its dots. */
  readonly flattened: readonly PathNode[];
}

/** The state shared by all rules for one part of a record: the payload, the key or the headers. */
interface Family {
  /** All names in the paths. The case-sensitive names, those of `keep`, come first. */
  readonly names: NameTable;
  readonly flattenedNames: FlattenedNames;
  readonly rules: Map<string, FieldRule>;
  readonly memory: BoundedMemory;
}

const ALL_BITS = -1;

export class FieldRule {
  readonly action: FieldAction;
  /** A listed path that ends at this value or passes through it, for error messages. Empty if there is none. */
  readonly path: string;
  /** True if only a wildcard or a flattened name matched, so the value may be of any type. See `ifUnfit`. */
  readonly isLenient: boolean;
  /** True if `*` or `**` can match the name of a member. */
  readonly hasWildcard: boolean;
  /** True if only paths with `**` matched, so a value that contains none of `names` has nothing to hide. */
  readonly onlySeeksNames: boolean;
  /** The start state for matching a member's flattened name against the paths of `hide` and `hash`. */
  readonly beforeParts: NameState;
  private readonly progress: Progress;
  private readonly family: Family;
  /** Caches the members' rules, by a name from the paths or by the state that a flattened name ended in. */
  private readonly members = new Map<TableName | NameState, FieldRule>();
  private ofUnnamed: FieldRule | undefined;
  private nextNames: readonly string[] | undefined;
  private bits: number | undefined;

  private constructor(progress: Progress, family: Family, staysThere: boolean) {
    const [action, nodes] = decide(progress);
    const [first] = nodes;
    this.progress = progress;
    this.family = family;
    this.beforeParts = new NameState([...progress.direct, ...progress.flattened], true);
    this.action = action === 'hide' && first === undefined && staysThere ? 'enter' : action;
    this.path = (first?.ending[0] ?? first?.path)?.text ?? '';
    const isLoose = (node: PathNode): boolean =>
      (action === 'enter' && node.followsWildcard) || progress.flattened.includes(node);
    this.isLenient = (action === 'enter' || action === 'hash') && nodes.every(isLoose);
    this.hasWildcard = this.nodes.some(({ isAnyDepth, next }) => isAnyDepth || next.has(EVERY_KEY));
    this.onlySeeksNames =
      action === 'enter' && nodes.every(({ followsAnyDepth, next }) => followsAnyDepth && !next.has(EVERY_KEY));
  }

  /**
   * Returns the root rule. If `keep` lists nothing, the root is hidden, unless `staysThere` is set, as it is for a
   * payload: then the root is entered, and its members are hidden.
   */
  static of({ keep, hide, hash }: ListedPaths, staysThere: boolean = false): FieldRule {
    const all: PathNode[] = [];
    const direct = [...treeOf('hide', hide, all), ...treeOf('hash', hash, all)];
    const kept = keep && treeOf('keep', keep, all);
    return new FieldRule(progressOf(kept, direct, []), familyOf(all), staysThere);
  }

  /** Returns the rule that keeps exactly the members with these names. */
  static keeping(names: readonly string[]): FieldRule {
    return FieldRule.of({ keep: names.map((text) => ({ text, steps: [text] })), hide: [], hash: [] });
  }

  /** True if a member that no path names, not even with `*`, is delivered. */
  get keepsUnlisted(): boolean {
    return this.progress.keep === null;
  }

  /** The paths of `hide` and `hash` that end at this value. */
  get endingPaths(): ListedPath[] {
    return this.beforeParts.nodes.flatMap(({ ending }) => ending);
  }

  /** The names that some path has as its next step. Those of `hide` and `hash` are in lower case. */
  get names(): readonly string[] {
    if (this.nextNames !== undefined) return this.nextNames;
    const names = namesAfter(this.nodes);
    spend(names.length);
    this.remember(names.length >> 4, () => (this.nextNames = undefined));
    return (this.nextNames = names);
  }

  /** The rule for a member whose name has no dot, and is none of `names` in any letter case. */
  get unnamed(): FieldRule {
    return this.ofUnnamed ?? this.rememberUnnamed();
  }

  /**
   * A 32-bit mask for quickly skipping members that no path can match. Each of `names` sets the bit (first byte + byte
   * length up to the first dot) modulo 32, which is the same in upper and lower case. A wildcard sets all bits.
   */
  get nameBits(): number {
    return (this.bits ??= this.hasWildcard
      ? ALL_BITS
      : this.names
          .map((name) => Buffer.from(name.split('.')[0]!))
          .reduce((bits, name) => bits | (1 << ((name[0] ?? 0) + name.length)), 0));
  }

  /** Returns the rule for a member of a value that is entered. It allocates, so ask once for each field of a schema. */
  member(name: string, aliases: readonly string[] = []): FieldRule {
    spend(1);
    if (aliases.length > 0) return this.named([name], [name, ...aliases]);
    const bytes = Buffer.from(name);
    return this.memberAt(bytes, 0, bytes.length);
  }

  /** Like `member`, for a name as unescaped UTF-8 in a record. It allocates only if the result isn't cached yet. */
  memberAt(bytes: Uint8Array, start: number, end: number): FieldRule {
    // PERF: this runs for each name that a path may match, so the rare cases are moved into separate methods.
    const { names, flattenedNames } = this.family;
    const found = names.find(bytes, start, end) ?? flattenedNames.afterName(this.beforeParts, bytes, start, end);
    return found === undefined ? this.unnamed : this.memberFor(found);
  }

  /** Like `memberAt`, for the key of an Avro or Protobuf map. Invalid UTF-8 counts as U+FFFD, as readers see it. */
  memberAtKey(bytes: Uint8Array, start: number, end: number): FieldRule {
    if (isUtf8(bytes, start, end)) return this.memberAt(bytes, start, end);
    return this.member(Buffer.from(bytes.subarray(start, end)).toString());
  }

  /** Like `member`, for a name from the paths, or for the state that a flattened name reaches from `beforeParts`. */
  memberFor(found: TableName | NameState): FieldRule {
    return this.members.get(found) ?? this.rememberMember(found);
  }

  afterPart(state: NameState, part: NamePart): NameState {
    return this.family.flattenedNames.afterPart(state, part);
  }

  /**
   * Returns the fallback rule for a value that this rule would enter or hash, but whose type doesn't allow that.
   * Returns this rule itself if there is no fallback and the record must fail. `mayHoldFields` says whether the value
   * could conceal fields: a number can't, but bytes or broken JSON can.
   */
  ifUnfit(mayHoldFields: boolean): FieldRule {
    if (!this.isLenient) return this;
    if (this.action === 'hash' || !this.keepsUnlisted) return HIDDEN;
    if (!mayHoldFields) return KEPT;
    return this.progress.direct.length > 0 ? this : HIDDEN;
  }

  /** Counts a caller's cache of `size` rules against the memory limit. `forget` must drop that cache. */
  remember(size: number, forget: () => void): void {
    this.family.memory.add(size, forget);
  }

  private get nodes(): PathNode[] {
    return [...(this.progress.keep ?? []), ...this.beforeParts.nodes];
  }

  /** Returns a member's rule. `keep` matches `exact`. `hide` and `hash` match `names`, whole and split at dots. */
  private named(exact: readonly string[], names: readonly string[]): FieldRule {
    const byParts = names
      .map((name) => Buffer.from(name))
      .flatMap((bytes) => this.family.flattenedNames.afterName(this.beforeParts, bytes, 0, bytes.length)?.nodes ?? []);
    return this.below(exact, names.map(inLowerCase), byParts);
  }

  private below(exact: readonly string[], whole: readonly string[], byParts: readonly PathNode[]): FieldRule {
    const { keep, direct, flattened } = this.progress;
    return this.ruleFor(
      progressOf(keep && afterName(keep, exact), afterName(direct, whole), afterName(flattened, whole, byParts)),
    );
  }

  /** Values that reach the same nodes share a rule, and so also share the rule's cached Avro and Protobuf plans. */
  private ruleFor(progress: Progress): FieldRule {
    const { keep, direct, flattened } = progress;
    const size = (keep?.length ?? 0) + direct.length + flattened.length;
    if (size === 0) return keep === null ? KEPT : HIDDEN;
    const { rules, memory } = this.family;
    const key = `${keep && keyOf(keep)} ${keyOf(direct)} ${keyOf(flattened)}`;
    return rules.get(key) ?? memory.put(rules, key, new FieldRule(progress, this.family, false), size);
  }

  private rememberMember(found: TableName | NameState): FieldRule {
    const rule =
      found instanceof NameState
        ? this.below([], [], found.nodes)
        : this.named(found.ignoresCase ? [] : [found.name], [found.name]);
    return this.family.memory.put(this.members, found, rule);
  }

  private rememberUnnamed(): FieldRule {
    const rule = this.below([], [], []);
    this.remember(1, () => (this.ofUnnamed = undefined));
    return (this.ofUnnamed = rule);
  }
}

export const KEPT = FieldRule.of({ keep: null, hide: [], hash: [] });
export const HIDDEN = FieldRule.of({ keep: [], hide: [], hash: [] });

function familyOf(nodes: readonly PathNode[]): Family {
  const names = new NameTable([
    ...namesAfter(nodes.filter(({ list }) => list === 'keep')).map((name) => ({ name, ignoresCase: false })),
    ...namesAfter(nodes.filter(({ list }) => list !== 'keep')).map((name) => ({ name, ignoresCase: true })),
  ]);
  const memory = new BoundedMemory();
  return { names, flattenedNames: new FlattenedNames(names, memory), rules: new Map(), memory };
}

function progressOf(keep: PathNode[] | null, direct: PathNode[], flattened: PathNode[]): Progress {
  return {
    keep: keep === null || keep.some(endsHere) ? null : keep,
    direct,
    flattened: flattened.filter((node) => !direct.includes(node)),
  };
}

/** Returns the action for a value, and the path nodes that cause this action. */
function decide({ keep, direct, flattened }: Progress): [FieldAction, readonly PathNode[]] {
  const masks = [...direct, ...flattened];
  const hiding = masks.filter((node) => node.list === 'hide' && endsHere(node));
  if (hiding.length > 0) return ['hide', hiding];
  const hashing = masks.filter(endsHere);
  const hashes = direct.filter(({ list, countsAsKept }) => list === 'hash' && (keep === null || countsAsKept));
  if (hashes.some(endsHere)) return ['hash', hashing];
  if (hashing.length > 0) {
    // Hide rather than hash if the lists omit part of the value: the hash would leak something about that part.
    const lacksParts = keep !== null || direct.some((node) => node.list === 'hide' && !node.followsWildcard);
    return [lacksParts ? 'hide' : 'hash', hashing];
  }
  const entering = [...hashes, ...(keep ?? masks.filter((node) => !hashes.includes(node)))];
  if (entering.length > 0) return ['enter', entering];
  return [keep === null ? 'keep' : 'hide', []];
}
