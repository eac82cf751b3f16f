/**
 * Shows a record and a schema in one form, as the paths of `keep`, `hide` and `hash` see them: a list stands for its
 * elements, and a union for its branches. So each check of a trial is written once.
 */
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import type { FieldRule, RecordPart, RecordRules } from '../../rewrite/field-rule.js';
import type { BinaryForm, EncryptedParts } from './hash-traps.js';

/** A value other than null, or a type. */
export interface Content {
  readonly members?: () => readonly Member[];
  /** Of a value: a text, bytes or an integer, as a text. */
  readonly text?: string;
  /** Of bytes. */
  readonly binary?: BinaryForm | undefined;
  /** Of a type that may contain itself. */
  readonly identity?: unknown;
  /** Of a type: true if its values can have members that it doesn't name, as maps and JSON texts do. */
  readonly isOpen?: boolean;
  /** Of a type: true if its values can be texts or bytes. */
  readonly mayBeText?: boolean;
}

export interface Member {
  readonly name: string;
  readonly aliases?: readonly string[];
  readonly contents: readonly Content[];
  /** True if it isn't null: in a record as it stands, and in a schema even when it is hidden. */
  readonly isFilled: boolean;
}

/** A part is missing if nothing is known of it, as of a payload that doesn't decode. */
export type FieldTree = { readonly [Part in RecordPart]?: readonly Content[] | undefined } & {
  readonly encrypted?: EncryptedParts;
};

export interface FieldPlace {
  readonly part: RecordPart;
  readonly steps: readonly string[];
}

export interface Field extends FieldPlace, Pick<Member, 'contents' | 'isFilled'> {
  readonly rule: FieldRule;
  /** Set if it only shares the fate of a field around it, which is kept, hidden or hashed whole. */
  readonly within?: Field | undefined;
  /** The identities of the types around it. */
  readonly above: readonly unknown[];
}

/** The fields of one record or schema that are looked at. That takes a few ms. */
export const FIELDS_MAX = 10_000;

/** JSON in a text in JSON has no limit of its own, and each level copies the path. */
const DEPTH_MAX = 128;

const ROOTS: Readonly<Record<RecordPart, string>> = { key: 'record.key', headers: 'headers', payload: 'payload' };

/** Lists up to FIELDS_MAX fields, level by level. A type inside itself is entered once more, to show `boss.email`. */
export function fieldsOf(tree: FieldTree, rules: RecordRules): Field[] {
  const fields = (Object.keys(ROOTS) as RecordPart[]).map((part): Field => ({
    part,
    steps: [],
    contents: tree[part] ?? [],
    isFilled: false,
    rule: rules[part],
    above: [],
  }));
  for (const field of fields) {
    for (const { members, identity } of field.steps.length < DEPTH_MAX ? field.contents : []) {
      if (field.above.indexOf(identity) !== field.above.lastIndexOf(identity)) continue;
      const above = identity === undefined ? field.above : [...field.above, identity];
      for (const member of members?.() ?? []) {
        if (fields.length === FIELDS_MAX) return fields;
        fields.push(fieldIn(field, member, above));
      }
    }
  }
  return fields;
}

function fieldIn(outer: Field, { name, aliases, contents, isFilled }: Member, above: readonly unknown[]): Field {
  const field = { part: outer.part, steps: [...outer.steps, name], contents, isFilled, above };
  if (outer.rule.action !== 'enter') return { ...field, rule: outer.rule, within: outer.within ?? outer };
  const bytes = Buffer.from(name);
  return { ...field, rule: aliases ? outer.rule.member(name, aliases) : outer.rule.memberAt(bytes, 0, bytes.length) };
}

/** Writes a path as the lists take it. */
export function pathText({ part, steps }: FieldPlace): string {
  return EXPRESSIONS.writing!.fieldText(steps, ROOTS[part]);
}
