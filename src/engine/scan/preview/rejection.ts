/**
 * Finds the condition that keeps one record out of a view, and the values that it tested (docs/guides/on-call.md).
 *
 * Invariant: the condition is an operand of the filter's top-level `&&`, and the record doesn't meet it. Nothing inside
 * a `!` or `||` is reported alone, because such a part could be true for the record.
 */
import { Typed } from '../../codec/value.js';
import { MATCH } from '../../../core/record/truth.js';
import { explain } from '../../filter/advice/explain.js';
import { conditionText, sourceText } from '../../filter/advice/labels.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import type { EvaluationLimits, LoweredFilter, Predicate } from '../../filter/ir.js';
import type { Evaluator } from '../../filter/reference/evaluate.js';
import type { EvaluatedRecord, RecordValues } from '../../filter/reference/record-values.js';
import { eventPathsOf, type Input, inputsOf, onOldRow, onTable, scopeOf } from '../../filter/table/conditions.js';
import { EVENT_KINDS, type EventKind, kindTest } from '../../filter/table/event-tests.js';
import { withInfiniteTimes } from '../../filter/table/infinite-times.js';
import { atomText } from '../../filter/term-values.js';
import { isContainer, readableJson, shownAs, type TermValue } from '../../filter/typed-values.js';
import type { Rejection, RejectionRequest } from '../../../api/rejection.js';
import type { TestedField } from '../../../api/view-why.js';
import { pathText } from './field-counts.js';

const { literalText } = EXPRESSIONS.writing!;

/** These limits keep the explanation to a line or two. */
const [FIELDS_MAX, ELEMENTS_MAX, VALUE_LENGTH_MAX] = [4, 8, 80];

export interface JudgedRecord {
  readonly filter: LoweredFilter;
  readonly record: EvaluatedRecord;
  readonly limits: EvaluationLimits;
  /** Returns an evaluator that reads records as the filter does. */
  evaluatorOf(root: Predicate): Evaluator;
}

export function explainRejection(judged: JudgedRecord, { asTable, mayQuote }: RejectionRequest): Rejection {
  const { filter, record, limits } = judged;
  const kind = asTable === 'debezium' ? findEventKind(judged) : 'create';
  const isRemoval = kind === 'delete' || kind === 'truncate';
  if (kind === 'tombstone' || kind === 'message') return { isRemoval };
  const written = splitConditions(filter, filter.root);
  // With `upsert`, only a condition on the key rejects a record. Failing any other turns the record into a tombstone.
  if (asTable === 'upsert') written.sort((a, b) => scopeOf(b).length - scopeOf(a).length);
  const tested = written.map((condition) => asTested(condition, kind, filter.root));
  const root: Predicate = { node: 'all', children: tested };
  const evaluator = judged.evaluatorOf(asTable === undefined ? root : withInfiniteTimes({ ...filter, root }).root);
  const at = explain(evaluator, record, limits).root.children!.findIndex(({ truth = MATCH }) => truth !== MATCH);
  if (at < 0) return { isRemoval };
  const fields = listTestedFields(tested[at]!, evaluator.read(record, limits)!, mayQuote);
  return { isRemoval, failed: { condition: conditionText(filter, written[at]!), fields } };
}

/** Splits the filter at each `&&` that the user wrote. A condition that only the compiler has split stays whole. */
function splitConditions(filter: LoweredFilter, node: Predicate): Predicate[] {
  const isWritten = node.node === 'all' && node.children.every((child) => filter.spans?.has(child) ?? true);
  return isWritten ? node.children.flatMap((child) => splitConditions(filter, child)) : [node];
}

function findEventKind({ filter, record, limits, evaluatorOf }: JudgedRecord): EventKind | 'tombstone' | undefined {
  if (record.payload === null) return 'tombstone';
  const children = eventPathsOf(filter.root).flatMap((event) => EVENT_KINDS.map((kind) => kindTest(kind, event)));
  const tests = explain(evaluatorOf({ node: 'any', children }), record, limits).root.children!;
  return EVENT_KINDS[tests.findIndex(({ truth }) => truth === MATCH) % EVENT_KINDS.length];
}

/**
 * Returns the condition as `debeziumJudge` tests it on this kind of change event. An update is tested on its new row,
 * because that row has failed if the update is rejected or becomes a delete.
 */
function asTested(condition: Predicate, kind: EventKind | undefined, root: Predicate): Predicate {
  if (kind === 'create' || kind === 'update') return condition;
  const event = eventPathsOf(root)[0]!;
  if (kind === 'delete') return onOldRow(condition, event);
  return kind !== 'truncate' && scopeOf(condition).length > 0 ? condition : onTable(condition, event);
}

function listTestedFields(condition: Predicate, reading: RecordValues, mayQuote: boolean): TestedField[] {
  const isCel = reading.filter.spans !== undefined;
  const named = new Map(inputsOf(condition).map((input) => [nameOf(input, isCel), input]));
  named.delete('');
  return [...named].slice(0, FIELDS_MAX).flatMap(([field, input]): TestedField[] => {
    const found = 'steps' in input ? reading.find(input) : reading.findInput(input);
    if ('unjudged' in found) return [];
    if (found.subject === undefined) return [{ field }];
    return mayQuote ? [{ field, value: valueText(found.subject) }] : [];
  });
}

/** Returns the input's name as a filter would spell it, or '' if the input isn't a single field. */
function nameOf(input: Input, isCel: boolean): string {
  if (input.from === 'search' || input.from === 'headers') return '';
  if (input.from === 'record') return `record.${input.field}`;
  if (input.from === 'key') return pathText('record.key', input.keyPath);
  if (isCel && input.from === 'header') return pathText('headers', [input.key]);
  return isCel && input.from === 'payload' && input.path.length > 0
    ? pathText('payload', input.path)
    : sourceText(input);
}

/** Formats a value for display, truncated. The cost doesn't grow with the value's size. */
function valueText(value: TermValue, isElement = false): string {
  if (value instanceof Uint8Array) return cut(literalText(value.subarray(0, VALUE_LENGTH_MAX)));
  if (typeof value === 'object' && value !== null && !(value instanceof Typed) && !isContainer(value))
    return cut(atomText(value));
  const shown = shownAs(value);
  if (typeof shown === 'string') return cut(literalText(shown.slice(0, VALUE_LENGTH_MAX)));
  if (!isContainer(shown)) return cut(readableJson(value));
  if (shown instanceof Map) return 'an object';
  if (isElement || shown.length > ELEMENTS_MAX) return `a list of ${shown.length}`;
  return cut(`[${shown.map((element) => valueText(element, true)).join(', ')}]`);
}

function cut(text: string): string {
  return text.length > VALUE_LENGTH_MAX ? `${text.slice(0, VALUE_LENGTH_MAX).replace(/\p{Surrogate}$/u, '')}…` : text;
}
