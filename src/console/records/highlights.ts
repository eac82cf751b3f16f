/** Finds the ranges to highlight in a value's text: those that a filter's conditions match. */
import { jsonOf, type JsonStep, jsonTokensOf, type JsonType, typeOf } from '../../core/json/json-levels.js';
import type { HighlightRule, Span } from './sought.js';
import type { ShownValue, ValuePath } from './values.js';

export interface Highlight extends Span {
  /** Where the enclosing JSON member's name starts, which is the best start for an excerpt. */
  readonly memberAt: number;
}

/** Only this much of a value is searched, which fits in one animation frame. A value can have megabytes. */
const READ_LENGTH_MAX = 65_536;
/** Each highlight is a DOM element, and a search for one letter finds thousands. */
const HIGHLIGHTS_MAX = 500;

/** Returns highlights in text order, without overlaps. `path` is the value's path in the record. */
export function highlightsIn(
  value: ShownValue,
  path: ValuePath | undefined,
  sought: readonly HighlightRule[],
): Highlight[] {
  if (sought.length === 0 || path === undefined || !('text' in value) || value.text === undefined) return [];
  const text = value.text.slice(0, READ_LENGTH_MAX);
  const scalars: Iterable<Scalar> =
    value.kind === 'json'
      ? scalarsOf(text, path.steps)
      : [{ value: text, type: 'string', steps: path.steps, memberAt: 0, placeOf: (index) => index }];
  const found: Highlight[] = [];
  for (const { value: plain, type, steps, memberAt, placeOf } of scalars) {
    const spans = sought.flatMap((one) => (looksAt(one, path.owner, steps) ? one.findIn(plain, type) : []));
    for (const span of spans.toSorted((a, b) => a.from - b.from)) {
      const from = Math.max(placeOf(span.from), found.at(-1)?.to ?? 0);
      const to = placeOf(span.to);
      if (from < to) found.push({ from, to, memberAt });
      if (found.length === HIGHLIGHTS_MAX) return found;
    }
  }
  return found;
}

function looksAt({ path, isElement = false }: HighlightRule, owner: string, steps: readonly JsonStep[]): boolean {
  // CEL's `search()` looks at neither metadata, such as the offset, nor `bigEndian(record.key)`.
  if (path === undefined) return ['payload', 'headers', 'record.key', 'decoded(record.key)'].includes(owner);
  if (path.owner !== owner || steps.length !== path.steps.length + Number(isElement)) return false;
  return path.steps.every((step, at) => step === steps[at]) && (!isElement || typeof steps.at(-1) === 'number');
}

interface Scalar {
  readonly value: string;
  readonly type: JsonType;
  /** Valid until the next scalar is asked for. */
  readonly steps: readonly JsonStep[];
  readonly memberAt: number;
  /** Turns an index of `value` into one of the whole text. */
  readonly placeOf: (index: number) => number;
}

function* scalarsOf(json: string, outer: readonly JsonStep[]): Generator<Scalar> {
  const steps = [...outer];
  let isName = false;
  let memberAt = 0;
  let end = 0;
  for (const token of jsonTokensOf(json)) {
    const start = end;
    end += token.length;
    if (token === '{' || token === '[') {
      isName = token === '{';
      steps.push(isName ? '' : 0);
    } else if (token === '}' || token === ']') {
      steps.pop();
    } else if (token === ',') {
      const step = steps.pop()!;
      isName = typeof step === 'string';
      steps.push(typeof step === 'string' ? step : step + 1);
    } else if (isName && token.startsWith('"')) {
      steps[steps.length - 1] = unquoted(token, start).value;
      memberAt = start;
      isName = false;
    } else if (token.startsWith('"')) {
      yield { ...unquoted(token, start), type: 'string', steps, memberAt };
    } else if (/^[\w-]/.test(token)) {
      yield { value: token, type: typeOf(jsonOf(token)), steps, memberAt, placeOf: (index) => start + index };
    }
  }
}

/** One UTF-16 unit of a JSON string, as it is written. */
const UNIT = /[^"\\]|\\u[\dA-Fa-f]{4}|\\["\\/bfnrt]/gy;

/** Also reads a string that is cut off, even within an escape. */
function unquoted(token: string, start: number): Pick<Scalar, 'value' | 'placeOf'> {
  if (!token.includes('\\')) return { value: token.replaceAll('"', ''), placeOf: (index) => start + 1 + index };
  const units: readonly string[] = token.slice(1).match(UNIT) ?? [];
  const textIndexes = [start + 1];
  for (const unit of units) textIndexes.push(textIndexes.at(-1)! + unit.length);
  return { value: JSON.parse(`"${units.join('')}"`) as string, placeOf: (index) => textIndexes[index]! };
}

/** Returns where to start an excerpt of `visibleLength` characters, so that it includes the first highlight. */
export function excerptStart([first]: readonly Highlight[], visibleLength: number): number {
  if (first === undefined || first.to <= visibleLength) return 0;
  if (first.to - first.memberAt <= visibleLength) return first.memberAt;
  const contextLength = Math.max(0, visibleLength - (first.to - first.from));
  // Don't replace only an opening quote by an ellipsis, which would save nothing.
  return first.from <= 1 ? 0 : first.from - Math.floor(contextLength / 3);
}
