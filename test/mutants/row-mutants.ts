/** Planted mistakes in the code that rejects rows in the kernel. `check-rows.ts` has to catch them. */
import type { Mutant } from './mutant.js';

export const ROW_MUTANTS: readonly Mutant[] = [
  {
    rule: 'a broken record is not skipped with its neighbours',
    file: 'workers/kernel/alike-rows.ts',
    from: 'load<u8>(row, PAYLOAD_REASONS) == 0 &&',
    to: '',
  },
  {
    rule: 'a tombstone is not skipped with its neighbours',
    file: 'workers/kernel/alike-rows.ts',
    from: 'load<u8>(row, MARKS_AT) != marks ||',
    to: '',
  },
  {
    rule: 'a record with another content type or schema id is not skipped with its neighbours',
    file: 'workers/kernel/alike-rows.ts',
    from: '|| !isSame(MODEL_NAMES, NAMES_AT, <usize>namesLength)',
    to: '',
  },
  {
    rule: 'a record with more naming headers is not skipped with its neighbours',
    file: 'workers/kernel/alike-rows.ts',
    from: 'readNamesOfRow(row) != namesLength',
    to: 'readNamesOfRow(row) < 0',
  },
  {
    rule: 'JSON that is no object may need its schema, so it is not skipped',
    file: 'workers/kernel/alike-rows.ts',
    from: '&& load<u8>(READ_BUFFER_AT + start) == OPEN_OBJECT',
    to: '',
  },
  {
    rule: 'a payload that is too large for one filter is not skipped',
    file: 'src/engine/filter/compiled/row-image.ts',
    from: 'Math.min(...judged',
    to: 'Math.max(...judged',
  },
  {
    rule: 'skipping stops at a candidate of any filter group',
    file: 'src/engine/filter/compiled/row-selector.ts',
    from: 'rejected = count;',
    to: 'if (filterGroup === 0) rejected = count;',
  },
  {
    rule: 'skipping stops at the last row that was asked for',
    file: 'src/engine/filter/compiled/program.ts',
    from: 'rows.skipAlike(end - row - 1)',
    to: 'rows.skipAlike(end - row)',
  },
  {
    rule: 'the literals of a regex never decide that it matches',
    file: 'src/engine/filter/compiled/row-image.ts',
    from: '...conditions, NODE_MAY_FAULT]',
    to: '...conditions, conditions[0]!]',
  },
  {
    rule: 'an escaped text may hide the literals of a regex',
    file: 'src/engine/filter/compiled/row-conditions.ts',
    from: 'byPresence(UNDECIDED, UNDECIDED)',
    to: 'byPresence(UNDECIDED, NO_MATCH)',
  },
  {
    rule: 'an optional part of a regex is not required',
    file: 'src/engine/filter/text/pattern-literals.ts',
    from: "repetition === '' || AT_LEAST_ONCE.test(repetition)",
    to: 'true',
  },
  {
    rule: 'a match needs the literals of only one alternative',
    file: 'src/engine/filter/text/pattern-literals.ts',
    from: 'alternatives.flatMap(([best]) => best!)',
    to: 'alternatives[0]![0]!',
  },
  {
    rule: 'a regex that ignores case requires no literal',
    file: 'src/engine/filter/text/pattern-literals.ts',
    from: '|| CASE_FLAG.test(pattern)',
    to: '',
  },
];
