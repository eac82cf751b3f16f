/**
 * Applies *lenient* hiding rules (from paths with `*`, or flattened names) to the `schema` in Kafka Connect's JSON
 * envelope. The schema is rewritten before any value is seen, so each decision must follow from the types alone.
 */
import type { JsonNode } from '../../../core/json/json-node.js';
import { type FieldRule, HIDDEN } from '../field-rule.js';
import { memberOf, textIn } from './nodes.js';

const DECIMAL = 'org.apache.kafka.connect.data.Decimal';

/** Returns the rule for the values of this schema: the given one if they fit it, or what `FieldRule.ifUnfit` says. */
export function fittedToSchema(rule: FieldRule, schema: JsonNode | undefined): FieldRule {
  if (!rule.isLenient) return rule;
  const type = textIn(schema, 'type');
  if (type === 'string' || type === 'array') return rule;
  if (type === 'struct' || type === 'map') return rule.action === 'enter' ? rule : rule.ifUnfit(true);
  return rule.ifUnfit(type === 'bytes' && textIn(schema, 'name') !== DECIMAL);
}

/** True for a string field that is removed in some records, depending on its content. It must become optional. */
export function mayBeRemoved(rule: FieldRule, field: JsonNode): boolean {
  return rule.action === 'enter' && textIn(field, 'type') === 'string' && rule.ifUnfit(true) === HIDDEN;
}

/**
 * Returns the single rule by which the schema of a map's values is rewritten, or undefined if there is none. All values
 * share that schema, so all that aren't hidden need the same rule. A map with non-string keys is a list of pairs.
 */
export function ruleOfMapValues(rule: FieldRule, map: JsonNode): FieldRule | undefined {
  if (!(rule.hasWildcard || rule.isLenient) || textIn(memberOf(map, 'keys'), 'type') !== 'string') return undefined;
  const values = memberOf(map, 'values');
  const staying = [rule.unnamed, ...rule.names.map((name) => rule.member(name))]
    .map((one) => fittedToSchema(one, values))
    .filter(({ action }) => action !== 'hide');
  const [first = HIDDEN] = staying;
  if (staying.every((one) => one === first)) return first;
  if (textIn(values, 'type') !== 'string') return undefined;
  // Every rule leaves a string a string, so string values may have different rules.
  return staying.find(({ action }) => action === 'hash') ?? staying.find(({ action }) => action === 'enter') ?? first;
}
