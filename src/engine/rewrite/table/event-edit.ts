/** What turns an update into a create or a delete, for every codec. */
import { CONNECTORS, DEBEZIUM } from '../../../core/record/change-feeds.js';
import { NOT_CHANGE_EVENT } from '../../../core/record/verdict.js';
import { RewriteFault } from '../fault.js';

/**
 * What becomes of a field. `dropRow` makes a row null, and `clear` a text. `c` and `d` are the letter that replaces
 * it. A map has the edits of its own fields, of which all others stay byte for byte.
 */
export type Edit = 'dropRow' | 'clear' | Operation | FieldEdits;
export type FieldEdits = ReadonlyMap<string, Edit>;
export type Operation = 'c' | 'd';

/** A statement can have the values of the row that is dropped. Connectors without one have no member of such a name. */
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
