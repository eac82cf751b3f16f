/**
 * Decides what `keep`, `hide` and `hash` do with one value, and with each of its members
 * (docs/contract/hidden-fields.md "Paths"). All codecs ask here, so a path means the same in each.
 *
 * A list has no step of its own: its rule is that of each element. The same holds for the branches of a union.
 *
 * Invariants:
 * - A flattened name and `**` only take away. They never bring back what `keep` leaves out, not even as a hash.
 * - Under a flattened name, a value that doesn't fit is no fault.
 * - Rules are made when a record first needs them. Under `**` they form cycles, so a walk over them must end itself.
 */
import { BoundedMemory } from './bounded-memory.js';
import { FlattenedNames, type NamePart, NameState } from './flattened-names.js';
import { EVERY_KEY, inLowerCase, type ListedPath, type ListedPaths } from './listed-path.js';
import { NameTable, type TableName } from './name-table.js';
import { afterName, endsHere, keyOf, namesAfter, type PathNode, treeOf } from './path-tree.js';
import { spend } from './work.js';

/** `enter`: some path goes on below the value, so it is rewritten member by member. */
export type FieldAction = 'keep' | 'hide' | 'hash' | 'enter';

export type RecordPart = 'payload' | 'key' | 'headers';

export type RecordRules = Readonly<Record<RecordPart, FieldRule>>;

/** How far the paths have come at a value. */
interface Progress {
  /** Null if `keep` leaves nothing of the value out. */
  readonly keep: readonly PathNode[] | null;
  /** Of `hide` and `hash`, where each step took one whole name. */
  readonly direct: readonly PathNode[];
  /** Of `hide` and `hash`, where some steps took the parts of a flattened name. */
  readonly flattened: readonly PathNode[];
}

/** What the rules of one part share. */
interface Family {
  /** All names in the paths. Exact ones come first. */
  readonly names: NameTable;
  readonly flattenedNames: FlattenedNames;
  readonly rules: Map<string, FieldRule>;
  readonly memory: BoundedMemory;
}

const ALL_BITS = -1;

export class FieldRule {
  readonly action: FieldAction;
  /** A listed path that leads to this value or through it, for the detail of a fault. Empty if there is none. */
  readonly path: string;
  /** True if only a wildcard or a flattened name led here. Nobody has said what the value is, so ask `ifUnfit`. */
  readonly isLenient: boolean;
  /** True if `*` or `**` can take the next name. */
  readonly hasWildcard: boolean;
  /** True if only `**` led here, so that a value without any of `names` in it has nothing to hide. */
  readonly onlySeeksNames: boolean;
  /** Where the paths of `hide` and `hash` are before the first part of a flattened name. */
  readonly beforeParts: NameState;
  private readonly progress: Progress;
  private readonly family: Family;
  /** By a listed name, or by what a flattened name led to. */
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

  /** With `staysThere`, a value of which `keep` lists nothing is entered and not hidden. That is so for a payload. */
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

  /** The paths of `hide` and `hash` that name this value. */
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
   * Has a bit for each name that a path may match next: the sum of its first byte and its length up to the first dot,
   * modulo 32. Letters of both cases give the same.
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

  /** Like `member`, for a name in a record: its UTF-8, without escapes. Only the first name of a kind allocates. */
  memberAt(bytes: Uint8Array, start: number, end: number): FieldRule {
    // PERF: it runs for each name that a path may match, so the rare cases have methods of their own.
    const { names, flattenedNames } = this.family;
    const found = names.find(bytes, start, end) ?? flattenedNames.afterName(this.beforeParts, bytes, start, end);
    return found === undefined ? this.unnamed : this.memberFor(found);
  }

  /** Like `member`, for a listed name, or for any other whose parts lead from `beforeParts` to this state. */
  memberFor(found: TableName | NameState): FieldRule {
    return this.members.get(found) ?? this.rememberMember(found);
  }

  afterPart(state: NameState, part: NamePart): NameState {
    return this.family.flattenedNames.afterPart(state, part);
  }

  /**
   * Returns the rule for a value that can't be entered or hashed, as this one asks. That is this rule itself if the
   * record is a fault. A number can't hold fields, but bytes or broken JSON may.
   */
  ifUnfit(mayHoldFields: boolean): FieldRule {
    if (!this.isLenient) return this;
    if (this.action === 'hash' || !this.keepsUnlisted) return HIDDEN;
    if (!mayHoldFields) return KEPT;
    return this.progress.direct.length > 0 ? this : HIDDEN;
  }

  /** For whoever holds on to `size` rules below this one. It must let go of them when `forget` is called. */
  remember(size: number, forget: () => void): void {
    this.family.memory.add(size, forget);
  }

  private get nodes(): PathNode[] {
    return [...(this.progress.keep ?? []), ...this.beforeParts.nodes];
  }

  /** `keep` takes the `exact` names. The other lists take the `names`, whole and part by part. */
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

  /** Values that the paths can't tell apart share a rule, and so share the plans of Avro and Protobuf. */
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

/** Returns what becomes of a value, and the nodes that ask for it. */
function decide({ keep, direct, flattened }: Progress): [FieldAction, readonly PathNode[]] {
  const masks = [...direct, ...flattened];
  const hiding = masks.filter((node) => node.list === 'hide' && endsHere(node));
  if (hiding.length > 0) return ['hide', hiding];
  const hashing = masks.filter(endsHere);
  const hashes = direct.filter(({ list, countsAsKept }) => list === 'hash' && (keep === null || countsAsKept));
  if (hashes.some(endsHere)) return ['hash', hashing];
  if (hashing.length > 0) {
    // A hash of the whole would tell something about a part that the lists leave out.
    const lacksParts = keep !== null || direct.some((node) => node.list === 'hide' && !node.followsWildcard);
    return [lacksParts ? 'hide' : 'hash', hashing];
  }
  const entering = [...hashes, ...(keep ?? masks.filter((node) => !hashes.includes(node)))];
  if (entering.length > 0) return ['enter', entering];
  return [keep === null ? 'keep' : 'hide', []];
}
