/** Planted mistakes in the index that picks the filters to evaluate on a record. `check-index.ts` has to catch them. */
import type { Mutant } from './mutant.js';

const inFile =
  (name: string) =>
  (rule: string, from: string, to: string): Mutant => ({
    rule,
    file: `src/engine/filter/compiled/${name}.ts`,
    from,
    to,
  });

const covers = inFile('covers');
const filterCovers = inFile('filter-covers');
const termCovers = inFile('term-covers');
const tables = inFile('key-tables');
const builder = inFile('index-builder');
const tree = inFile('index-tree');
const index = inFile('filter-index');
const tests = inFile('shared-tests');

export const INDEX_MUTANTS: readonly Mutant[] = [
  covers('a fault before a key is never skipped', '[...before, ...own.before]', '[...own.before]'),
  covers('two elements of a list may each be in another range', '&& keys!.loops === loops', ''),
  covers(
    'a float may be between bounds that cross',
    'low: Math.min(...bounds), high: Math.max(...bounds)',
    'low: bounds[0]!, high: bounds[1]!',
  ),
  covers('`||` is found by the keys of every operand', 'alike.flatMap(({ values }) => values)', 'alike[0]!.values'),
  covers('a mismatch under `||` is counted', "countsMismatch: 'always'", "countsMismatch: 'never'"),
  filterCovers(
    'a negation requires no key',
    '{ ...describe(node.child, place), covers: NONE }',
    'describe(node.child, place)',
  ),
  filterCovers('a regex is skipped only on a short text', 'workCheck === undefined ? NONE : [workCheck]', 'NONE'),
  filterCovers(
    '`contains` also finds an element of a list',
    '[[{ subject, ...keys }, inList]]',
    '[[{ subject, ...keys }]]',
  ),
  filterCovers(
    'a match that ignores case is found in any case',
    'caseInsensitive ? pattern.toLowerCase() : pattern',
    'pattern',
  ),
  termCovers(
    '`all` of an empty list needs no key',
    "term.quantifier === 'all' ? NONE : where.covers.map(toInexact)",
    'where.covers.map(toInexact)',
  ),
  termCovers('`exists_one` needs more than a key', 'where.covers.map(toInexact)', 'where.covers'),
  covers('`&&` needs more than the key of one operand', 'isMerged ? covers : covers.map(toInexact)', 'covers'),
  covers('no number is between bounds that cross', '&& bounds[0]! <= bounds[1]!', ''),
  covers('`||` is exact only if every operand is', 'chosen.every((cover)', 'chosen.some((cover)'),
  filterCovers('the literal of a regex or a glob is no match yet', 'isExact: hasExactKeys(leaf)', 'isExact: true'),
  tables('a bound of a range is no match yet', 'sought < high && sought > this.lows[root]!', 'true'),
  tree(
    'a key that a typed value has in one reading is no match yet',
    'if (value.typing !== null) this.isCertain = false;',
    '',
  ),
  index(
    'a key hides no fault of an earlier operand of `||`',
    'state === INACTIVE || state === TAKEN',
    'state !== ACTIVE',
  ),
  index('a match ends with its record', '=== this.record.serial;', '>= 0;'),
  termCovers('a constant on the left mirrors the relation', 'MIRRORED[term.op]', 'term.op'),
  termCovers('two spellings of one address range are both found', "?.mask().format('range')", "?.format('range')"),
  termCovers('a loop is skipped only if its literals fit its work limit', 'hasLoop ? weight / TERM_WORK : 0', '0'),
  tables('a range includes its upper bound', 'sought <= high)', 'sought < high)'),
  tables('a range includes its lower bound', 'sought < this.lows[root]!', 'sought <= this.lows[root]!'),
  tables('a range is found beside shorter ones', 'Math.max(below, this.highs[root]!)', 'this.highs[root]!'),
  tables(
    'a value with a logical type is looked up by both readings',
    'if (meant !== value) this.findReading(meant, sink);',
    '',
  ),
  tables('a number without an order decides nothing', '? IS_ABSENT : NO', '? NO : NO'),
  tables(
    'a prefix is found beside a longer one',
    'this.marks[hash >>> this.shift]! |=',
    'this.marks[hash >>> this.shift] =',
  ),
  tables('a search that gives up skips no filter', 'steps <= stepsMax ? NO : IS_TOO_LARGE', 'NO'),
  builder(
    'a mismatch is delivered although a key is missing',
    "isCounted || filter.mismatchPolicy === 'pass'",
    'isCounted',
  ),
  builder('a fault after a missing key is never skipped', 'check.findsFaults || findsMismatches', 'findsMismatches'),
  builder('a filter in a small node is kept', 'yield* mapInSteps(entries, ({ index }) => node.addFilter(index));', ''),
  tree('a key of an earlier record hides none of this one', '&& this.foundKeys[place] === key', ''),
  index(
    'a filter with two keys of a record is evaluated once',
    'if (state === ACTIVE) this.candidates',
    'this.candidates',
  ),
  index('a lookup that fails skips no filter', 'if (truth === FAULTED) return this.add(lookup.filters);', ''),
  index(
    'a value of another type is checked for a mismatch',
    'if (truth === UNKNOWN) this.visitNode(lookup.whenEmpty);',
    '',
  ),
  tests('`in` finds the keys of a map', 'cells.keyOf(cell, out)', 'cells.value(cell, out)'),
];
