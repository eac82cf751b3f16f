/** Proves that an expression can't fault, as by using up its work budget, so that an optimization may skip it. */
import { ENTRY_WORK, TERM_WORK, WIDE_NUMBER_CHARGE } from '../../../../core/limits/expression-limits.js';
import { SOURCE_NAME_BYTES_MAX } from '../../../../core/limits/limits.js';
import type { Callee } from '../../functions/declaration.js';
import { callWork, mayBeWide } from '../../term-work.js';
import { type ExpressionLeaf, forEachTerm, operandsOf, type Term } from '../../term.js';

/**
 * Returns false if the leaf has no fault on any valid JSON payload of up to `payloadBytes`. With the default, that
 * holds for every payload, as for `record.offset > 5`.
 *
 * If the work is linear, each term runs at most once for every two bytes of the payload, and sees each part of it once.
 * A part costs at most three times its size: once as a result, and twice in an equality. Each `+` may add a copy,
 * and a function multiplies them by its `growth`.
 *
 * `chargeMax` is the leaf's part of the filter's budget. The charge is within that bound on the work, except for wide
 * numbers, and for the functions that have work of their own.
 */
export function expressionMayFault(
  { term, inputs, workMax }: ExpressionLeaf,
  payloadBytes: number = Infinity,
  chargeMax: number = workMax / 2,
): boolean {
  // Even `has` of these needs the record's schema, which may be unknown.
  if (inputs.some((input) => input.from === 'key' || (input.from === 'record' && input.field === 'schema_id')))
    return true;
  // A search can also fault on the record's key. A caller that passes `payloadBytes` must check that (`../prefilter/`).
  if (inputs.some((input) => input.from === 'search' && payloadBytes > input.workMax)) return true;
  let terms = 0;
  let calls = 0;
  let products = 0;
  let copies = 1;
  let growth = 1;
  let textBytes = 0;
  let inputBytes = 1;
  forEachTerm(term, (one) => {
    terms += 1;
    calls += callWork(one);
    if (one.term === 'arithmetic' && one.op === 'add') copies += 1;
    if (one.term === 'arithmetic' && mayBeWide(one.op)) products += 1;
    if (one.term === 'call') {
      growth *= one.callee.cost.growth ?? 1;
      textBytes = Math.max(textBytes, one.callee.cost.printedBytes ?? 0);
    }
    if (one.term === 'constant' && (typeof one.value === 'string' || one.value instanceof Uint8Array))
      textBytes = Math.max(textBytes, Buffer.byteLength(one.value));
    if (one.term === 'has') textBytes = Math.max(textBytes, Buffer.byteLength(one.key));
    if (one.term !== 'input') return;
    const input = inputs[one.index]!;
    if (input.from === 'payload') inputBytes = Math.max(inputBytes, payloadBytes);
    else if (input.from === 'search') return;
    else if (input.from === 'record' && input.field === 'topic')
      inputBytes = Math.max(inputBytes, SOURCE_NAME_BYTES_MAX);
    else if (input.from !== 'record' || ['key', 'stored_key', 'schema'].includes(input.field)) inputBytes = Infinity;
  });
  const workPerRun = TERM_WORK + copies * growth * (textBytes + 3 * ENTRY_WORK);
  const work = terms * workPerRun + calls;
  const charge = (calls > 0 ? 3 * work - calls : work) + WIDE_NUMBER_CHARGE * products;
  const runs = Math.ceil(inputBytes / 2);
  return !isLinear(term) || runs * work > workMax || runs * charge > chargeMax;
}

/** True if loops read only their own element, and no term has faults of its own. `level` is the innermost loop. */
export function isLinear(term: Term, level: number = -1): boolean {
  switch (term.term) {
    case 'matches':
    case 'matches_computed':
    case 'list':
    case 'map':
    case 'join':
    case 'collect':
      return false;
    case 'call':
      return isLinearCallee(term.callee) && term.args.every((arg) => isLinear(arg, level));
    case 'input':
      return level < 0;
    case 'variable':
      return term.level === level;
    case 'quantify':
      return isLinear(term.of, level) && isLinear(term.where, term.level);
    case 'in':
      return term.item.term === 'constant' && isLinear(term.of, level);
    default:
      return operandsOf(term).every((operand) => isLinear(operand, level));
  }
}

/** Excludes functions that build containers: the prefilter assumes that a linear term's entries are in the payload. */
function isLinearCallee({ cost, overloads }: Callee): boolean {
  return cost.growth !== undefined && !overloads.some(({ gives }) => gives.includes('a list or an object'));
}
