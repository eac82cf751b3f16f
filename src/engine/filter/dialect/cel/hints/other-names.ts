/** Other tools' names for parts of a record. In Winnow they are valid field names, so they only lead to hints. */
import type { Path } from '../../../../../core/record/path.js';
import { clockAdvice } from './clock.js';

/** Confluent's rules call the payload `message`, and Kafka's consoles call it `value`. */
export const PAYLOAD_NAMES: ReadonlySet<unknown> = new Set(['message', 'value']);

/** The variables of Kafka UI's older filters, Conduktor, Redpanda Console and yozefu, with what they are here. */
export const PART_NAMES: ReadonlyMap<unknown, string> = new Map([
  ['keyAsText', 'record.key'],
  ['valueAsText', 'string(payload)'],
  ['partition', 'record.partition'],
  ['offset', 'record.offset'],
  ['partitionID', 'record.partition'],
  ['size', 'record.size'],
  ['header', 'headers'],
]);

/** Extends the message "the schema lacks this field" with advice, if the name is one from another tool. */
export function withOtherName(message: string, [name, ...deeper]: Path): string {
  if (deeper.length > 0) return message;
  if (name === 'now') return `${message} ${clockAdvice()}`;
  if (PART_NAMES.has(name)) return `${message} For the record's own, write \`${PART_NAMES.get(name)}\`.`;
  if (!PAYLOAD_NAMES.has(name)) return message;
  return `${message} The whole ${name} is \`payload\`, and its fields need no \`${name}.\` in front.`;
}
