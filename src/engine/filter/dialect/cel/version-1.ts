/**
 * Gives a filter with `cel_version: 1` the results that its functions and operators had when it was saved
 * (docs/contract/expressions.md "Saved filters of earlier releases"). What such a filter sees in a binary payload is up
 * to the decoders: see `CelRules` in `codec/walker.ts`.
 */
import { createCall } from '../../functions/call.js';
import type { Callee } from '../../functions/declaration.js';
import { calleeNamed } from '../../functions/table.js';
import { type ExpressionLeaf, mapOperands, type Term, type TermInput } from '../../term.js';

/** The functions that had a mismatch for more arguments. */
const STRICTER: ReadonlyMap<string, Callee> = new Map([
  failingIf('base64.decode', (text) => /[\r\n]/.test(text as string)),
  failingIf('indexOf', (text, _, start = 0n) => start !== 0n && (start as bigint) > Array.from(text as string).length),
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
  const { callee, args } = term;
  if (callee.name === 'getMilliseconds')
    return { term: 'arithmetic', op: 'remainder', left: term, right: { term: 'constant', value: 1000n } };
  const stricter = STRICTER.get(callee.name);
  return stricter === undefined ? term : { ...term, ...createCall(stricter, args.length) };
}

function failingIf(name: string, fails: (...values: unknown[]) => boolean): [string, Callee] {
  const callee = calleeNamed(name)!;
  const overloads = callee.overloads.map((one) => ({
    ...one,
    body: (...values: unknown[]) => (fails(...values) ? undefined : one.body(...values)),
  }));
  return [name, { ...callee, name: `${name} of version 1`, overloads }];
}
