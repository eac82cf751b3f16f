/**
 * Finds the listed fields that have another name in another version of the schema. Paths name the writer's fields, so
 * records of that version would deliver them. Avro tells a new name by an alias, and Protobuf by the field's number.
 *
 * All versions are merged into one outline, which is about as large as one of them, and only as deep as the paths go.
 */
import { compileSchema, messagesOf, type WriterSchema } from '../../../engine/codec/codecs.js';
import { Refusal } from '../../../core/error-codes.js';
import { DEPTH_MAX } from '../../../core/limits/limits.js';
import type { FieldRule, RecordPart, RecordRules } from '../../../engine/rewrite/field-rule.js';
import { ANY_DEPTH, EVERY_KEY, inLowerCase, isName, type Step } from '../../../engine/rewrite/listed-path.js';
import { listedText, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import type { SubjectSchemas } from '../../../engine/scan/plan/subject-schemas.js';
import { type Content, FIELDS_MAX } from './field-tree.js';
import { schemaContents } from './schema-tree.js';

/** A field as some versions declare it. */
interface Outline {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly slot: string | undefined;
  readonly isKey: boolean;
  /** True if it may hold JSON in a text. */
  isText: boolean;
  /** Has a bit for each version. */
  versions: bigint;
  readonly members: Map<string, Outline>;
}

/** What the versions say about a listed path that one of them has. */
export interface PathHistory {
  /** True if they have several names for it. */
  isRenamed: boolean;
  /** Its other names that the lists let through. */
  readonly delivered: Set<string>;
}

/** It is plain data, because it travels with the slices of a trial. */
export interface Versions {
  /** By the part, and for Protobuf by the message, because only within one does a number mean one field. */
  readonly roots: Map<string, Outline & { readonly part: RecordPart }>;
  /** The part, id and type of each schema that records have named. */
  readonly seen: Set<string>;
  count: number;
  fields: number;
  /** True if some versions or fields were left out. */
  isCut: boolean;
  /** By the indexes of the paths. */
  readonly histories: Map<number, PathHistory>;
}

/** Each message compiles the earlier versions again, and each schema compares all paths. Few samples have more. */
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
   * Takes a schema of the topic, which `name` tells from others. `find` is called only if it is new, and for Protobuf
   * returns the message that is in use. The first of each message brings the versions of the `subject` with it.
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
      // Where only `**` leads, a type inside itself has no new names.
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
          // Only records can tell what is inside a map or a text.
          if (!isRenamed && spellings.every(({ isGuessed }) => isGuessed)) continue;
          const history = histories.get(index) ?? { isRenamed, delivered: new Set() };
          histories.set(index, history);
          history.isRenamed ||= isRenamed;
          for (const [at, { rule }] of list === 'keep' ? [] : spellings.entries())
            if (rule.action === 'keep' || rule.action === 'enter') history.delivered.add(texts[at]!);
        }
      }
    }
  }
}

/** One way to a field. */
interface Spelling {
  /** Undefined inside a text. */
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

/** One field in all its spellings. Paths share it, so a wide schema is gone through once, and not once for each. */
class SameField {
  readonly spellings: readonly Spelling[];
  private readonly known = new Map<string, SameField[]>();
  private groups: Candidate[][] | undefined;
  /** The groups by their names and aliases, in lower case. A map's values have the empty name. */
  private readonly byName = new Map<string, Set<Candidate[]>>();

  /** `groups` are its members, if those aren't the ones that its spellings declare. */
  constructor(spellings: readonly Spelling[], groups?: Candidate[][]) {
    this.spellings = spellings;
    this.groups = groups && this.indexed(groups);
  }

  below(step: Step, isExact: boolean): SameField[] {
    const key = JSON.stringify([step, isExact]);
    if (!this.known.has(key)) this.known.set(key, this.find(step, isExact));
    return this.known.get(key)!;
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

  /** Returns one field that has the members of all levels. Each is spelt with `**`, and so is the advice for it. */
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
    // A text may come at any level.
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
 * Returns the members that are one field, directly or through others. In Protobuf, two names that one version has side
 * by side are never that, because Connect's converter numbers all fields anew when a column is dropped.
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

/** Without a `member`, the step leads into a text. */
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

/** Without its package, which may change too. Avro's aliases don't depend on the record's name, so it has none. */
function messageName(schema: WriterSchema): string {
  return schema.family === 'avro' ? '' : schema.root.name.split('.').at(-1)!;
}

/** Returns the subject's versions of this type. In files with one message, that may have been renamed as well. */
function versionsLike(schema: WriterSchema, { schema: latest, earlier }: SubjectSchemas): WriterSchema[] {
  const isAlone = (one: WriterSchema): boolean => one.family === 'avro' || one.messages.length === 1;
  return [latest, ...(earlier?.schemas ?? [])].flatMap((version) => {
    try {
      const other = version?.source && compileSchema(version.source);
      if (other?.family !== schema.family) return [];
      const named = messagesOf(other).find((message) => messageName(message) === messageName(schema));
      return named ?? (isAlone(schema) && isAlone(other) ? other : []);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      // No record of a schema that doesn't compile is delivered.
      return [];
    }
  });
}
