/**
 * The bit functions of CEL's math extension. They work on the 64 bits of an integer, in two's complement, and never
 * overflow. A right shift fills in zeros, also for a negative integer.
 *
 * Values don't record whether they are unsigned. So a result is signed, unless an operand is 2^63 or more, or the
 * expression shows that an operand is unsigned, as in `math.bitNot(uint(flags))`.
 */
import { REFERENCE_CALL_SURCHARGE, REFERENCE_CALL_WORK } from '../../../core/limits/expression-limits.js';
import { INT_MAX } from '../term-values.js';
import { type Callee, type CelFunction, type Cost, overload } from './declaration.js';
import { INTEGER } from './parameters.js';
import { addSurcharge } from './surcharge.js';

const COST: Cost = { work: REFERENCE_CALL_WORK, score: 60, growth: 1 };

/** Reads the bits of an integer as unsigned. No filter calls it by name. */
export const AS_UNSIGNED: Callee = {
  name: 'as unsigned',
  cost: COST,
  overloads: [overload([INTEGER], 'an integer', (integer) => BigInt.asUintN(64, integer))],
};

export const BIT_FUNCTIONS: readonly CelFunction[] = [
  declare('And', 'the bits that are set in both integers', 'flags, 4', '4', (a, b) => fit(a & b, a, b)),
  declare('Or', 'the bits that are set in either integer', 'flags, 1', '7', (a, b) => fit(a | b, a, b)),
  declare('Xor', 'the bits that are set in exactly one of two integers', 'flags, 3', '5', (a, b) => fit(a ^ b, a, b)),
  declare('Not', 'the integer with all 64 bits flipped', 'flags', '-7', (a) => fit(~a, a)),
  declare('ShiftLeft', 'the bits moved to the left by so many places', 'flags, 2', '24', (a, places) =>
    places < 0n ? undefined : places > 63n ? 0n : fit(a << places, a),
  ),
  declare('ShiftRight', 'the bits moved to the right by so many places', 'flags, 1', '3', (a, places) =>
    places < 0n ? undefined : fit(BigInt.asUintN(64, a) >> places, a),
  ),
];

/** `args` and `gives` are the example, in which `flags` is 6. */
function declare(
  operation: string,
  description: string,
  args: string,
  gives: string,
  body: (...integers: bigint[]) => bigint | undefined,
): CelFunction {
  const name = `math.bit${operation}`;
  const example = { call: `${name}(${args})`, payload: '{"flags":6}', gives };
  const takes = args.split(',').map(() => INTEGER);
  return { name, form: 'function', description, example, cost: COST, overloads: [overload(takes, 'an integer', body)] };
}

/** Cuts a result to 64 bits. */
function fit(result: bigint, ...operands: bigint[]): bigint {
  // The fast bodies don't take such integers.
  if (operands.some((one) => one < 0n || one >= 2n ** 31n)) addSurcharge(REFERENCE_CALL_SURCHARGE);
  return operands.some((one) => one > INT_MAX) ? BigInt.asUintN(64, result) : BigInt.asIntN(64, result);
}
