/**
 * One tree form for the fields of a record and of a schema, so that each check of a trial (a dry run of a view) is
 * written once. The tree follows the paths of `keep`, `hide` and `hash`, in which lists and unions add no step:
 * `items.note` is the `note` of every element of `items`.
 */
import type { EncryptedFields } from '../../../engine/codec/schema-source.js';
import type { FieldRule, RecordPart, RecordRules } from '../../../engine/rewrite/field-rule.js';
import { EVERY_KEY, inLowerCase, isName, type Step, expandAnyDepth } from '../../../engine/rewrite/listed-path.js';
import { withinWork } from '../../../engine/rewrite/work.js';
import { listedText } from '../../../engine/scan/plan/field-lists.js';

/** `fixedUuid` is Avro's `fixed` UUID. `uuidSized` is any other 16 bytes, or bytes that their type calls a UUID. */
export type BinaryForm = 'fixedUuid' | 'uuidSized' | 'otherBytes';

/** The encrypted fields of each part that has some. */
export type EncryptedParts = { readonly [Part in RecordPart]?: EncryptedFields | undefined };

/** The row of a change event before the change or after it, or the fields that an update changed. */
export type Image = 'before' | 'after' | 'changes';

/** What a field holds: a value if the tree is built from a record, or a type if it is built from a schema. */
export interface Content {
  readonly members?: () => readonly Member[];
  /** Of a value: a text, bytes or an integer, as a text. */
  readonly text?: string;
  /** Of a value: true for null, and for an empty list or object. Later records may have any fields there. */
  readonly isEmpty?: boolean;
  /** True if the record has null here, but shows what belongs there, as `after` does for `before`. */
  readonly isImplied?: boolean;
  /** Set only for bytes. */
  readonly binary?: BinaryForm | undefined;
  /** Identifies a schema type, so that a walk can detect recursion. */
  readonly identity?: unknown;
  /** Of a type: true if its values can have members that it doesn't name, as maps and JSON texts do. */
  readonly isOpen?: boolean;
  /** Of a type: true if its values can be texts or bytes. */
  readonly mayBeText?: boolean;
  /** Of a value with members: true if it is JSON in a text, or a map of Kafka Connect. */
  readonly isOpaque?: boolean;
}

export interface Member {
  readonly name: string;
  readonly aliases?: readonly string[];
  readonly contents: readonly Content[];
  /** In a record: true if the value isn't null. In a schema: true if the field can't be null, even when hidden. */
  readonly isFilled: boolean;
  /** In a schema: whether a filter can see null here, if that isn't the opposite of `isFilled`. */
  readonly isNullable?: boolean | undefined;
  /** True if its name is a map's key, and so is data. In a schema, one member with the empty name stands for all. */
  readonly isKey?: boolean;
  /** A Protobuf field's number and type, which stay the same when the field is renamed. */
  readonly slot?: string;
  readonly image?: Image | undefined;
  /** True for an inferred old row and its fields, if the change feed sends no old rows by default. */
  readonly mayNeverCome?: boolean | undefined;
  /** True for a connector's metadata in a change event, such as `source.name`, which holds no data of the row. */
  readonly isMetadata?: boolean | undefined;
}

/** A part is missing if nothing is known of it, as of a payload that doesn't decode. */
export type FieldTree = { readonly [Part in RecordPart]?: readonly Content[] | undefined } & {
  readonly encrypted?: EncryptedParts;
};

export interface FieldLocation {
  readonly part: RecordPart;
  readonly steps: readonly string[];
  /** The indexes of the steps that are a map's keys. */
  readonly keySteps?: readonly number[];
}

export interface Field
  extends
    FieldLocation,
    Pick<Member, 'contents' | 'isFilled' | 'isNullable' | 'image' | 'mayNeverCome' | 'isMetadata'> {
  readonly keySteps: readonly number[];
  /** True if it is inside an implied content, so that the record doesn't really have it. */
  readonly isImplied: boolean;
  readonly rule: FieldRule;
  /** The field that it is a member of. A whole part has none. */
  readonly outer?: Field;
  /** The enclosing field that is kept, hidden or hashed as a whole, if any. This field then has that field's rule. */
  readonly within?: Field | undefined;
  /** The identities of the types around it. */
  readonly above: readonly unknown[];
}

export interface FoundFields {
  readonly fields: Field[];
  /** True if a limit has left some out. */
  readonly isCut: boolean;
}

/** The most fields that are examined in one record or schema. That many take a few ms. */
export const FIELDS_MAX = 10_000;

/** Limits the depth, because JSON can nest without end inside JSON strings, and each level copies the path. */
export const ENTERED_DEPTH_MAX = 128;

