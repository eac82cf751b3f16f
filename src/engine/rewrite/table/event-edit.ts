/** Describes the edits that turn a Debezium update into a create or a delete, for JSON, Avro and Protobuf alike. */
import { CONNECTORS, DEBEZIUM } from '../../../core/record/change-feeds.js';
import { NOT_CHANGE_EVENT } from '../../../core/record/verdict.js';
import { RewriteFault } from '../fault.js';

/**
 * The edit of one field. `dropRow` sets a row (`before` or `after`) to null, and `clear` makes a string null or empty.
 * `c` (create) and `d` (delete) replace the value with that letter. A map edits the nested fields that it names, and
 * leaves the other nested fields unchanged, byte for byte.
 */
export type Edit = 'dropRow' | 'clear' | Operation | FieldEdits;
export type FieldEdits = ReadonlyMap<string, Edit>;
export type Operation = 'c' | 'd';

/**
 * Clears the SQL statement in `source`, such as MySQL's `query`, because it can contain values of the dropped row. The
 * names of all connectors are cleared: a connector without a statement has no field with any of these names.
 */
const OF_SOURCE: FieldEdits = new Map(
  [...CONNECTORS.values()].flatMap(({ statement }) => (statement === undefined ? [] : [[statement, 'clear']])),
);

/** `event` is the path of the event in the payload. */
export function eventEdit(op: Operation, event: readonly string[]): FieldEdits {
  const edits = new Map<string, Edit>([
    [op === 'c' ? DEBEZIUM.oldRow : DEBEZIUM.row, 'dropRow'],
    ['op', op],
    ['source', OF_SOURCE],
  ]);
  return event.reduceRight<FieldEdits>((inner, name) => new Map([[name, inner]]), edits);
}

export function cannotEdit(name: string): never {
  throw new RewriteFault(NOT_CHANGE_EVENT, `\`${name}\` has another type than in Debezium's events`);
}
