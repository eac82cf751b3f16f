/**
 * Evaluates the filter of an `as_table` view on one row, with three results: match, no match, or can't tell. The last
 * comes from a *doubt* (`columns.ts`): a tested column is absent, has another type, or holds a placeholder.
 *
 * Most rows raise no doubt. One quick test shows that, shared by views on the same columns, and the filter's own
 * verdict then stands. Only for the other rows are the conditions evaluated one by one.
 */
import type { SchemaDecoder } from '../../codec/schema-decoders.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { isRowTypeName } from '../../../core/record/change-feeds.js';
import { type Path, pathKey } from '../../../core/record/path.js';
import { FAULT, NO_REASON, OLDER_ROW, type Outcome, outcome, REJECTED } from '../../../core/record/verdict.js';
import { SELECTED, TYPE_MISMATCH, verdictOf } from '../../../core/record/verdict.js';
import type { LoweredFilter, Predicate } from '../ir.js';
import {
  CHANGED,
  type Condition,
  splitConditions,
  type Doubt,
  type Logic,
  buildQuickDoubtTest,
  UNAVAILABLE,
  UNSURE,
} from './columns.js';
import { databaseRowTest, objectTest } from './event-tests.js';

/** Evaluates one *part*, a helper filter derived from the view's filter, on the current record. */
export type Part = () => Outcome;

export interface SchemaOutline {
  readonly describe?: SchemaDecoder['describe'];
  readonly rootNames?: SchemaDecoder['rootNames'];
}

/** How an evaluator runs the parts of one view. */
export interface PartMaker {
  /** A part for the filter index. If all of a view's triggers give `NO` for an ordinary record, so does the view. */
  trigger(filter: LoweredFilter): Part;
  part(filter: LoweredFilter): Part;
  /** Caches the result of `make` under `name`, for all views that decode payloads in the same way. */
  shared<Made>(name: string, make: () => Made): Made;
  /** Tests the current payload's schema. A part must have read the payload first. Gives false without a schema. */
  ofSchema(schemaTest: (schema: SchemaOutline) => boolean): () => boolean;
  /** The timestamp of the current record, or 0 if it has none. */
  timeMicros(): number;
}

export function sharedIn(made: Map<string, unknown>): PartMaker['shared'] {
  return <Made>(name: string, make: () => Made) => (made.get(name) ?? made.set(name, make()).get(name)) as Made;
}

export const YES = outcome(SELECTED, NO_REASON);
export const NO = outcome(REJECTED, NO_REASON);
const MISMATCH = outcome(REJECTED, TYPE_MISMATCH);
export const OLDER = outcome(REJECTED, OLDER_ROW);

/** Cached per filter, because the Kafka proxy rebuilds its combined filter program whenever a view is added. */
const derivedOf = onceForEach((filter: LoweredFilter) => {
  const { logic, conditions } = splitConditions(filter.root, filter.asTable === 'debezium');
  const doubts = [...new Map(conditions.flatMap((one) => one.doubts).map((one) => [one.name, one])).values()];
  // Inside `any`, a condition has no requirement (`../requirement.ts`), so every mismatch is reported.
  const tests = conditions.map(({ test }) => validating(filter, { node: 'any', children: [test] }));
  return {
    logic,
    conditions,
    tests,
    doubts,
    name: `doubts ${filter.asTable} ${doubts.map(({ name }) => name).join()}`,
  };
});

/** Returns a cache key that is equal for filters with the same doubts. */
export function doubtsNameOf(filter: LoweredFilter): string {
  return derivedOf(filter).name;
}

export class RowJudge {
  /** The quick test. It gives `NO` if the record certainly raises no doubt. */
  readonly suspect: Part;
  private readonly filter: LoweredFilter;
  private readonly maker: PartMaker;
  private readonly logic: Logic;
  private readonly conditions: readonly Condition[];
  private readonly tests: readonly Part[];
  private readonly doubts: readonly Doubt[];
  /** For each doubt's name: tests whether the doubt applies to the current record. */
  private readonly holds: ReadonlyMap<string, () => boolean>;
  /** For each condition: tests whether a mismatch in that condition means that a column's type has changed. */
  private readonly computes: readonly (() => boolean)[];
  /** By the condition's index: whether it reads an infinite time. */
  private readonly readsInfinity: readonly (() => boolean)[];

