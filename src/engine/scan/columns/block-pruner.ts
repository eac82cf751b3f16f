/**
 * Finds the candidates in a block of the column cache: the rows that some filter may select, or may be unable to
 * evaluate.
 *
 * The filter engine evaluates each condition once per distinct value, or once per range of sorted values
 * (`ranked-rows.ts`). That puts the value in one of four classes: match, no match, unknown, or still open, because only
 * the record itself can tell. Bit operations then combine the classes of 32 rows at a time.
 *
 * Invariant: every filter rejects a row that isn't a candidate. Candidates are evaluated on the record itself, so a
 * column never selects anything, and never gives the reason for which a record is left out.
 */
import type { Clock } from '../../../core/clock.js';
import { CONDITION_RESULTS_CACHED_MAX, BLOCK_WORK_MS_MAX } from './limits.js';
import { QUICK_WORK_MAX } from '../../../core/limits/expression-limits.js';
import { EVALUATIONS_BETWEEN_CHECKS } from '../../../core/limits/limits.js';
import { MATCH, NO_MATCH } from '../../../core/record/truth.js';
import type { FamilySchema, ProgramDeps } from '../../filter/compiled/deps.js';
import { compileProgram, type InspectableProgram } from '../../filter/compiled/program.js';
import { FAULTED } from '../../filter/compiled/record.js';
import { unpackedSoFar } from '../../segment/compressed-payload.js';
import { type Block, CODE_BROKEN_HEADERS, CODE_NOT_KEPT, startsOf } from './block.js';
import { type SchemaHashes, unpackValidCodes } from './column-schemas.js';
import type { ColumnPlan, ConditionTree } from './plan.js';
import { RankedRows } from './ranked-rows.js';
import { CachedValueWalker } from './value-bytes.js';

/** A set of rows. Row `r` is bit `r & 31` of word `r >> 5`. */
export type RowSet = Int32Array;

export interface Candidates {
  readonly candidates: RowSet;
  /** For each row: the filter that may select it while all others say no, or ANY_FILTER. */
  readonly filters: Int16Array;
  /** The share of the rows that are candidates of ANY_FILTER. */
  readonly openShare: number;
}

export const ANY_FILTER = -1;

/** Returns the first row of the set from `row` on, or `count` if there is none. */
export function nextRow(rows: RowSet, row: number, count: number): number {
  for (let word = row >> 5, mask = -1 << (row & 31); word < rows.length; word++, mask = -1) {
    const bits = rows[word]! & mask;
    if (bits !== 0) return word * 32 + 31 - Math.clz32(bits & -bits);
  }
  return count;
}

/** Returns how many adjacent rows from `row` on are in the set. It doesn't look beyond the row's word. */
export function countAdjacentRows(rows: RowSet, row: number): number {
  const others = row >> 5 < rows.length ? ~(rows[row >> 5]! >>> (row & 31)) : 1;
  return others === 0 ? 32 : 31 - Math.clz32(others & -others);
}

/** Compiles the plan's conditions into a program that runs on cached column values instead of on records. */
export function compileConditions<Schema extends FamilySchema>(
  { conditions }: ColumnPlan,
  deps: ProgramDeps<Schema>,
): InspectableProgram {
  const overValues = { ...deps, limits: { maxPayloadBytes: Infinity }, makeWalker: () => new CachedValueWalker() };
  return compileProgram(
    conditions.map(({ filter }) => filter),
    overValues,
    { isIndexed: false },
  );
}

/**
 * Returns the candidates, or undefined if a column is missing or was built with other schemas. `program` is from
 * `compileConditions`.
 */
export function prune(
  block: Block,
  plan: ColumnPlan,
  program: InspectableProgram,
  hashes: SchemaHashes,
  clock: Clock,
): Candidates | undefined {
  const kept = plan.columns.map(({ name }) => block.columns.find((column) => column.name === name));
  if (!kept.every((column) => column !== undefined)) return undefined;
  const codes = kept.map((column) => unpackValidCodes(column, hashes));
  if (codes.includes(undefined)) return undefined;
  const columns = kept.map(({ values, valueLengths }, at) => ({
    codes: codes[at]!,
    // V8 has optimized the filter engine for `Uint8Array`, and `values` may be a `Buffer`.
    values: new Uint8Array(values.buffer, values.byteOffset, values.length),
    starts: startsOf(valueLengths),
  }));
  return new BlockPruner(block.frameLengths.count, columns, plan, program, clock).run();
}

