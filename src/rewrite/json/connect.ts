/**
 * The envelope of Kafka Connect's `JsonConverter`: `{"schema": …, "payload": …}`. The converter throws at a field that
 * its schema has and its payload lacks, or reads it as the default. So a hidden field leaves the schema too.
 */
import type { JsonDocument } from '../../core/json/exact-json.js';
import type { JsonNode } from '../../core/json/json-node.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { bufferOf } from '../../core/record/buffer-of.js';
import { cannotEnter, cannotHash } from '../fault.js';
import { FieldRule, HIDDEN } from '../field-rule.js';
import type { JsonEdit, JsonTools } from './edit.js';
import { memberOf, readSchema, textIn } from './nodes.js';
import { CLOSE_OBJECT, type JsonTokens, OPEN_OBJECT } from './tokens.js';

/** Every record repeats its schema, and a topic has few. That of a table with 500 columns takes about 100 kB. */
const SCHEMAS_KEPT_MAX = 16;
const SCHEMAS_KEPT_LENGTH_MAX = 256 * 1024;

/** Tells those two names from others without making a text. */
const PARTS = FieldRule.keeping(['schema', 'payload']);

interface Range {
  readonly start: number;
  readonly end: number;
}

export class ConnectEnvelopes {
  private readonly tools: JsonTools;
  /** For the member `payload`. */
  private readonly rule: FieldRule;
  /** By the stored schema. Null if that is none of Connect's. */
  private readonly schemas = new RecentlyUsed<Uint8Array | null>(SCHEMAS_KEPT_MAX, SCHEMAS_KEPT_LENGTH_MAX);

  /** `rule` enters the envelope. */
  constructor(rule: FieldRule, tools: JsonTools) {
    const ofPayload = rule.member('payload');
    this.rule = ofPayload.action === 'hide' ? HIDDEN : ofPayload;
    this.tools = tools;
  }

  /** Takes the outermost value. Returns false, and takes nothing, if that is no envelope. */
  rewrite(edit: JsonEdit): boolean {
    const { bytes, start } = edit.tokens;
    const members = membersOfEnvelope(edit.tokens);
    edit.tokens.at = start;
    const schema = members && this.schemaFor(bytes, members.get('schema')!);
    if (!schema) return false;
    for (const [name, range] of members) {
      if (name === 'schema') {
        edit.cut(range.start, range.end);
        this.tools.out.copy(schema);
        edit.tokens.at = range.end;
      } else {
        edit.tokens.at = range.start;
        edit.value(this.rule, undefined, 1);
      }
    }
    edit.tokens.hasMore(CLOSE_OBJECT);
    return true;
  }

  private schemaFor(bytes: Uint8Array, { start, end }: Range): Uint8Array | null {
    const stored = bufferOf(bytes).toString('utf8', start, end);
    let schema = this.schemas.get(stored);
    if (schema === undefined) {
      const document = readSchema(stored);
      const isConnect = ['type', 'optional'].every((name) => memberOf(document.root, name) !== undefined);
      schema = isConnect ? Buffer.from(narrowed(document, document.root, this.rule)) : null;
      if (stored.length <= SCHEMAS_KEPT_LENGTH_MAX) this.schemas.set(stored, schema, stored.length);
    }
    return schema;
  }
}

/** Returns the values of an object that has `schema` and `payload`, each once, and nothing else. */
function membersOfEnvelope(tokens: JsonTokens): Map<string, Range> | undefined {
  if (tokens.peek() !== OPEN_OBJECT) return undefined;
  let members: Map<string, Range> | undefined;
  for (let has = tokens.open(CLOSE_OBJECT, 0); has; has = tokens.hasMore(CLOSE_OBJECT)) {
    tokens.name();
    if (!tokens.hasEscapes && PARTS.memberAt(tokens.bytes, tokens.textStart, tokens.textEnd) === HIDDEN)
      return undefined;
    const name = tokens.text;
    const first = tokens.peek();
    const isPart = name === 'payload' || (name === 'schema' && first === OPEN_OBJECT);
    if (!isPart || members?.has(name)) return undefined;
    const start = tokens.at;
    tokens.skipValue(1);
    (members ??= new Map()).set(name, { start, end: tokens.at });
  }
  return members?.size === 2 ? members : undefined;
}

/** Returns the JSON of a value's schema, as it must be once the rule was applied to the value. */
function narrowed(document: JsonDocument, schema: JsonNode, rule: FieldRule): string {
  if (rule.action === 'keep' || schema.kind !== 'object') return document.sourceOf(schema);
  const type = textIn(schema, 'type');
  if (rule.action === 'hash' && type !== 'string' && type !== 'array')
    cannotHash(rule, "of another type than Connect's string");
  // A map may be written as a list of pairs, and all its values share one schema.
  if (type === 'map') cannotEnter(rule, "a map of Connect's");
  const fieldsOf = (fields: readonly JsonNode[]): string[] =>
    fields.flatMap((field) => {
      const ofField = rule.member(textIn(field, 'field') ?? '');
      return ofField.action === 'hide' ? [] : narrowed(document, field, ofField);
    });
  const members = schema.members.flatMap(({ key, value }) => {
    if (key.value === 'default') return [];
    if (key.value === 'items') return `"items":${narrowed(document, value, rule)}`;
    if (key.value === 'fields' && value.kind === 'array') return `"fields":[${fieldsOf(value.items).join(',')}]`;
    return `${document.sourceOf(key)}:${document.sourceOf(value)}`;
  });
  return `{${members.join(',')}}`;
}
