/**
 * Runs CEL's public conformance cases as filters. A case that expects a value becomes `(EXPRESSION) == VALUE`, and its
 * variables become payload fields. So do its constant lists and maps, which a filter can't build.
 */
import { parse, unparse } from '@bufbuild/cel';
import { getConformanceSuite, type IncrementalTest } from '@bufbuild/cel-spec/testdata/tests.js';
import { Refusal } from '../../../../src/core/error-codes.js';
import { celAnswerOf } from './judge.js';

type Case = IncrementalTest['original'];
type Value = (Case['resultMatcher'] & { case: 'value' })['value'];
type Expr = NonNullable<ReturnType<typeof parse>['expr']>;

/** The cases under names such as `logic/AND/all_true`. */
export const CASES: readonly (readonly [string, Case])[] = getConformanceSuite().suites.flatMap((file) =>
  file.suites.flatMap((section) =>
    section.tests.map(({ name, original }) => [`${file.name}/${section.name}/${name}`, original] as const),
  ),
);

/** Returns why a case doesn't hold, or undefined if it does. */
export function failureOf(test: Case): string | undefined {
  const failure = failureWith(test, test.expr, []);
  if (!/^A list is written|^A filter cannot build/.test(failure ?? '')) return failure;
  // The library can't parse optional fields and quoted names.
  if (/[.[{] ?\?|, \?|`/.test(test.expr)) return failure;
  const fields: string[] = [];
  const parsed = parse(test.expr.replaceAll(/\.(exists|all|exists_one|existsOne|map|filter)\(/g, '.macro_$1('));
  lift(parsed.expr!, fields);
  return fields.length === 0 ? failure : failureWith(test, unparse(parsed).replaceAll('.macro_', '.'), fields);
}

function failureWith(
  { bindings, resultMatcher: result, checkOnly }: Case,
  expr: string,
  fields: string[],
): string | undefined {
  if (checkOnly) return 'the case asks for a type';
  for (const [name, { kind }] of Object.entries(bindings)) {
    const json = kind.case === 'value' ? jsonOf(kind.value) : undefined;
    if (json === undefined) return 'a variable is not JSON';
    fields.push(`"${name}":${json}`);
  }
  const isError = result.case === 'evalError' || result.case === 'anyEvalErrors';
  const value =
    result.case === 'value' ? result.value : result.case === 'typedResult' ? result.value.result : undefined;
  const json = value === undefined ? 'true' : jsonOf(value);
  const isOddDouble = json === undefined && value?.kind.case === 'doubleValue';
  fields.push(`"wanted":${isOddDouble ? `"${String(value.kind.value)}"` : (json ?? 'null')}`);
  try {
    const answer = celAnswerOf(`${isOddDouble ? 'string' : 'dyn'}(${expr}\n) == wanted`, `{${fields.join()}}`);
    if (json === undefined && !isOddDouble) return 'the result is not JSON';
    return answer === (isError ? 'error' : true) ? undefined : `the answer is ${answer}`;
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    const { detail } = thrown.problem;
    return isError && /does not take|, but this is|cannot read/.test(detail) ? undefined : detail;
  }
}

/** Moves constant lists and maps from the tree to `fields`. */
function lift(expr: Expr, fields: string[]): void {
  const { exprKind: part } = expr;
  const json = part.case === 'constExpr' ? undefined : constantJson(expr);
  if (json !== undefined) {
    expr.exprKind = parse(`lifted${fields.length}`).expr!.exprKind;
    fields.push(`"lifted${fields.length}":${json}`);
  } else if (part.case === 'selectExpr') lift(part.value.operand!, fields);
  else if (part.case === 'callExpr') {
    for (const inner of [part.value.target ?? [], part.value.args].flat()) lift(inner, fields);
  }
}

function constantJson({ exprKind: part }: Expr): string | undefined {
  if (part.case === 'constExpr') return scalarJson(part.value.constantKind);
  if (part.case === 'listExpr') return arrayJson(part.value.elements.map(constantJson));
  if (part.case !== 'structExpr' || part.value.messageName !== '') return undefined;
  return objectJson(
    part.value.entries.map(({ keyKind, value }) => [constantJson(keyKind.value as Expr), constantJson(value!)]),
  );
}

function jsonOf({ kind }: Value): string | undefined {
  if (kind.case === 'listValue') return arrayJson(kind.value.values.map(jsonOf));
  if (kind.case !== 'mapValue') return scalarJson(kind);
  return objectJson(kind.value.entries.map(({ key, value }) => [jsonOf(key!), jsonOf(value!)]));
}

function scalarJson({ case: kind, value }: { case: string | undefined; value?: unknown }): string | undefined {
  if (kind === 'nullValue') return 'null';
  if (kind === 'stringValue') return JSON.stringify(value);
  if (typeof value === 'number') return Number.isFinite(value) ? value.toExponential() : undefined;
  return typeof value === 'bigint' || typeof value === 'boolean' ? String(value) : undefined;
}

function arrayJson(items: readonly (string | undefined)[]): string | undefined {
  return items.includes(undefined) ? undefined : `[${items.join()}]`;
}

function objectJson(entries: readonly (string | undefined)[][]): string | undefined {
  const isJson = entries.every(([key, value]) => key?.startsWith('"') === true && value !== undefined);
  return isJson ? `{${entries.map((entry) => entry.join(':')).join()}}` : undefined;
}