interface LoadedColumn {
  readonly codes: Int32Array;
  readonly values: Uint8Array;
  readonly starts: Int32Array;
  /** The rows sorted by value. Built for the first condition with `boundaries`, the values where its result changes. */
  ranking?: { readonly order: RankedRows; readonly all: RowSet };
}

/** The rows on which a node is true, and those on which it is false. */
interface Truths {
  readonly yes: RowSet;
  readonly no: RowSet;
}

/** What is known of one condition so far. */
interface ConditionResults extends Truths {
  /** The rows for which the record itself has to be evaluated. */
  readonly open: RowSet;
  readonly tested: RowSet;
  /** The class of each dictionary code, or `NOT_EVALUATED` if it wasn't evaluated yet. Allocated on first use. */
  classes?: Uint8Array;
}

const NOT_EVALUATED = 255;
const SETS_AT_ONCE = 32;

class BlockPruner {
  private readonly count: number;
  private readonly everyRow: RowSet;
  /** The rows that are candidates of every filter. No further conditions are evaluated on them. */
  private readonly candidates: RowSet;
  private setPool = new Int32Array(0);
  private setPoolUsed = 0;
  private readonly answers: (ConditionResults | undefined)[] = [];
  private readonly columns: readonly LoadedColumn[];
  private readonly plan: ColumnPlan;
  private readonly program: InspectableProgram;
  private readonly clock: Clock;
  private readonly endsAtMs: number;
  private evaluationCount = 0;
  private unpackedBefore = unpackedSoFar();
  private isLate = false;

  constructor(
    count: number,
    columns: readonly LoadedColumn[],
    plan: ColumnPlan,
    program: InspectableProgram,
    clock: Clock,
  ) {
    this.count = count;
    this.everyRow = new Int32Array(Math.ceil(count / 32)).fill(-1);
    if (count % 32 !== 0) this.everyRow[count >> 5] = ~(-1 << (count % 32));
    this.candidates = this.noRows();
    this.columns = columns;
    this.plan = plan;
    this.program = program;
    this.clock = clock;
    this.endsAtMs = clock.nowMs() + BLOCK_WORK_MS_MAX;
  }

  run(): Candidates {
    const { candidates } = this;
    // A malformed header block is a fault before any condition is reached.
    for (const { codes } of this.columns) {
      let row = -1;
      while ((row = codes.indexOf(CODE_BROKEN_HEADERS, row + 1)) >= 0) candidates[row >> 5]! |= 1 << (row & 31);
    }
    const filters = new Int16Array(this.count).fill(ANY_FILTER);
    const selected = new Int32Array(candidates.length);
    for (const [filter, tree] of this.plan.trees.entries()) {
      if (this.isLate) return { candidates: this.everyRow, filters: filters.fill(ANY_FILTER), openShare: 1 };
      const { yes } = this.evaluateTree(tree, this.everyRow);
      for (let word = 0; word < yes.length; word++) {
        candidates[word]! |= selected[word]! & yes[word]!;
        selected[word]! |= yes[word]!;
        for (let bits = yes[word]!; bits !== 0; bits &= bits - 1)
          filters[word * 32 + 31 - Math.clz32(bits & -bits)] = filter;
      }
      this.isLate ||= this.clock.nowMs() > this.endsAtMs;
    }
    let open = 0;
    for (let row = -1; (row = nextRow(candidates, row + 1, this.count)) < this.count; open++) filters[row] = ANY_FILTER;
    return {
      candidates: selected.map((bits, word) => bits | candidates[word]!),
      filters,
      openShare: open / this.count,
    };
  }

  /** The result holds for the rows in `reached` that aren't candidates. */
  private evaluateTree(tree: ConditionTree, reached: RowSet): Truths {
    switch (tree.node) {
      case 'condition':
        return this.test(tree.index, reached);
      case 'opaque':
        for (let word = 0; word < reached.length; word++) this.candidates[word]! |= reached[word]!;
        return { yes: this.noRows(), no: this.noRows() };
      case 'not':
        return negated(this.evaluateTree(tree.child, reached));
      case 'all':
        return this.allOf(tree.children, reached, (truths) => truths);
      case 'any':
        return negated(this.allOf(tree.children, reached, negated));
    }
  }

  /** As in the engine, a row doesn't reach the children after its first false one. */
  private allOf(children: readonly ConditionTree[], reached: RowSet, turn: (truths: Truths) => Truths): Truths {
    const [undecided, yes, no] = [this.noRows(), this.noRows(), this.noRows()];
    undecided.set(reached);
    yes.set(reached);
    for (const child of children) {
      const truths = turn(this.evaluateTree(child, undecided));
      for (let word = 0; word < undecided.length; word++) {
        yes[word]! &= truths.yes[word]!;
        no[word]! |= undecided[word]! & truths.no[word]!;
        undecided[word]! &= ~truths.no[word]!;
      }
    }
    return { yes, no };
  }

