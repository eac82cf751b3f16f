/**
 * The verdict of a view with `as_table` (docs/guides/copy-part-of-a-table.md). It is put together from those of
 * ordinary filters, the view's *parts*, so either evaluator can give it.
 *
 * Invariants: it depends on one record only. A row is deleted only if every part that was asked could judge the record.
 */
import { onceForEach } from '../../core/once-for-each.js';
import { MARK_KEY_LAST, MARK_NULL_PAYLOAD } from '../../core/record/record-marks.js';
import {
  AS_CREATE,
  AS_DELETE,
  AS_TOMBSTONE,
  FAULT,
  isDataFault,
  KEYLESS,
  NO_OLD_ROW,
  NO_REASON,
  NOT_CHANGE_EVENT,
  type Outcome,
  outcome,
  reasonOf,
  REJECTED,
  SELECTED,
  TYPE_MISMATCH,
  UNAVAILABLE_VALUE,
  verdictOf,
} from '../../core/record/verdict.js';
import type { LoweredFilter, Predicate } from '../ir.js';
import { eventPathsOf, onOldRow, onTable, scopeOf } from './conditions.js';
import { EVENT_KINDS, type EventKind, kindTest, placeholderTest, testedPaths } from './event-tests.js';

/** Evaluates one part on the current record. */
export type Part = () => Outcome;

/** How an evaluator runs the parts of one view. */
export interface PartMaker {
  /** If all of a view's triggers say a plain no to an ordinary record, so does the view. An index needs only these. */
  trigger(filter: LoweredFilter): Part;
  part(filter: LoweredFilter): Part;
  /** Views that read payloads alike may share what is made under one name. */
  shared<Made>(name: string, make: () => Made): Made;
}

/** Both take the marks of the current record. */
export interface TableJudge {
  /** False if the triggers can't tell whom the record concerns, as for a truncate. Many views have the same function. */
  readonly isOrdinary: (marks: number) => boolean;
  readonly judge: (marks: number) => Outcome;
}

const YES = outcome(SELECTED, NO_REASON);
const NO = outcome(REJECTED, NO_REASON);

/** The listener links a program anew whenever a view joins it. */
const derivedOf = onceForEach((filter: LoweredFilter) => {
  const { root } = filter;
  const events = eventPathsOf(root);
  return {
    events,
    tested: testedPaths(root),
    whole: validating(filter, root),
    scope: { ...filter, root: { node: 'all', children: scopeOf(root) } as const },
    table: validating(filter, onTable(root, events[0]!)),
    oldRow: { ...filter, root: onOldRow(root, events[0]!) },
  };
});

export function tableJudge(filter: LoweredFilter, maker: PartMaker): TableJudge {
  const { tested } = derivedOf(filter);
  const placeholder = maker.shared(`placeholder ${JSON.stringify(tested)}`, (): Part => {
    if (tested.length === 0) return () => NO;
    return maker.part(validating(filter, { node: 'any', children: tested.map(placeholderTest) }));
  });
  const ifAvailable = (result: Outcome): Outcome => {
    const found = placeholder();
    if (found === YES) return outcome(FAULT, UNAVAILABLE_VALUE);
    return verdictOf(found) === FAULT ? found : result;
  };
  return (filter.asTable === 'upsert' ? upsertJudge : debeziumJudge)(filter, maker, ifAvailable);
}

/** Returns `result`, or a fault if a tested column has a placeholder. */
type IfAvailable = (result: Outcome) => Outcome;

function upsertJudge(filter: LoweredFilter, maker: PartMaker, ifAvailable: IfAvailable): TableJudge {
  const scope = maker.trigger(derivedOf(filter).scope);
  const whole = maker.part(derivedOf(filter).whole);
  const judge = (marks: number): Outcome => {
    if (!hasKey(marks)) return outcome(REJECTED, KEYLESS);
    const ofScope = scope();
    if (ofScope !== YES) return ofScope;
    const ofRow = whole();
    return isDecided(ofRow) ? ifAvailable(ofRow === YES ? YES : AS_TOMBSTONE) : ofRow;
  };
  return { isOrdinary: hasKey, judge };
}

