/**
 * Writes a filter expression that finds a record key even if its stored bytes differ from the text that the user typed.
 *
 * `search()` looks only at the values of a decoded key, so it never finds the text `{"id":700}`. A test of the fields
 * does, whatever the key's spaces, order of members or schema. Kafka Connect's `JsonConverter` stores that key as
 * `{"schema":…,"payload":{"id":700}}` by default, so the expression tests both places.
 */
import { asRefusal } from '../../core/error-codes.js';
import { type JsonDocument, readJson } from '../../core/json/exact-json.js';
import type { JsonNode } from '../../core/json/json-node.js';
import type { Path } from '../../core/record/path.js';
import { fieldLiteral, textLiteral } from '../../engine/scan/plan/expression-entry.js';

/** Keeps the suggested expression readable. A test of fewer fields than the key has still finds the key. */
const FIELDS_MAX = 8;

/** With `ignoresCase`, a key that isn't a JSON object is matched case-insensitively. */
export function keyExpression(key: string, ignoresCase = false): string {
  const fields = fieldsOfKey(key).slice(0, FIELDS_MAX);
  if (fields.length === 0) {
    const text = /^"([^"\\]+)"$/.exec(key.trim())?.[1] ?? (key.trim() || key);
    return `search(${textLiteral(text)}${ignoresCase ? ', "i"' : ''})`;
  }
  const testBelow = (owner: string): string => {
    const test = fields.map(([path, value]) => `${fieldLiteral(path, owner)} == ${value}`).join(' && ');
    return fields.length > 1 ? `(${test})` : test;
  };
  return `${testBelow('record.key')} || ${testBelow('record.key.payload')}`;
}

/** A path in the key, and its value as an expression writes it. */
type KeyField = readonly [Path, string];

/** Returns no fields unless the key is a JSON object. */
function fieldsOfKey(key: string): KeyField[] {
  try {
    const document = readJson(key);
    const { root } = document;
    if (root.kind !== 'object') return [];
    const fields = fieldsIn(document, root, []);
    const isEnvelope =
      root.members
        .map(({ key: name }) => name.value)
        .toSorted()
        .join() === 'payload,schema';
    return isEnvelope ? fields.filter(([path]) => path[0] === 'payload') : fields;
  } catch (thrown) {
    asRefusal(thrown);
    return [];
  }
}

function fieldsIn(document: JsonDocument, node: JsonNode, path: Path): KeyField[] {
  if (node.kind === 'object')
    return node.members.flatMap(({ key, value }) => fieldsIn(document, value, [...path, key.value]));
  if (node.kind === 'array') return node.items.flatMap((item, index) => fieldsIn(document, item, [...path, index]));
  // Some writers omit a member that is null.
  if (node.kind === 'null') return [];
  return [[path, node.kind === 'string' ? textLiteral(node.value) : document.sourceOf(node)]];
}
