/**
 * Finds fields in a view's `keep`, `hide` and `hash` lists that have another name in another version of the schema. A
 * path matches the names in the schema that a record was written with. So if `mail` was renamed to `email`, hiding only
 * `email` may still deliver `mail` from old records. A rename shows as an alias in Avro, and as the same field number
 * in Protobuf.
 *
 * All versions are merged into one tree (`Outline`), about as large as one version and only as deep as the paths go.
 */
import { compileSchema, messagesOf, type WriterSchema } from '../../../engine/codec/codecs.js';
import { Refusal } from '../../../core/error-codes.js';
import { DEPTH_MAX } from '../../../core/limits/limits.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import type { FieldRule, RecordPart, RecordRules } from '../../../engine/rewrite/field-rule.js';
import { ANY_DEPTH, EVERY_KEY, inLowerCase, isName, type Step } from '../../../engine/rewrite/listed-path.js';
import { listedText, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import type { SubjectSchemas } from '../../../engine/scan/plan/subject-schemas.js';
import { type Content, FIELDS_MAX } from './field-tree.js';
import { schemaContents } from './schema-tree.js';

/** A field in the merged tree, as one or more schema versions declare it. */
interface Outline {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly slot: string | undefined;
  readonly isKey: boolean;
  /** True if it may hold JSON in a text. */
  isText: boolean;
  /** A bit set of the schema versions that declare the field. */
  versions: bigint;
  readonly members: Map<string, Outline>;
}

/** What the schema versions show about a listed path that at least one version has. */
export interface PathHistory {
  /** True if the versions have different names for the field. */
  isRenamed: boolean;
  /** The field's other paths, which the view's lists neither hide nor hash. */
  readonly delivered: Set<string>;
}

/** The schema versions merged so far. Plain data, because it is copied between threads. */
export interface Versions {
  /** One tree for each record part and Protobuf message, because field numbers are unique only within a message. */
  readonly roots: Map<string, Outline & { readonly part: RecordPart }>;
  /** The part, id and type of each schema that records have named. */
  readonly seen: Set<string>;
  count: number;
  fields: number;
  /** True if some versions or fields were left out. */
  isCut: boolean;
  /** Keyed by the index of the listed path. */
  readonly histories: Map<number, PathHistory>;
}

/**
 * Limits for cost: each root recompiles the earlier versions, and each schema seen compares all paths again. Few
 * samples reach them.
 */
const ROOTS_MAX = 16;
const SEEN_MAX = 128;

export function noVersions(): Versions {
  return { roots: new Map(), seen: new Set(), count: 0, fields: 0, isCut: false, histories: new Map() };
}

export class VersionComparer {
  private readonly versions: Versions;
  private readonly paths: readonly RecordPath[];
  private readonly rules: RecordRules;

  constructor(versions: Versions, paths: readonly RecordPath[], rules: RecordRules) {
    this.versions = versions;
    this.paths = paths;
    this.rules = rules;
  }

  /**
   * Merges in one schema of the topic, identified by `name`. `find` is called only for a new `name`, and for Protobuf
   * must return the message in use. The first schema of each message also merges in all versions of `subject`.
   */
  add(part: RecordPart, name: string, find: () => WriterSchema | undefined, subject: SubjectSchemas): void {
    const { versions } = this;
    if (versions.seen.has(`${part} ${name}`)) return;
    if (versions.seen.size === SEEN_MAX || versions.roots.size === ROOTS_MAX) {
      versions.isCut = true;
      return;
    }
    versions.seen.add(`${part} ${name}`);
    const paths = this.paths.filter((path) => path.part === part && path.steps.length > 0);
    const schema = paths.length > 0 ? find() : undefined;
    if (schema === undefined) return;
    const key = `${part} ${messageName(schema)}`;
    const isNew = !versions.roots.has(key);
    if (isNew) versions.roots.set(key, { ...outlineOf({ name: '' }), part });
    for (const one of [schema, ...(isNew ? versionsLike(schema, subject) : [])])
      this.merge(versions.roots.get(key)!, schemaContents(one), paths, 1n << BigInt(versions.count++));
    this.compare();
  }

  /** Goes level by level, so that the limit cuts the deepest fields. */
  private merge(root: Outline, contents: readonly Content[], paths: readonly RecordPath[], version: bigint): void {
    const { versions } = this;
    const stepsMax = Math.max(...paths.map(({ steps }) => steps.length));
    const depthMax = paths.some(({ steps }) => steps.includes(ANY_DEPTH)) ? DEPTH_MAX : stepsMax;
    const queue = [{ outline: root, contents, depth: 0, above: [] as unknown[] }];
    for (const { outline, contents: own, depth, above: outer } of queue) {
      outline.versions |= version;
      outline.isText ||= own.some(({ mayBeText, isOpen }) => mayBeText && isOpen);
      // At depths that only `**` reaches, don't enter a recursive type again: it has no new names.
      const entered = own.filter(({ identity }) => depth < stepsMax || !outer.includes(identity));
      const above = [...outer, ...entered.flatMap(({ identity }) => identity ?? [])];
      for (const member of depth < depthMax ? entered.flatMap(({ members }) => members?.() ?? []) : []) {
        const key = JSON.stringify([member.name, member.aliases, member.slot]);
        const isNew = !outline.members.has(key);
        if (queue.length >= FIELDS_MAX || (isNew && versions.fields >= 2 * FIELDS_MAX)) {
          versions.isCut = true;
          break;
        }
        if (isNew) outline.members.set(key, outlineOf(member));
        versions.fields += Number(isNew);
        queue.push({ outline: outline.members.get(key)!, contents: member.contents, depth: depth + 1, above });
      }
    }
  }

  private compare(): void {
    const { roots, histories } = this.versions;
    histories.clear();
    for (const root of roots.values()) {
      const top = new SameField([{ outline: root, steps: [], rule: this.rules[root.part] }]);
      for (const [index, { list, part, steps }] of this.paths.entries()) {
        if (part !== root.part) continue;
        const stepDown = (fields: SameField[], step: Step): SameField[] =>
          fields.flatMap((field) => field.below(step, list === 'keep'));
        for (const { spellings } of steps.reduce(stepDown, [top])) {
          const texts = spellings.map((spelling) => listedText(part, spelling.steps));
          const isRenamed = new Set(texts).size > 1;
          // A schema doesn't show whether a path exists inside a map or a JSON string. Only records do.
          if (!isRenamed && spellings.every(({ isGuessed }) => isGuessed)) continue;
          const history = histories.getOrInsertComputed(index, () => ({ isRenamed, delivered: new Set() }));
          history.isRenamed ||= isRenamed;
          for (const [at, { rule }] of list === 'keep' ? [] : spellings.entries())
            if (rule.action === 'keep' || rule.action === 'enter') history.delivered.add(texts[at]!);
        }
      }
    }
  }
}

/** One path to a field, with the names that some schema version uses. */
interface Spelling {
  /** Undefined for a field inside a JSON string. */
  readonly outline: Outline | undefined;
  readonly steps: readonly Step[];
  readonly rule: FieldRule;
  /** True if a step is a name that no schema declares. */
  readonly isGuessed?: boolean | undefined;
}

interface Candidate {
  readonly outer: Spelling;
  readonly member: Outline;
}

/** One field with all its names. Listed paths share instances, so a wide schema is walked once, not once per path. */
class SameField {
  readonly spellings: readonly Spelling[];
  private readonly known = new Map<string, SameField[]>();
  private groups: Candidate[][] | undefined;
  /** The groups by their names and aliases, in lower case. A map's values have the empty name. */
  private readonly byName = new Map<string, Set<Candidate[]>>();

  /** Pass `groups` if the field's members aren't those that its spellings declare, as for `**`. */
  constructor(spellings: readonly Spelling[], groups?: Candidate[][]) {
    this.spellings = spellings;
    this.groups = groups && this.indexed(groups);
  }

  below(step: Step, isExact: boolean): SameField[] {
    const key = JSON.stringify([step, isExact]);
    return this.known.getOrInsertComputed(key, () => this.find(step, isExact));
  }

  private find(step: Step, isExact: boolean): SameField[] {
    if (step === ANY_DEPTH) return [this.atAnyDepth()];
    const all = (this.groups ??= this.indexed(groupsIn(this.spellings)));
    const named = (name: string): Candidate[][] => [...(this.byName.get(inLowerCase(name)) ?? [])];
    const isMeant = ({ member }: Candidate): boolean => !isExact || member.isKey || member.name === step;
    const groups = step === EVERY_KEY ? all : [...named(step), ...named('')].filter((group) => group.some(isMeant));
    const declared = groups.map((group) => group.map(({ outer, member }) => spellingBelow(outer, step, member)));
    const texts = this.spellings.filter(({ outline }) => outline?.isText ?? true);
    const inTexts = texts.map((outer) => spellingBelow(outer, step, undefined));
    return [...declared, inTexts].filter(({ length }) => length > 0).map((spellings) => new SameField(spellings));
  }

  /** Returns one field with the members of all levels below. Their paths contain `**`, and so does the advice. */
  private atAnyDepth(): SameField {
    const spellings = this.spellings.map((one): Spelling => ({ ...one, steps: [...one.steps, ANY_DEPTH] }));
    const groups = groupsIn(spellings);
    for (const group of groups) {
      const inner = group.map(({ outer, member }) => ({
        ...spellingBelow(outer, EVERY_KEY, member),
        steps: outer.steps,
      }));
      groups.push(...groupsIn(inner));
    }
    // A JSON string may occur at any level.
    return new SameField(
      spellings.map((one) => ({ ...one, outline: undefined })),
      groups,
    );
  }

  private indexed(groups: Candidate[][]): Candidate[][] {
    for (const group of groups) {
      for (const name of group.flatMap(({ member }) => namesOf(member)).map(inLowerCase))
        this.byName.set(name, (this.byName.get(name) ?? new Set<Candidate[]>()).add(group));
    }
    return groups;
  }
}

/**
 * Groups the members that are the same field: linked, directly or through others, by a name, alias or field number. Two
 * Protobuf names that occur together in one version are never grouped, because Connect's converter renumbers all fields
 * when a column is dropped.
 */
function groupsIn(spellings: readonly Spelling[]): Candidate[][] {
  const candidates = spellings.flatMap((outer) =>
    Array.from(outer.outline?.members.values() ?? [], (member) => ({ outer, member })),
  );
  const byLink = new Map<string, Candidate[]>();
  const versionsOf = new Map<string, bigint>();
  const linksOf = (member: Outline): string[] => [...namesOf(member), ...(member.slot ? [`#${member.slot}`] : [])];
  for (const candidate of candidates) {
    const { member } = candidate;
    versionsOf.set(member.name, (versionsOf.get(member.name) ?? 0n) | member.versions);
    for (const link of linksOf(member)) byLink.set(link, [...(byLink.get(link) ?? []), candidate]);
  }
  const mayBeOne = ({ name, slot }: Outline, other: Outline): boolean =>
    slot === undefined || name === other.name || (versionsOf.get(name)! & versionsOf.get(other.name)!) === 0n;
  const left = new Set(candidates);
  return candidates.flatMap((first) => {
    if (!left.delete(first)) return [];
    const group = [first];
    for (const { member } of group) {
      for (const other of linksOf(member).flatMap((link) => byLink.get(link)!))
        if (group.every((one) => mayBeOne(one.member, other.member)) && left.delete(other)) group.push(other);
    }
    return [group];
  });
}

/** Without a `member`, the step leads into a JSON string. */
function spellingBelow(outer: Spelling, step: Step, member: Outline | undefined): Spelling {
  const isDeclared = member !== undefined && !member.isKey;
  const name = isDeclared ? member.name : step;
  const below = (rule: FieldRule): FieldRule => (isName(name) ? rule.member(name, member?.aliases) : rule.unnamed);
  return {
    outline: member,
    steps: [...outer.steps, name],
    rule: outer.rule.action === 'enter' ? below(outer.rule) : outer.rule,
    isGuessed: outer.isGuessed === true || !isDeclared,
  };
}

function namesOf({ name, aliases }: Outline): string[] {
  return [name, ...aliases];
}

function outlineOf(member: Pick<Outline, 'name'> & Partial<Pick<Outline, 'aliases' | 'slot' | 'isKey'>>): Outline {
  const { name, aliases = [], slot, isKey = false } = member;
  return { name, aliases, slot, isKey, isText: false, versions: 0n, members: new Map() };
}

/** The Protobuf message's name without its package, which may change. Empty for Avro, whose aliases don't need it. */
function messageName(schema: WriterSchema): string {
  return schema.family === 'avro' ? '' : schema.root.name.split('.').at(-1)!;
}

/** Returns the subject's versions of this type. If both files have only one message, its name may differ. */
function versionsLike(schema: WriterSchema, { schema: latest, earlier }: SubjectSchemas): WriterSchema[] {
  const isAlone = (one: WriterSchema): boolean => one.family === 'avro' || one.messages.length === 1;
  return [latest, ...(earlier?.schemas ?? [])].flatMap((version) => {
    // No record of a schema that doesn't compile is delivered.
    const other = unlessThrown(() => version?.source && compileSchema(version.source), Refusal);
    if (other?.family !== schema.family) return [];
    const named = messagesOf(other).find((message) => messageName(message) === messageName(schema));
    return named ?? (isAlone(schema) && isAlone(other) ? other : []);
  });
}
