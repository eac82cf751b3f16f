/**
 * Computes the verdict of a view with `as_table` (docs/guides/copy-part-of-a-table.md). It combines the verdicts of
 * ordinary filters derived from the view's filter, its *parts*, so it works with both evaluators.
 *
 * Invariants: the verdict depends only on the record and on the view's `TableTerms`. A row is deleted only if it is
 * known not to match (`row-judge.ts`). A row that may or may not match is a fault, so the view waits there.
 */
import { onceForEach } from '../../../core/once-for-each.js';
import type { Path } from '../../../core/record/path.js';
import { MARK_KEY_LAST, MARK_NULL_PAYLOAD } from '../../../core/record/record-marks.js';
import {
  AS_CREATE,
  AS_DELETE,
  AS_TOMBSTONE,
  FAULT,
  isDataFault,
  KEYLESS,
  NO_OLD_ROW,
  NOT_CHANGE_EVENT,
  type Outcome,
  outcome,
  reasonOf,
  REJECTED,
  verdictOf,
} from '../../../core/record/verdict.js';
import type { LoweredFilter } from '../ir.js';
import { CHANGED, textOf, UNAVAILABLE } from './columns.js';
import { eventPathsOf, onOldRow, onTable, scopeOf } from './conditions.js';
import { deleteTest, EVENT_KINDS, type EventKind, kindTest, sparseOldRowTest } from './event-tests.js';
import { withInfiniteTimes } from './infinite-times.js';
import {
  doubtsNameOf,
  isBefore,
  isDecided,
  NO,
  OLDER,
  type PartMaker,
  RowJudge,
  validating,
  YES,
} from './row-judge.js';

/** `marks` are the current record's `MARK_…` flags, which say whether it has a key and whether it is a tombstone. */
export interface TableJudge {
  /** False if the filter index can't rule out views for this record, as for a truncate. Shared by many views. */
  readonly isOrdinary: (marks: number) => boolean;
  readonly judge: (marks: number) => Outcome;
  /** For a record that `judge` has left out or stopped at: the columns that it couldn't judge. */
  readonly columnsInDoubt: (marks: number) => Path[];
  /** The columns whose absence would make the record a tombstone, because it isn't recognized as a database row. */
  readonly unguardedColumns?: () => Path[];
}

/** Cached per filter, because the Kafka proxy rebuilds its combined filter program whenever a view is added. */
const derivedOf = onceForEach((filter: LoweredFilter) => {
  const { root } = filter;
  const events = eventPathsOf(root);
  const table = onTable(root, events[0]!);
  const [kindsName, tableName] = [`kinds ${JSON.stringify(events)}`, `table ${textOf(table)}`];
  return {
    events,
    kindsName,
    whole: validating(filter, root),
    scope: { ...filter, root: { node: 'all', children: scopeOf(root) } as const },
    table: validating(filter, table),
    tableName,
    familyName: `${kindsName} ${tableName} ${doubtsNameOf(filter)}`,
    oldRow: { ...filter, root: onOldRow(root, events[0]!) },
  };
});

export function tableJudge(filter: LoweredFilter, maker: PartMaker): TableJudge {
  return (filter.asTable === 'upsert' ? upsertJudge : debeziumJudge)(filter, {
    ...maker,
    trigger: (one) => maker.trigger(withInfiniteTimes(one)),
    part: (one) => maker.part(withInfiniteTimes(one)),
  });
}

function upsertJudge(filter: LoweredFilter, maker: PartMaker): TableJudge {
  const scope = maker.trigger(derivedOf(filter).scope);
  const whole = maker.part(derivedOf(filter).whole);
  const row = new RowJudge(filter, maker);
  const [event] = derivedOf(filter).events;
  const isDelete = maker.shared(`delete ${event!.join()}`, () => maker.part(validating(filter, deleteTest(event!))));
  const judge = (marks: number): Outcome => {
    if (!hasKey(marks)) return outcome(REJECTED, KEYLESS);
    const ofScope = scope();
    if (ofScope !== YES) return ofScope;
    const plain = whole();
    // A header may have decided before anything read the payload.
    if (isDecided(plain) && verdictOf(row.suspect()) === FAULT) return row.suspect();
    const ofRow = row.judge(plain);
    // A delete event becomes a tombstone even if its columns have changed.
    if ((ofRow === CHANGED || ofRow === OLDER) && isDelete() === YES) return AS_TOMBSTONE;
    return isDecided(ofRow) && ofRow !== YES ? AS_TOMBSTONE : ofRow;
  };
  return {
    isOrdinary: hasKey,
    judge,
    columnsInDoubt: () => row.columnsInDoubt(),
    unguardedColumns: () => row.unguardedColumns(),
  };
}