function debeziumJudge(filter: LoweredFilter, maker: PartMaker, ifAvailable: IfAvailable): TableJudge {
  const derived = derivedOf(filter);
  const newRow = maker.trigger(filter);
  const oldRow = maker.trigger(derived.oldRow);
  const scope = maker.part(derived.scope);
  const table = maker.part(derived.table);
  const { kindOf, isOrdinary } = maker.shared(`kinds ${JSON.stringify(derived.events)}`, () => kindsOf(filter, maker));

  const ofCreate = (): Outcome => {
    const is = newRow();
    return is === YES ? ifAvailable(is) : is;
  };

  const ofUpdate = (): Outcome => {
    const was = oldRow();
    const is = newRow();
    if (verdictOf(was) === FAULT) return was;
    if (verdictOf(is) === FAULT) return is;
    if (was !== YES && is !== YES) return is === NO ? was : is;
    const other = was === YES ? is : was;
    if (!isDecided(other)) return isDataFault(reasonOf(other)) ? outcome(FAULT, reasonOf(other)) : other;
    return ifAvailable(was === is ? YES : is === YES ? AS_CREATE : AS_DELETE);
  };

  /** As in any view, a broken record that can't match is only counted. */
  const ofUnread = (failure: Outcome): Outcome => {
    const excused = outcome(REJECTED, reasonOf(failure));
    return newRow() === excused && oldRow() === excused ? excused : failure;
  };

  const judge = (marks: number): Outcome => {
    const kind = kindOf(marks);
    if (kind === 'update') return ofUpdate();
    if (kind === 'create') return ofCreate();
    if (kind === 'delete') return oldRow();
    if (kind === 'truncate') return table();
    if (kind === 'tombstone' || kind === 'message') return NO;
    const ofScope = scope();
    if (ofScope !== YES) return ofScope;
    if (kind !== 'withoutOldRow') return ofUnread(kind);
    return table() === NO ? NO : outcome(FAULT, NO_OLD_ROW);
  };
  return { isOrdinary, judge };
}

interface Kinds extends Pick<TableJudge, 'isOrdinary'> {
  /** An outcome says why the record is of no kind. */
  readonly kindOf: (marks: number) => EventKind | 'tombstone' | Outcome;
}

function kindsOf(filter: LoweredFilter, maker: PartMaker): Kinds {
  const tests = derivedOf(filter).events.flatMap((event) =>
    EVENT_KINDS.map((kind) => ({ kind, test: maker.part(validating(filter, kindTest(kind, event))) })),
  );
  const kindOf: Kinds['kindOf'] = (marks) => {
    if ((marks & MARK_NULL_PAYLOAD) !== 0) return 'tombstone';
    for (let at = 0; at < tests.length; at++) {
      const found = tests[at]!.test();
      if (found !== NO) return found === YES ? tests[at]!.kind : found;
    }
    return outcome(FAULT, NOT_CHANGE_EVENT);
  };
  const isOrdinary = (marks: number): boolean => {
    const kind = kindOf(marks);
    return typeof kind === 'string' && kind !== 'truncate' && kind !== 'withoutOldRow';
  };
  return { kindOf, isOrdinary };
}

/** Returns a part that reports every fault, whatever the view's `validate` is. */
function validating({ validate: _validate, ...filter }: LoweredFilter, root: Predicate): LoweredFilter {
  return { ...filter, root };
}

/** A row with a value of another type is in no table, so it is deleted like any that doesn't match. */
function isDecided(result: Outcome): boolean {
  return result === YES || result === NO || result === outcome(REJECTED, TYPE_MISMATCH);
}

function hasKey(marks: number): boolean {
  return (marks & MARK_KEY_LAST) !== 0;
}
