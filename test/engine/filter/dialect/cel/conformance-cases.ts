/**
 * Runs CEL's public conformance cases as filters. A case that expects a value becomes `(EXPRESSION) == VALUE`, and its
 * variables become payload fields.
 *
 * A refusal for wrong types counts as an expected error. The cases with a bare type name are excluded because `type`,
 * `list` and `map` are common names of fields.
 */
import { getConformanceSuite, type IncrementalTest } from '@bufbuild/cel-spec/testdata/tests.js';
import { Refusal } from '../../../../../src/core/error-codes.js';
import { agreedVerdict } from '../../../../support/filter/function-examples.js';
import { celAnswerOf } from './judge.js';

type Case = IncrementalTest['original'];
type Value = (Case['resultMatcher'] & { case: 'value' })['value'];

/** The cases under names such as `logic/AND/all_true`. */
export const CASES: readonly (readonly [string, Case])[] = getConformanceSuite().suites.flatMap((file) =>
  file.suites.flatMap((section) =>
    section.tests.map(({ name, original }) => [`${file.name}/${section.name}/${name}`, original] as const),
  ),
);

/** Returns why a case doesn't hold, or undefined if it does. Throws if an engine differs from the oracle. */
export function failureOf({
  expr,
  bindings,
  resultMatcher: result,
  checkOnly,
  disableCheck,
}: Case): string | undefined {
  if (checkOnly) return 'the case asks for a type';
  const payload = objectJson(
    Object.entries(bindings).map(([name, { kind }]) => [
      JSON.stringify(name),
      kind.case === 'value' ? jsonOf(kind.value) : undefined,
    ]),
  );
  if (payload === undefined) return 'a variable is not JSON';
  const isError = result.case === 'evalError' || result.case === 'anyEvalErrors';
  const value =
    result.case === 'value' ? result.value : result.case === 'typedResult' ? result.value.result : undefined;
  const wanted = value === undefined ? 'true' : literalOf(value);
  if (wanted === undefined) return 'the result is a message or an enum';
  // NaN equals nothing.
  const filter = wanted === 'double("NaN")' ? `string(${expr}\n) == "NaN"` : `dyn(${expr}\n) == dyn(${wanted})`;
  try {
    const answer = celAnswerOf(filter, payload);
    agreedVerdict(filter, { payload });
    return answer === (isError ? 'error' : true) ? undefined : `the answer is ${answer}`;
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    const { detail } = thrown.problem;
    const isOfTypes = /does not take|, but this is|cannot read/.test(detail);
    return isError && (isOfTypes || (disableCheck && detail.startsWith('Call `'))) ? undefined : detail;
  }
}

/** A type is written as its name, which is what `type` gives. */
function literalOf(value: Value): string | undefined {
  const { kind } = value;
  switch (kind.case) {
    case 'listValue':
      return arrayJson(kind.value.values.map(literalOf));
    case 'mapValue':
      return bracedOf(kind.value.entries.map((entry) => [literalOf(entry.key!), literalOf(entry.value!)]));
    case 'bytesValue':
      return `b"${Buffer.from(kind.value).toString('hex').replaceAll(/../g, '\\x$&')}"`;
    case 'typeValue':
      return `"${kind.value}"`;
    case 'doubleValue':
      return jsonOf(value) ?? `double("${kind.value}")`;
    default:
      return jsonOf(value);
  }
}

function jsonOf({ kind }: Value): string | undefined {
  switch (kind.case) {
    case 'listValue':
      return arrayJson(kind.value.values.map(jsonOf));
    case 'mapValue':
      return objectJson(kind.value.entries.map(({ key, value }) => [jsonOf(key!), jsonOf(value!)]));
    case 'bytesValue':
      return `[${kind.value.join()}]`;
    case 'nullValue':
      return 'null';
    case 'stringValue':
      return JSON.stringify(kind.value);
    case 'doubleValue':
      return Number.isFinite(kind.value) ? kind.value.toExponential() : undefined;
    default:
      return typeof kind.value === 'bigint' || typeof kind.value === 'boolean' ? String(kind.value) : undefined;
  }
}

function arrayJson(items: readonly (string | undefined)[]): string | undefined {
  return items.includes(undefined) ? undefined : `[${items.join()}]`;
}

function objectJson(entries: readonly (string | undefined)[][]): string | undefined {
  return entries.every(([key]) => key?.startsWith('"')) ? bracedOf(entries) : undefined;
}

function bracedOf(entries: readonly (string | undefined)[][]): string | undefined {
  return entries.flat().includes(undefined) ? undefined : `{${entries.map((entry) => entry.join(':')).join()}}`;
}