function debeziumJudge(filter: LoweredFilter, maker: PartMaker): TableJudge {
  const derived = derivedOf(filter);
  const newRow = maker.trigger(filter);
  const oldRow = maker.trigger(derived.oldRow);
  const scope = maker.part(derived.scope);
  const table = maker.shared(derived.tableName, () => maker.part(derived.table));
  const { kindOf, isSparse } = maker.shared(derived.kindsName, () => kindsOf(filter, maker));
  const [before, after] = [new RowJudge(derived.oldRow, maker), new RowJudge(filter, maker)];

  const family = maker.shared(derived.familyName, () => ({
    /** The earliest `sinceMicros` of the views that share this object. Older records predate all those views. */
    sinceMicros: Infinity,
    isOrdinary(marks: number): boolean {
      const kind = kindOf(marks);
      if (typeof kind !== 'string' || kind === 'truncate' || kind === 'withoutOldRow') return false;
      if (kind === 'tombstone' || kind === 'message') return true;
      const isOld = isBefore(maker, family.sinceMicros);
      const hasDoubt = (kind !== 'create' && before.hasDoubt(isOld)) || (kind !== 'delete' && after.hasDoubt(isOld));
      return !hasDoubt || table() === NO;
    },
  }));
  family.sinceMicros = Math.min(family.sinceMicros, filter.table?.sinceMicros ?? 0);

  const judgeUpdate = (): Outcome => {
    const plainWas = oldRow();
    const plainIs = newRow();
    if (!isDecided(plainWas) || !isDecided(plainIs)) return judgeUndecidedUpdate(plainWas, plainIs);
    const was = before.judge(plainWas, before.hasDoubt() && isSparse() ? after : undefined);
    const is = after.judge(plainIs);
    // If the old row may not have matched, send a create. That is right either way, and doesn't reveal the old row.
    if (is === YES) return was === YES ? YES : AS_CREATE;
    // A placeholder in the new row is an unchanged value, so the old row's value may show that it still doesn't match.
    if (is === UNAVAILABLE && was === NO && after.judge(plainIs, before) === NO) return NO;
    if (!isDecided(is)) return is;
    return was === YES ? AS_DELETE : is === NO || !isDecided(was) ? was : is;
  };

  /** As in any view, a malformed record that can't match is counted and rejected, instead of being a fault. */
  const judgeUnreadable = (failure: Outcome): Outcome => {
    const rejection = outcome(REJECTED, reasonOf(failure));
    return newRow() === rejection && oldRow() === rejection ? rejection : failure;
  };

  const judge = (marks: number): Outcome => {
    const kind = kindOf(marks);
    if (kind === 'update') return judgeUpdate();
    if (kind === 'create') return after.judge(newRow());
    if (kind === 'delete') return before.judge(oldRow());
    if (kind === 'truncate') return table();
    if (kind === 'tombstone' || kind === 'message') return NO;
    const ofScope = scope();
    if (ofScope !== YES) return ofScope;
    if (kind !== 'withoutOldRow') return judgeUnreadable(kind);
    return table() === NO ? NO : outcome(FAULT, NO_OLD_ROW);
  };
  const columnsInDoubt = (marks: number): Path[] => [
    ...(kindOf(marks) === 'delete' ? [] : after.columnsInDoubt()),
    ...(kindOf(marks) === 'create' ? [] : before.columnsInDoubt()),
  ];
  return { isOrdinary: family.isOrdinary, judge, columnsInDoubt };
}

/** The outcome of an update if the filter couldn't evaluate its old row (`was`) or its new row (`is`). */
function judgeUndecidedUpdate(was: Outcome, is: Outcome): Outcome {
  if (verdictOf(was) === FAULT) return was;
  if (verdictOf(is) === FAULT) return is;
  if (was !== YES && is !== YES) return is === NO ? was : is;
  const other = was === YES ? is : was;
  return isDataFault(reasonOf(other)) ? outcome(FAULT, reasonOf(other)) : other;
}

interface Kinds {
  /** Returns the kind of the current record, or an `Outcome` with the reason why it is no change event. */
  readonly kindOf: (marks: number) => EventKind | 'tombstone' | Outcome;
  /** True if a value that the old row leaves out is that of the new row. */
  readonly isSparse: () => boolean;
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
  const sparse = maker.part(validating(filter, sparseOldRowTest(derivedOf(filter).events[0]!)));
  return { kindOf, isSparse: () => sparse() === YES };
}

function hasKey(marks: number): boolean {
  return (marks & MARK_KEY_LAST) !== 0;
}
