/**
 * Rewrites the `schema` of Kafka Connect's JSON envelope to match a `payload` whose fields were hidden. If the payload
 * lacks a field of the schema, `JsonConverter` throws or uses the default. So hidden fields leave the schema too.
 */
import type { JsonDocument } from '../../../core/json/exact-json.js';
import type { JsonNode } from '../../../core/json/json-node.js';
import { isUnfitForHash } from '../connect-types.js';
import { cannotEnter, cannotHash } from '../fault.js';
import { type FieldRule, KEPT } from '../field-rule.js';
import { fittedToSchema, mayBeRemoved, ruleOfMapValues } from './connect-fit.js';
import { memberOf, textIn } from './nodes.js';

/** The values of `type` that the converter knows. */
export const CONNECT_TYPES: ReadonlySet<unknown> = new Set(
  'boolean int8 int16 int32 int64 float double bytes string array map struct'.split(' '),
);

/** The names of types that change how the converter or a sink reads a value. */
const LOGICAL_NAME = /^(org\.apache\.kafka\.connect\.data|io\.debezium\.(data|time))\.[\w.]+$/;

/**
 * - `written`: the converter wrote it, so it certainly is a schema. A rule that doesn't fit its types is a fault.
 * - `accepted`: the converter could read it, but it may be user data. Its types cause no faults.
 * - `bare`: like `accepted`, but the view's `keep` list omits `schema`. Only what the converter needs is kept.
 */
export type SchemaForm = 'written' | 'accepted' | 'bare';

/** True if the schema has `type` and `optional`, which the converter always writes. */
export function isWrittenSchema(schema: JsonNode): boolean {
  return ['type', 'optional'].every((name) => memberOf(schema, name) !== undefined);
}

/** True if the converter can read this schema. It needs no `optional`, and ignores members that it doesn't know. */
export function isAcceptedSchema(schema: JsonNode | undefined): boolean {
  const type = textIn(schema, 'type');
  if (type === 'array') return isAcceptedSchema(memberOf(schema, 'items'));
  if (type === 'map') return ['keys', 'values'].every((part) => isAcceptedSchema(memberOf(schema, part)));
  if (type !== 'struct') return CONNECT_TYPES.has(type);
  const fields = memberOf(schema, 'fields');
  return (
    fields?.kind === 'array' &&
    fields.items.every((field) => textIn(field, 'field') !== undefined && isAcceptedSchema(field))
  );
}

export class SchemaNarrower {
  private readonly document: JsonDocument;
  private readonly form: SchemaForm;

  constructor(document: JsonDocument, form: SchemaForm) {
    this.document = document;
    this.form = form;
  }

  /** Returns the JSON of a value's schema. `rule` is for that value. */
  narrowed(schema: JsonNode, rule: FieldRule, isField = false): string {
    const { document, form } = this;
    if (schema.kind !== 'object' || (rule.action === 'keep' && form !== 'bare')) return document.sourceOf(schema);
    if (form === 'written') checkFit(schema, rule);
    const becomesOptional = isField && mayBeRemoved(rule, schema);
    const members = schema.members.flatMap(({ key, value }) => {
      if (becomesOptional && key.value === 'optional') return [];
      if (form === 'bare' && !(value === memberOf(schema, key.value) && isNeeded(schema, key.value, isField)))
        return [];
      const json = this.valueOf(schema, key.value, value, rule);
      return json === undefined ? [] : `${document.sourceOf(key)}:${json}`;
    });
    if (becomesOptional) members.push('"optional":true');
    return `{${members.join(',')}}`;
  }

  /** Returns the JSON of one member of a schema, or undefined if the member is removed. */
  private valueOf(schema: JsonNode, name: string, value: JsonNode, rule: FieldRule): string | undefined {
    const isBytes = textIn(schema, 'type') === 'bytes';
    // A hash is a plain text, so a sink must not parse it as a time, or the converter as base64.
    if (rule.action === 'hash' && (isBytes || isUnfitForHash(textIn(schema, 'name')))) {
      if (name === 'type') return '"string"';
      if (name === 'name' || name === 'parameters') return undefined;
    }
    if (name === 'default') return undefined;
    if (name === 'items') return this.narrowed(value, fittedToSchema(rule, value));
    if (name === 'keys') return this.narrowed(value, KEPT);
    if (name === 'values') return this.narrowed(value, ruleOfMapValues(rule, schema) ?? KEPT);
    if (name === 'parameters' && this.form === 'bare') return JSON.stringify(numberParametersIn(value));
    if (name !== 'fields' || value.kind !== 'array') return this.document.sourceOf(value);
    const fields = value.items.flatMap((field) => {
      const ofField = rule.action === 'keep' ? rule : fittedToSchema(rule.member(textIn(field, 'field') ?? ''), field);
      return ofField.action === 'hide' ? [] : this.narrowed(field, ofField, true);
    });
    return `[${fields.join(',')}]`;
  }
}

function checkFit(schema: JsonNode, rule: FieldRule): void {
  const type = textIn(schema, 'type');
  if (rule.action === 'hash' && type !== 'string' && type !== 'array')
    cannotHash(rule, "of another type than Connect's string");
  if (rule.action !== 'enter') return;
  if (type === 'map' && ruleOfMapValues(rule, schema) === undefined) cannotEnter(rule, "a map of Connect's");
  if (type === 'bytes' && rule.isLenient) cannotEnter(rule, 'bytes');
}

/** True if the converter needs this member of an accepted schema to read a value. */
function isNeeded(schema: JsonNode, name: string, isField: boolean): boolean {
  const type = textIn(schema, 'type');
  switch (name) {
    case 'type':
      return true;
    case 'field':
      return isField;
    case 'optional':
      return memberOf(schema, name)!.kind === 'boolean';
    case 'fields':
      return type === 'struct';
    case 'items':
      return type === 'array';
    case 'keys':
    case 'values':
      return type === 'map';
    case 'name':
    case 'parameters':
      return LOGICAL_NAME.test(textIn(schema, 'name') ?? '');
    default:
      return false;
  }
}

/** A decimal needs its scale, and a string of bits its length. */
function numberParametersIn(parameters: JsonNode): Record<string, string | undefined> {
  const names = ['scale', 'connect.decimal.precision', 'length'];
  const given = names.filter((name) => /^-?\d+$/.test(textIn(parameters, name) ?? ''));
  return Object.fromEntries(given.map((name) => [name, textIn(parameters, name)]));
}