  private test(condition: number, reached: RowSet): Truths {
    const { candidates } = this;
    const column = this.columns[this.plan.conditions[condition]!.column]!;
    const { codes } = column;
    const answers = this.answers[condition] ?? this.createResults(condition, column);
    if (condition < CONDITION_RESULTS_CACHED_MAX) this.answers[condition] = answers;
    const { yes, no, open, tested } = answers;
    for (let word = 0; word < reached.length; word++) {
      let bits = reached[word]! & ~tested[word]! & ~candidates[word]!;
      tested[word]! |= bits;
      while (bits !== 0) {
        const position = 31 - Math.clz32(bits);
        const bit = 1 << position;
        const code = codes[word * 32 + position]!;
        const classes = (answers.classes ??= initialClasses(column));
        if (classes[code] === NOT_EVALUATED) classes[code] = this.classifyValue(condition, column, code);
        const found = classes[code] ?? FAULTED;
        if (found === NO_MATCH) no[word]! |= bit;
        else if (found === MATCH) yes[word]! |= bit;
        else if (found === FAULTED) open[word]! |= bit;
        bits ^= bit;
      }
      candidates[word]! |= reached[word]! & open[word]!;
    }
    return answers;
  }

  /** Creates a condition's results. With `boundaries`, evaluates one value per range, which decides all sorted rows. */
  private createResults(condition: number, column: LoadedColumn): ConditionResults {
    const answers = { yes: this.noRows(), no: this.noRows(), open: this.noRows(), tested: this.noRows() };
    const { boundaries, column: at } = this.plan.conditions[condition]!;
    if (boundaries === undefined) return answers;
    if (column.ranking === undefined) {
      const order = new RankedRows(this.plan.scales[at]!, column.codes, column.values, column.starts);
      column.ranking = { order, all: flipped(this.noRows(), order.rows) };
    }
    const { order, all } = column.ranking;
    answers.tested.set(all);
    // PERF: all rows get the class of the longest run, and only those of other classes are touched one by one.
    let usual: RowSet | undefined;
    for (const [position, run] of order.splitIntoRuns(boundaries).entries()) {
      const found = this.classifyValue(condition, column, column.codes[run[0]!]!);
      const rows =
        found === NO_MATCH ? answers.no : found === MATCH ? answers.yes : found === FAULTED ? answers.open : undefined;
      if (position === 0) (usual = rows)?.set(all);
      if (rows === usual) continue;
      if (usual !== undefined) flipped(usual, run);
      if (rows !== undefined) flipped(rows, run);
    }
    return answers;
  }

  private classifyValue(condition: number, { values, starts }: LoadedColumn, code: number): number {
    const wasSlow = this.program.work > QUICK_WORK_MAX || unpackedSoFar() > this.unpackedBefore;
    this.unpackedBefore = unpackedSoFar();
    const isDue = ++this.evaluationCount % EVALUATIONS_BETWEEN_CHECKS === 0 || wasSlow;
    if (isDue) this.isLate ||= this.clock.nowMs() > this.endsAtMs;
    if (this.isLate) return FAULTED;
    this.program.begin(values, starts[code]!, starts[code + 1]!, 0, 0);
    return this.program.truthOf(condition);
  }

  /** Returns an empty set. PERF: it is cut from a pool, since a new typed array costs about a microsecond. */
  private noRows(): RowSet {
    const words = this.everyRow.length;
    if (this.setPoolUsed + words > this.setPool.length) {
      this.setPool = new Int32Array(SETS_AT_ONCE * words);
      this.setPoolUsed = 0;
    }
    return this.setPool.subarray(this.setPoolUsed, (this.setPoolUsed += words));
  }
}

function negated({ yes, no }: Truths): Truths {
  return { yes: no, no: yes };
}

/** Flips the bits of `rows` in `set`, and returns it. */
function flipped(set: RowSet, rows: Int32Array): RowSet {
  for (let at = 0; at < rows.length; at++) set[rows[at]! >> 5]! ^= 1 << (rows[at]! & 31);
  return set;
}

function initialClasses({ starts }: LoadedColumn): Uint8Array {
  return new Uint8Array(starts.length - 1).fill(NOT_EVALUATED).fill(FAULTED, 0, CODE_NOT_KEPT + 1);
}