  constructor(filter: LoweredFilter, maker: PartMaker) {
    const { logic, conditions, tests, doubts, name } = derivedOf(filter);
    this.filter = filter;
    this.maker = maker;
    this.logic = logic;
    this.conditions = conditions;
    this.doubts = doubts;
    this.tests = tests.map((test, at) => maker.shared(conditions[at]!.name, () => maker.part(test)));
    this.computes = conditions.map((one) => (one.computes ? this.retypeTest(one) : () => false));
    this.readsInfinity = conditions.map((one) => this.infinityTest(one));
    ({ suspect: this.suspect, holds: this.holds } = maker.shared(name, () => {
      const suspect = doubts.length === 0 ? () => NO : maker.part(validating(filter, buildQuickDoubtTest(doubts)));
      return { suspect, holds: new Map(doubts.map((doubt) => [doubt.name, this.doubtTest(doubt)])) };
    }));
  }

  /** True if a doubt applies. With `isOld` (the record predates the view), changed columns don't count. */
  hasDoubt(isOld = false): boolean {
    if (this.suspect() === NO) return false;
    for (const doubt of this.doubts) if (!(isOld && doubt.result === CHANGED) && this.has(doubt)) return true;
    return false;
  }

  /**
   * Corrects `plain`, the filter's own verdict, for any doubts. `other` judges the other row of an update. It is given
   * if a value that this row omits is unchanged, and so can be taken from the other row.
   */
  judge(plain: Outcome, other?: RowJudge): Outcome {
    if (!isDecided(plain) || (plain !== MISMATCH && !this.hasDoubt())) return plain;
    const found = this.resultOf(this.logic, other, false);
    if (found === NO) return plain === YES ? NO : plain;
    const { asTable, table: { sinceMicros = 0, isPrivate = false } = NO_TERMS } = this.filter;
    // Assume that the old row matched. A needless delete leaves the consumer's table right, but reveals that row.
    if (found === UNSURE && plain === YES && !isPrivate) return YES;
    if (!isColumnDoubt(found) || !isBefore(this.maker, sinceMicros)) return found;
    // An old record with an infinite time is no record from before the column was added.
    for (let at = 0; at < this.tests.length; at++) if (this.failsAtInfinity(at)) return CHANGED;
    // The record predates the view, so the column may not have existed yet. The view's check covered such records.
    if (found === UNSURE || (plain === YES && isPrivate)) return OLDER;
    const needsColumn = asTable === 'upsert' && this.resultOf(this.logic, other, true) === NO;
    return needsColumn && plain !== YES ? OLDER : plain;
  }

  /** Returns the columns that prevent a verdict on the current record. It allocates. */
  columnsInDoubt(): Path[] {
    return this.conditions.flatMap(({ columns, doubts }, at) => {
      const held = doubts.filter((doubt) => this.has(doubt)).map(({ column }) => column);
      return held.length === 0 && this.valueOf(at, undefined) === CHANGED ? columns : held;
    });
  }

  /** Returns the columns whose absence would count as no match, as the record isn't recognized as a row. Allocates. */
  unguardedColumns(): Path[] {
    return this.doubts.flatMap(({ kind, column }) =>
      (kind === 'absent' || kind === 'lost') && !this.rowTest(column, true)() ? [column] : [],
    );
  }

  /** Evaluates the tree. With `atBest`, every condition is taken as met, except those on changed columns. */
  private resultOf(logic: Logic, other: RowJudge | undefined, atBest: boolean): Outcome {
    if (typeof logic === 'number') {
      const value = this.valueOf(logic, other);
      return atBest ? (value === CHANGED ? NO : YES) : value;
    }
    const [decisive, otherwise] = logic.isAny ? EITHER : BOTH;
    let result = otherwise;
    for (const child of logic.children) {
      const value = this.resultOf(child, other, atBest);
      if (value === decisive) return value;
      // Any other fault outranks a column's doubt, which `judge` waives for a record that is older than the view.
      if (value !== otherwise && (verdictOf(result) !== FAULT || isColumnDoubt(result))) result = value;
    }
    return result;
  }

