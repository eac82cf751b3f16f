/**
 * Decides what `keep`, `hide` and `hash` do with one value, and with each of its members
 * (docs/contract/hidden-fields.md "Paths"). All codecs ask here, so a path means the same in each.
 *
 * A list has no step of its own: its rule is that of each element. The same holds for the branches of a union.
 *
 * Invariant: a flattened name only takes away. It never brings back what `keep` leaves out, not even as a hash, and a
 * value that doesn't fit is no fault there.
 */
import { bufferOf } from '../core/record/buffer-of.js';
import { EVERY_KEY, inLowerCase, type ListedPath, type ListedPaths } from './listed-path.js';
import { NameTable, type TableName } from './name-table.js';
import { afterFlattenedName, afterName, endsHere, type PathNode, treeOf } from './path-tree.js';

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

/** Its rule is made when a record first has that name. */
interface NamedMember extends TableName {
  rule: FieldRule | undefined;
}

/** What `memberAt` needs. */
interface Members {
  /** Exact names come first. */
  readonly named: NameTable<NamedMember>;
  readonly unnamed: FieldRule;
  /** Has a bit for each byte that a flattened name may begin with, modulo 32. */
  readonly firstBits: number;
}

const DOT = 0x2e;
const ALL_BITS = -1;

/**
 * The nodes and names that the rules of one part may hold, at about 300 bytes each. The widest lists of plain columns
 * need 10,000. Paths with `*` can combine in far more ways, and records choose among those.
 */
const REMEMBERED_MAX = 32_768;

/** What the rules of one part share. When it is full, it forgets all, and rules are made again as they are needed. */
class RuleMemory {
  readonly rules = new Map<string, FieldRule>();
  private size = 0;
  private forgetters: (() => void)[] = [];

  add(size: number, forget: () => void): void {
    if (this.size + size > REMEMBERED_MAX) {
      for (const forgetOne of this.forgetters) forgetOne();
      this.forgetters = [];
      this.size = 0;
    }
    this.size += size;
    this.forgetters.push(forget);
  }
}

export class FieldRule {
  readonly action: FieldAction;
  /** A listed path that leads to this value or through it, for the detail of a fault. Empty if there is none. */
  readonly path: string;
  /** True if only `*` or a flattened name led here. Nobody has said what the value is then, so ask `ifUnfit`. */
  readonly isLenient: boolean;
  private readonly progress: Progress;
  private readonly memory: RuleMemory;
  private bits: number | undefined;
  private members: Members | undefined;

  private constructor(progress: Progress, memory: RuleMemory, staysThere: boolean) {
    const [action, nodes] = decide(progress);
    const [first] = nodes;
    this.progress = progress;
    this.memory = memory;
    this.action = action === 'hide' && first === undefined && staysThere ? 'enter' : action;
    this.path = (first?.ending[0] ?? first?.path)?.text ?? '';
    const isLoose = (node: PathNode): boolean =>
      progress.flattened.includes(node) || (action === 'enter' && node.followsWildcard);
    this.isLenient = (action === 'enter' || action === 'hash') && nodes.every(isLoose);
  }

  /** With `staysThere`, a value of which `keep` lists nothing is entered and not hidden. That is so for a payload. */
  static of({ keep, hide, hash }: ListedPaths, staysThere: boolean = false): FieldRule {
    const direct = [...treeOf('hide', hide), ...treeOf('hash', hash)];
    return new FieldRule(progressOf(keep && treeOf('keep', keep), direct, []), new RuleMemory(), staysThere);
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
    return this.masks.flatMap(({ ending }) => ending);
  }

  /** The names that some path has as its next step. Those of `hide` and `hash` are in lower case. */
  get names(): string[] {
    return namesAfter(this.nodes);
  }

  /** True if some path has `*` as its next step. */
  get hasWildcard(): boolean {
    return this.nodes.some(({ next }) => next.has(EVERY_KEY));
  }

  /** The rule for a member whose name has no dot, and is none of `names` in any letter case. */
  get unnamed(): FieldRule {
    return this.below([], [], []);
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
    const lowerNames = [name, ...aliases].map(inLowerCase);
    return this.below([name], lowerNames, lowerNames);
  }

  /** Like `member`, for a name in a record: its UTF-8, without escapes. A name allocates once, unless it is flattened. */
  memberAt(bytes: Uint8Array, start: number, end: number): FieldRule {
    // PERF: it runs for each name that a path may match, so the rare cases have methods of their own.
    const members = this.members ?? this.rememberMembers();
    const found = members.named.find(bytes, start, end);
    if (found !== undefined) return found.rule ?? this.rememberRule(found);
    const mayBeFlattened = ((members.firstBits >> bytes[start]!) & 1) !== 0;
    return mayBeFlattened ? this.flattenedAt(members, bytes, start, end) : members.unnamed;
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
    this.memory.add(size, forget);
  }

