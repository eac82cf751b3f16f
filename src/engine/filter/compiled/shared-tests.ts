/**
 * The tests that the equality index runs once on a record, in place of many filters that have them in common.
 *
 * The time limit isn't checked while the index selects, so these tests stop after `QUICK_WORK_MAX` work on a record.
 * They then return FAULTED, as for any fault, and the filters are evaluated one by one.
 */
import { QUICK_WORK_MAX, UNPACKED_BYTE_WORK } from '../../../core/limits/expression-limits.js';
import type { LoweredFilter } from '../ir.js';
import type { ExpressionLeaf } from '../term.js';
import { quickSubjectBytesOf } from '../text/pattern-bound.js';
import type { CompiledRegex } from '../text/regex.js';
import type { Hazard } from './equality.js';
import { expressionTest, type ProgramParts, type ValueTest } from './expression/expression-test.js';
import { constantTest, type Test, textTest } from './leaf-tests.js';
import { FAULTED } from './record.js';

/** The test returns FAULTED if the leaf might fault on the record. Its other results mean nothing. */
export function hazardTest(filter: LoweredFilter, leaf: Hazard, parts: ProgramParts): Test {
  if (leaf.node === 'expression') return quickTest(filter, leaf, parts);
  const [source, slot] = parts.slotFor(filter, leaf.source);
  if (leaf.node === 'constant') return constantTest(source, leaf);
  // A regex can't fault on a short text, so nothing is searched.
  const compile = (): CompiledRegex => ({ search: () => false });
  const { subjectBytesMax = quickSubjectBytesOf(leaf.pattern) } = parts.deps.regex;
  const regex = { subjectBytesMax, compile, compileBriefly: compile };
  const test = textTest(source, slot, leaf, regex, parts.typedOf(filter, leaf.source));
  const { record } = parts;
  return () => {
    if (record.work > QUICK_WORK_MAX) return FAULTED;
    record.refillForQuickTest();
    return test();
  };
}

/** Like `expressionTest`, but with the budget of a quick test. */
export function quickTest(filter: LoweredFilter, leaf: ExpressionLeaf, parts: ProgramParts, then?: ValueTest): Test {
  const { record } = parts;
  const { inputs } = leaf;
  // `search` has a separate work budget and may decompress values, so it is never quick.
  if (inputs.some(({ from }) => from === 'search')) return () => FAULTED;
  const test = expressionTest(filter, { ...leaf, workMax: Math.min(leaf.workMax, QUICK_WORK_MAX) }, parts, then);
  const key = inputs.some(({ from }) => from === 'key') ? parts.keyOf(filter) : null;
  // `skipRejected` doesn't tell the program a record's offset and time.
  const needsEntry = inputs.some((input) => input.from === 'record' && ['offset', 'time'].includes(input.field));
  return () => {
    if (record.work > QUICK_WORK_MAX || (needsEntry && record.entry === undefined)) return FAULTED;
    record.refillForQuickTest();
    const truth = test();
    return (key?.unpacked?.length ?? 0) * UNPACKED_BYTE_WORK > QUICK_WORK_MAX ? FAULTED : truth;
  };
}
