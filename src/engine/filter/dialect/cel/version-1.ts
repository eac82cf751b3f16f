/**
 * Gives a filter with `cel_version: 1` the results that its functions and operators had when it was saved
 * (docs/contract/expressions.md "Saved filters of earlier releases"). What such a filter sees in a binary payload is up
 * to the decoders: see `CelRules` in `codec/walker.ts`.
 */
import { TIME_PARTS } from '../../functions/time-parts.js';
import { isNanos } from '../../term-values.js';
import { type ExpressionLeaf, mapOperands, type Term, type TermInput, type TermOf } from '../../term.js';

type ArgumentTest = (...values: unknown[]) => boolean;

/** The functions that had a mismatch for more arguments, each with a test for those arguments. */
const STRICTER: ReadonlyMap<string, ArgumentTest> = new Map<string, ArgumentTest>([
  ['base64.decode', (text) => /[\r\n]/.test(text as string)],
  ['indexOf', (text, _, start = 0n) => start !== 0n && (start as bigint) > Array.from(text as string).length],
  ['int', (value) => isNanos(value) && value.kind === 'duration'],
  ['bool', (text) => text === 'T' || text === 'F'],
  ['duration', (text) => typeof text === 'string' && text.includes('\u03bc')],
  ...TIME_PARTS.map(({ name }): [string, ArgumentTest] => [name, (_, zone) => zone === '']),
]);

export function asVersion1(leaf: ExpressionLeaf): ExpressionLeaf {
  const inputs = leaf.inputs.map(earlierInput);
  let differs = inputs.some((input, at) => input !== leaf.inputs[at]);
  const convert = (term: Term): Term => {
    const current = mapOperands(term, convert);
    const earlier = earlierTerm(current);
    differs ||= earlier !== current;
    return earlier;
  };
  const term = convert(leaf.term);
  return differs ? { ...leaf, term, inputs, text: `${leaf.text} // cel_version 1` } : leaf;
}

function earlierInput(input: TermInput): TermInput {
  if (input.from === 'search') return { ...input, isVersion1: true };
  return input.from === 'payload' && input.isBytes ? { from: 'payload', path: [] } : input;
}

function earlierTerm(term: Term): Term {
  if (term.term === 'has' || term.term === 'in') return { ...term, isVersion1: true };
  if (term.term !== 'call') return term;
  const left = withEarlierMismatches(term);
  if (term.callee.name !== 'getMilliseconds') return left;
  return { term: 'arithmetic', op: 'remainder', left, right: { term: 'constant', value: 1000n } };
}

/** The call keeps its callee, because the checks of a table's columns go by the function's name. */
function withEarlierMismatches(call: TermOf<'call'>): Term {
  const fails = STRICTER.get(call.callee.name);
  if (fails === undefined) return call;
  const overloads = call.overloads.map((one) => ({
    ...one,
    body: (...values: unknown[]) => (fails(...values) ? undefined : one.body(...values)),
  }));
  return { ...call, overloads, isVersion1: true };
}