/** The longest path to descend into, in characters. Each field below repeats it: FIELDS_MAX of them make 40 MB. */
export const ENTERED_PATH_LENGTH_MAX = 4096;

const PARTS: readonly RecordPart[] = ['key', 'headers', 'payload'];

/** Lists up to FIELDS_MAX fields, level by level. A type inside itself is entered once more, to show `boss.email`. */
export function fieldsOf(tree: FieldTree, rules: RecordRules, withImplied: boolean = true): FoundFields {
  const fields = PARTS.map((part): Field => ({
    part,
    steps: [],
    keySteps: [],
    isImplied: false,
    contents: tree[part] ?? [],
    isFilled: false,
    rule: rules[part],
    above: [],
  }));
  const isWhole = withinWork(() => addMembers(fields, withImplied));
  return { fields, isCut: isWhole !== true };
}

/** Appends all nested fields to `fields`. Returns false if a limit left some out. */
function addMembers(fields: Field[], withImplied: boolean): boolean {
  let isWhole = true;
  for (const field of fields) {
    const pathLength = field.steps.reduce((sum, { length }) => sum + length, 0);
    if (pathLength > ENTERED_PATH_LENGTH_MAX || field.steps.length >= ENTERED_DEPTH_MAX) {
      isWhole &&= !field.contents.some(({ members }) => members?.().length);
      continue;
    }
    for (const { members, identity, isImplied = false } of field.contents) {
      if (isImplied && !withImplied) continue;
      if (field.above.indexOf(identity) !== field.above.lastIndexOf(identity)) continue;
      const above = identity === undefined ? field.above : [...field.above, identity];
      for (const member of members?.() ?? []) {
        if (fields.length === FIELDS_MAX) return false;
        fields.push(fieldIn(field, member, above, field.isImplied || isImplied));
      }
    }
  }
  return isWhole;
}

function fieldIn(outer: Field, member: Member, above: readonly unknown[], isImplied: boolean): Field {
  const isEntered = outer.rule.action === 'enter';
  return {
    part: outer.part,
    steps: [...outer.steps, member.name],
    keySteps: member.isKey ? [...outer.keySteps, outer.steps.length] : outer.keySteps,
    contents: member.contents,
    isFilled: member.isFilled,
    isNullable: member.isNullable,
    image: member.image,
    mayNeverCome: member.mayNeverCome ?? outer.mayNeverCome,
    isMetadata: member.isMetadata,
    isImplied,
    above,
    outer,
    rule: isEntered ? ruleFor(member, outer.rule) : outer.rule,
    within: isEntered ? undefined : (outer.within ?? outer),
  };
}

function ruleFor({ name, aliases, contents }: Member, outer: FieldRule): FieldRule {
  const rule = outer.member(name, aliases);
  if (!rule.isLenient) return rule;
  const fits = ({ members, text, isEmpty, isOpen, mayBeText }: Content): unknown =>
    isEmpty || (rule.action === 'hash' ? text !== undefined || mayBeText : members || isOpen);
  return contents.some(fits) ? rule : rule.ifUnfit(false);
}

export function isHidden({ rule: { action } }: Field): boolean {
  return action === 'hide' || action === 'hash';
}

/** True for a value that is hidden whole, or whose members are all hidden by a path such as `before.*`. */
export function hidesEveryMember(rule: FieldRule): boolean {
  if (rule.action !== 'enter') return rule.action === 'hide';
  return rule.unnamed.action === 'hide' && rule.unnamed.path !== '';
}

/** True if the path leads to this place, with a whole name for each step. */
export function isAt(
  path: { part: RecordPart; steps: readonly Step[] },
  place: FieldLocation,
  isExact: boolean,
): boolean {
  const takes = (step: Step, name: string): boolean =>
    !isName(step) || step === name || (!isExact && inLowerCase(step) === inLowerCase(name));
  const { part, steps } = place;
  const listed = expandAnyDepth(path.steps, steps.length);
  return path.part === part && listed.length === steps.length && listed.every((step, at) => takes(step, steps[at]!));
}

/** Returns `email`, in lower case, for the path `user.email` and for the flattened name "user.Email". */
export function lastNameOf({ steps, keySteps }: { steps: readonly Step[]; keySteps?: readonly number[] }): string {
  const last = steps.at(-1);
  const name = isName(last) ? inLowerCase(last) : '';
  return keySteps?.includes(steps.length - 1) ? name : name.slice(name.lastIndexOf('.') + 1);
}

/** Writes a path as the lists take it, with `*` for a map's key. */
export function pathText({ part, steps, keySteps = [] }: FieldLocation): string {
  return listedText(
    part,
    steps.map((step, at) => (keySteps.includes(at) ? EVERY_KEY : step)),
  );
}
