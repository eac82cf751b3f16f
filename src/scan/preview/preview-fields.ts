/**
 * Finds the fields of an expression that no record of a preview has, and the names that were probably meant
 * (docs/contract/scan-protocol.md §2). Once each field has been seen, records cost nothing here.
 */
import type { Path } from '../../core/record/path.js';
import { sourceText } from '../../filter/advice/labels.js';
import { nearKey } from '../../filter/dialect/nearest-word.js';
import { type EvaluationLimits, forEachLeaf, type LoweredFilter, sourcesOf } from '../../filter/ir.js';
import type { EvaluatedRecord, Evaluator, Reading } from '../../filter/oracle/evaluate.js';
import type { UnseenField } from '../task.js';

/**
 * The fields that a preview looks for in each record, and the keys that it keeps for each to suggest a name. They bound
 * the work per record, and the state that goes from slice to slice at 512K characters.
 */
const HINTED_FIELDS_MAX = 32;
const HINTED_KEYS_MAX = 256;
const HINTED_KEY_LENGTH_MAX = 64;

/** The fields to look for. A filter in a JSON language gets no hints. */
export function fieldsOf({ root, spans }: LoweredFilter): UnseenField[] {
  const paths = new Map<string, Path>();
  if (spans === undefined) return [];
  forEachLeaf(root, (leaf) => {
    for (const source of sourcesOf(leaf)) if (source.from === 'payload') paths.set(sourceText(source), source.path);
  });
  return [...paths].slice(0, HINTED_FIELDS_MAX).map(([written, path]) => ({ written, path, depth: -1, keys: [] }));
}

/** Returns the fields that this record doesn't have either. */
export function stillUnseen(
  fields: UnseenField[],
  evaluator: Evaluator,
  record: EvaluatedRecord,
  limits: EvaluationLimits,
): UnseenField[] {
  const reading = fields.length === 0 ? undefined : evaluator.read(record, limits);
  if (reading === undefined) return fields;
  for (const field of fields) follow(field, reading);
  return fields.filter(({ depth, path }) => depth < path.length);
}

function follow(field: UnseenField, reading: Reading): void {
  for (let depth = field.path.length; depth >= Math.max(0, field.depth); depth -= 1) {
    const found = reading.find({ from: 'payload', path: field.path.slice(0, depth) });
    if ('unjudged' in found) return;
    if (found.subject === undefined) continue;
    const keys = new Set(depth === field.depth ? field.keys : []);
    for (const key of found.subject instanceof Map ? found.subject.keys() : []) {
      if (keys.size === HINTED_KEYS_MAX) break;
      if (key.length <= HINTED_KEY_LENGTH_MAX) keys.add(key);
    }
    field.depth = depth;
    field.keys = [...keys];
    return;
  }
}

/** Says nothing if no payload could be read. */
export function hintsOf(fields: readonly UnseenField[]): string[] {
  return fields
    .filter(({ depth }) => depth >= 0)
    .map(({ written, path, depth, keys }) => {
      const step = path[depth];
      const fact = `No examined record has the field \`${written}\`.`;
      if (typeof step !== 'string' || keys.length === 0) return fact;
      return `${fact} ${depth === 0 ? 'The payload' : 'Its object'} has no \`${step}\`; ${nearKey(step, keys)}`;
    });
}
