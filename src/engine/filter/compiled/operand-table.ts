/**
 * Finds a value among texts or integers as CEL's `==` would. It serves what `literal-table.ts` can't find from a slot:
 * the value of an expression, an integer beyond 2^53, and typed values such as a UUID, a decimal or a wrapper.
 */
import { mapInSteps, sortInSteps, type Steps } from '../../../core/steps.js';
import { BELOW, EQUAL } from '../compare.js';
import type { Scalar } from '../ir.js';
import { areAlike, DOUBLE, OBJECT, Operand, orderOf } from './expression/operand.js';
import { comparedAs } from './expression/typed-operands.js';
import { ABSENT, TextTable, UNKNOWN_VALUE } from './literal-table.js';

export class OperandTable {
  /** Of texts, only the first. */
  private readonly operands: readonly Operand[];
  private readonly texts: TextTable | null;
  /** For integers: their indices, in the order of their values. */
  private readonly sorted: readonly number[];

  /** The literals are distinct and of one kind. There is at least one. */
  static *build(literals: readonly Scalar[]): Steps<OperandTable> {
    const operandOf = (literal: Scalar): Operand =>
      new Operand().setConstant('value' in literal ? literal.value : null);
    if (literals[0]!.kind === 'string') {
      const texts = yield* mapInSteps(literals, (literal) => operandOf(literal).bytes);
      return new OperandTable([operandOf(literals[0]!)], new TextTable(texts), []);
    }
    const operands = yield* mapInSteps(literals, operandOf);
    const byValue = (a: number, b: number): number => (orderOf(operands[a]!, operands[b]!) === BELOW ? -1 : 1);
    return new OperandTable(operands, null, yield* sortInSteps([...operands.keys()], byValue));
  }

  private constructor(operands: readonly Operand[], texts: TextTable | null, sorted: readonly number[]) {
    this.operands = operands;
    this.texts = texts;
    this.sorted = sorted;
  }

  /** Returns the index of the literal that equals the value, or ABSENT or UNKNOWN_VALUE. */
  find(value: Operand): number {
    const { operands, texts, sorted } = this;
    const meaning = value.typing?.meaning;
    // A float, and an enum with aliases, may equal several literals.
    const isAmbiguous = value.kind === DOUBLE || (meaning?.kind === 'enum' && meaning.utf8.length > 1);
    if (isAmbiguous || value.kind > OBJECT) return UNKNOWN_VALUE;
    const reading = comparedAs(value, operands[0]!);
    if (!areAlike(reading, operands[0]!)) return ABSENT;
    if (texts !== null) return texts.findIndex(reading.bytes, reading.start, reading.end);
    for (let low = 0, high = sorted.length; low < high;) {
      const middle = (low + high) >> 1;
      const order = orderOf(reading, operands[sorted[middle]!]!);
      if (order === EQUAL) return sorted[middle]!;
      if (order === BELOW) high = middle;
      else low = middle + 1;
    }
    return ABSENT;
  }
}