  private get masks(): PathNode[] {
    return [...this.progress.direct, ...this.progress.flattened];
  }

  private get nodes(): PathNode[] {
    return [...(this.progress.keep ?? []), ...this.masks];
  }

  /** `keep` takes the `exact` names. The other lists take the `whole` names, and the parts of those to be `split`. */
  private below(exact: readonly string[], whole: readonly string[], split: readonly string[]): FieldRule {
    const { keep, direct, flattened } = this.progress;
    const byParts = split.flatMap((name) => afterFlattenedName(this.masks, name));
    return this.ruleFor(
      progressOf(keep && afterName(keep, exact), afterName(direct, whole), [
        ...afterName(flattened, whole),
        ...byParts,
      ]),
    );
  }

  /** Values that the paths can't tell apart share a rule, and so share the plans of Avro and Protobuf. */
  private ruleFor(progress: Progress): FieldRule {
    const { keep, direct, flattened } = progress;
    const size = (keep?.length ?? 0) + direct.length + flattened.length;
    if (size === 0) return keep === null ? KEPT : HIDDEN;
    const { memory } = this;
    const key = [keep, direct, flattened].map((nodes) => nodes?.map(({ id }) => id).join(',') ?? 'all').join(' ');
    let rule = memory.rules.get(key);
    if (rule === undefined) {
      memory.add(size, () => memory.rules.delete(key));
      memory.rules.set(key, (rule = new FieldRule(progress, memory, false)));
    }
    return rule;
  }

  private rememberRule(member: NamedMember): FieldRule {
    const { name, ignoresCase } = member;
    return (member.rule = ignoresCase ? this.below([], [name], [name]) : this.member(name));
  }

  /** For a name that no path has as a whole. */
  private flattenedAt(
    { named, unnamed, firstBits }: Members,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): FieldRule {
    let dot = start;
    while (dot < end && bytes[dot] !== DOT) dot++;
    if (dot === end || (firstBits !== ALL_BITS && named.find(bytes, start, dot) === undefined)) return unnamed;
    return this.below([], [], [inLowerCase(bufferOf(bytes).toString('utf8', start, end))]);
  }

  private rememberMembers(): Members {
    const { masks, unnamed } = this;
    const lowerNames = namesAfter(masks);
    const entries = [
      ...namesAfter(this.progress.keep ?? []).map((name) => ({ name, ignoresCase: false, rule: undefined })),
      ...lowerNames.map((name) => ({ name, ignoresCase: true, rule: undefined })),
    ];
    const firstBits = masks.some(({ next }) => next.has(EVERY_KEY))
      ? ALL_BITS
      : lowerNames.reduce((bits, name) => bits | (1 << Buffer.from(`${name}.`)[0]!), 0);
    this.remember(entries.length + 1, () => (this.members = undefined));
    return (this.members = { named: new NameTable(entries), unnamed, firstBits });
  }
}

export const KEPT = FieldRule.of({ keep: null, hide: [], hash: [] });
export const HIDDEN = FieldRule.of({ keep: [], hide: [], hash: [] });

function progressOf(keep: PathNode[] | null, direct: PathNode[], flattened: PathNode[]): Progress {
  return {
    keep: keep === null || keep.some(endsHere) ? null : keep,
    direct: [...new Set(direct)],
    flattened: [...new Set(flattened)].filter((node) => !direct.includes(node)),
  };
}

/** Returns what becomes of a value, and the nodes that ask for it. */
function decide({ keep, direct, flattened }: Progress): [FieldAction, readonly PathNode[]] {
  const masks = [...direct, ...flattened];
  const hiding = masks.filter((node) => node.list === 'hide' && endsHere(node));
  if (hiding.length > 0) return ['hide', hiding];
  const hashing = masks.filter(endsHere);
  if (direct.some(endsHere)) return ['hash', hashing];
  if (hashing.length > 0) {
    // A hash of the whole would tell something about a part that the lists leave out.
    const lacksParts = keep !== null || direct.some((node) => node.list === 'hide' && !node.followsWildcard);
    return [lacksParts ? 'hide' : 'hash', hashing];
  }
  const hashes = direct.filter(({ list }) => list === 'hash');
  const entering = [...hashes, ...(keep ?? masks.filter((node) => !hashes.includes(node)))];
  if (entering.length > 0) return ['enter', entering];
  return [keep === null ? 'keep' : 'hide', []];
}

function namesAfter(nodes: readonly PathNode[]): string[] {
  return [...new Set(nodes.flatMap(({ next }) => [...next.keys()]))].filter((step) => step !== EVERY_KEY);
}