  private valueOf(at: number, other: RowJudge | undefined): Outcome {
    const { doubts, columns } = this.conditions[at]!;
    let doubt: Outcome = NO;
    for (const one of doubts) if (doubt === NO && this.has(one)) doubt = one.result;
    const ifUnchanged = doubt !== NO && columns.length === 1 ? other?.valueOf(at, undefined) : undefined;
    if (doubt === UNAVAILABLE) return ifUnchanged ?? doubt;
    if (doubt === CHANGED) return doubt;
    let value = this.tests[at]!();
    if (value === MISMATCH) value = this.computes[at]!() || this.readsInfinity[at]!() ? CHANGED : NO;
    return doubt === UNSURE && ifUnchanged !== value ? doubt : value;
  }

  private failsAtInfinity(at: number): boolean {
    return this.tests[at]!() === MISMATCH && this.readsInfinity[at]!();
  }

  private has({ name }: Doubt): boolean {
    return this.suspect() !== NO && this.holds.get(name)!();
  }

  private doubtTest({ name, result, column, test, unlessDeclared }: Doubt): () => boolean {
    const { maker, filter } = this;
    const part = maker.shared(`doubt ${name}`, () => maker.part(validating(filter, test())));
    const isRow = result === CHANGED ? this.rowTest(column, unlessDeclared.length > 0) : () => true;
    const declared = unlessDeclared.map((path) => maker.ofSchema(({ describe }) => describe?.(path).kind === 'value'));
    return () => part() === YES && isRow() && !declared.some(isTrue);
  }

  private retypeTest({ name, columns, misfit }: Condition): () => boolean {
    const { maker, filter } = this;
    const isRow = this.rowTest(columns[0]!);
    if (misfit === undefined) return isRow;
    const part = maker.shared(`misfit ${name}`, () => maker.part(validating(filter, misfit)));
    return () => part() === YES && isRow();
  }

  private infinityTest({ name, infinity }: Condition): () => boolean {
    if (infinity === undefined) return () => false;
    const { maker, filter } = this;
    const part = maker.shared(`infinity ${name}`, () => maker.part(validating(filter, infinity)));
    return () => part() === YES;
  }

  private rowTest(column: Path, withNulls = false): () => boolean {
    const { maker, filter } = this;
    const row = column.slice(0, -1);
    const partOf = (test: Predicate): Part => maker.part(validating(filter, test));
    return maker.shared(`row ${filter.asTable} ${pathKey(row)} ${withNulls}`, () => {
      // With `as_table: debezium`, every object in `before` or `after` is a database row.
      const bySigns = partOf(filter.asTable === 'debezium' ? objectTest(row) : databaseRowTest(row, withNulls));
      if (row.length > 0) return () => bySigns() === YES;
      const hasRowSchema = maker.ofSchema(({ rootNames = [] }) => rootNames.some(isRowTypeName));
      const bySchema = partOf(databaseRowTest(row, withNulls, true));
      return () => bySigns() === YES || (hasRowSchema() && bySchema() === YES);
    });
  }
}

const [EITHER, BOTH] = [[YES, NO] as const, [NO, YES] as const];
const NO_TERMS: Partial<NonNullable<LoweredFilter['table']>> = {};
const isTrue = (test: () => boolean): boolean => test();
const isColumnDoubt = (result: Outcome): boolean => result === CHANGED || result === UNSURE;

/** True if the current record is older than `sinceMicros`. A record without a timestamp counts as new. */
export function isBefore(maker: PartMaker, sinceMicros: number): boolean {
  const timeMicros = maker.timeMicros();
  return timeMicros > 0 && timeMicros < sinceMicros;
}

/** Returns the filter with another root and without `validate`, so that it validates every payload. */
export function validating({ validate: _validate, ...filter }: LoweredFilter, root: Predicate): LoweredFilter {
  return { ...filter, root };
}

/** True for a definite verdict. A type mismatch counts as no match: such a document is deleted from the table. */
export function isDecided(result: Outcome): boolean {
  return result === YES || result === NO || result === MISMATCH;
}
