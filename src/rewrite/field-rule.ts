/**
 * Decides what `keep`, `hide` and `hash` do with one value, and with each of its members
 * (docs/contract/hidden-fields.md "Paths"). All codecs ask here, so a path means the same in each.
 *
 * A list has no step of its own: its rule is that of each element. The same holds for the branches of a union.
 */

/** `enter`: some path goes on below the value, so it is rewritten member by member. */
export type FieldAction = 'keep' | 'hide' | 'hash' | 'enter';

export interface ListedPath {
  /** As the user wrote it. */
  readonly text: string;
  /** What is left of it below a value. It names that value if nothing is left. */
  readonly steps: readonly string[];
}

export interface ListedPaths {
  /** Null if all is kept that the other lists don't name. */
  readonly keep: readonly ListedPath[] | null;
  readonly hide: readonly ListedPath[];
  readonly hash: readonly ListedPath[];
}

export type RecordPart = 'payload' | 'key' | 'headers';

export type RecordRules = Readonly<Record<RecordPart, FieldRule>>;

/** A name that some path has as its next step. */
interface NamedMember {
  readonly name: Uint8Array;
  /** If true, `name` is in lower case, and stands for all its spellings. */
  readonly ignoresCase: boolean;
  readonly rule: FieldRule;
}

export class FieldRule {
  readonly action: FieldAction;
  /** A listed path that leads to this value or through it, for the detail of a fault. Empty if there is none. */
  readonly path: string;
  private readonly paths: ListedPaths;
  private bits: number | undefined;
  /** By the length of the name. Exact names come first. */
  private named: (NamedMember[] | undefined)[] | undefined;

  /** With `staysThere`, a value of which `keep` lists nothing is entered and not hidden. That is so for a payload. */
  constructor({ keep, hide, hash }: ListedPaths, staysThere: boolean = false) {
    const isKept = keep === null || keep.some(endsHere);
    const entering = [...hash, ...(isKept ? hide : keep)];
    this.paths = { keep: isKept ? null : keep, hide, hash };
    this.path = (hide.find(endsHere) ?? hash.find(endsHere) ?? entering[0])?.text ?? '';
    if (hide.some(endsHere)) this.action = 'hide';
    else if (hash.some(endsHere)) this.action = 'hash';
    else if (entering.length > 0) this.action = 'enter';
    else if (isKept) this.action = 'keep';
    else this.action = staysThere ? 'enter' : 'hide';
  }

  /** Returns the rule that keeps exactly the members with these names. */
  static keeping(names: readonly string[]): FieldRule {
    return new FieldRule({ keep: names.map((text) => ({ text, steps: [text] })), hide: [], hash: [] });
  }

  /** True if a member that no path names is delivered. */
  get keepsUnlisted(): boolean {
    return this.paths.keep === null;
  }

  /**
   * Has a bit for each name that a path may match next: the sum of its first byte and its length, modulo 32. Letters of
   * both cases give the same.
   */
  get nameBits(): number {
    return (this.bits ??= nextSteps([...(this.paths.keep ?? []), ...this.paths.hide, ...this.paths.hash])
      .map((step) => Buffer.from(step))
      .reduce((bits, name) => bits | (1 << ((name[0] ?? 0) + name.length)), 0));
  }

  /** Returns the rule for a member of a value that is entered. It allocates, so ask once for each field of a schema. */
  member(name: string, aliases: readonly string[] = []): FieldRule {
    return this.below(name, [name, ...aliases].map(inLowerCase));
  }

  /** Like `member`, for a name in a record: its UTF-8, without escapes. Only the first call allocates. */
  memberAt(bytes: Uint8Array, start: number, end: number): FieldRule {
    const byLength = (this.named ??= this.namedMembers());
    const members = end - start < byLength.length ? byLength[end - start] : undefined;
    if (members !== undefined) {
      for (const member of members) if (isAt(member, bytes, start)) return member.rule;
    }
    return this.keepsUnlisted ? KEPT : HIDDEN;
  }

  private below(exactName: string | undefined, lowerNames: readonly string[]): FieldRule {
    const { keep, hide, hash } = this.paths;
    const isNamed = (step: string): boolean => lowerNames.includes(inLowerCase(step));
    return new FieldRule({
      keep: keep && stepDown(keep, (step) => step === exactName),
      hide: stepDown(hide, isNamed),
      hash: stepDown(hash, isNamed),
    });
  }

  private namedMembers(): (NamedMember[] | undefined)[] {
    const { keep, hide, hash } = this.paths;
    const byLength: (NamedMember[] | undefined)[] = [];
    const add = (text: string, ignoresCase: boolean, rule: FieldRule): void => {
      const name = new TextEncoder().encode(text);
      (byLength[name.length] ??= []).push({ name, ignoresCase, rule });
    };
    for (const name of new Set(nextSteps(keep ?? []))) add(name, false, this.member(name));
    for (const name of new Set(nextSteps([...hide, ...hash]).map(inLowerCase)))
      add(name, true, this.below(undefined, [name]));
    return byLength;
  }
}

export const KEPT = new FieldRule({ keep: null, hide: [], hash: [] });
export const HIDDEN = new FieldRule({ keep: [], hide: [], hash: [] });

function endsHere({ steps }: ListedPath): boolean {
  return steps.length === 0;
}

function nextSteps(paths: readonly ListedPath[]): string[] {
  return paths.flatMap(({ steps }) => steps.slice(0, 1));
}

function stepDown(paths: readonly ListedPath[], isTaken: (step: string) => boolean): ListedPath[] {
  return paths.flatMap(({ text, steps: [next, ...steps] }) =>
    next !== undefined && isTaken(next) ? { text, steps } : [],
  );
}

/** Only ASCII letters change, so a name keeps its length in UTF-8. */
export function inLowerCase(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

function isAt({ name, ignoresCase }: NamedMember, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < name.length; at++) {
    const byte = bytes[start + at]!;
    const isUpperCase = byte >= 0x41 && byte <= 0x5a;
    if ((ignoresCase && isUpperCase ? byte | 0x20 : byte) !== name[at]) return false;
  }
  return true;
}
