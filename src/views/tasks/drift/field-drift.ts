/**
 * Decides whether one field has drifted in a partition's sample (docs/operating/schema-drift.md).
 *
 * Only records of similar shape count (`likeness.ts`), and of one kind of event (`event-kinds.ts`). A run of them must
 * have had the field, and later ones must keep lacking it, too often for chance. "Lacking" includes another type or
 * format, and a payload that doesn't decode. A null, an empty string or the absence of a field that the filter guards
 * with `has()` counts only if the record has a *successor*: a new field that may be the old one, renamed or moved.
 *
 * A `place` is a field's path. A `FieldObservation` is what one record shows of the field.
 */
import { plainOf, unwrapped } from '../../../engine/codec/value.js';
import { shown } from '../../../engine/filter/dialect/filter-reader.js';
import type { RecordPart } from '../../../engine/rewrite/field-rule.js';
import { listedText } from '../../../engine/scan/plan/field-lists.js';
import { bareName, type DecodedRecord, formatOf, isFilled, formatFieldPath, textOf, typeOf } from './decoded-record.js';
import type { Drift, RecordFieldPath, TestedField, ValueType, Verdict } from './drift-task.js';
import { keepSharedKinds } from './event-kinds.js';
import { envelopesIn, type Successor, successorsIn } from './likeness.js';

export interface SoughtField extends TestedField {
  readonly isHidden?: true;
  /** For a hidden field: the names of all hidden fields. A producer may rename `email` and `phone` in one release. */
  readonly hiddenNames?: RecordFieldPath;
}

/** What `decideVerdict` needs to know besides each record's `FieldObservation`. */
interface VerdictInput extends Pick<SoughtField, 'place' | 'types' | 'isHidden' | 'hiddenNames'> {
  readonly kinds: readonly RecordFieldPath[];
  /** The records that can show that a name isn't new. */
  readonly earlier: readonly DecodedRecord[];
  /** True if the sights are those of one tenant. */
  readonly isOfTenant?: true;
}

/** What one record has of the field. `depth` is how many steps of the field's path exist in the record. */
export interface FieldObservation {
  readonly record: DecodedRecord;
  readonly fault: 'unreadable' | 'missing' | 'type' | 'format' | undefined;
  readonly depth: number;
  /** True if the field is null or empty, or is missing where the filter allows for that. */
  readonly needsSuccessor?: boolean;
}

/** The fewest records that must lack the field. One or two may be a producer's one-off mistake. */
const LACKING_MIN = 3;

/**
 * Significance levels: the highest accepted probability that all lacking records came last by chance. If the old values
 * recur in a new form (`proven`), 3 lacking records after 4 good ones are enough. With any replacement, 5 after 64 are.
 * A field that has only disappeared takes 8 after 64, or 17 after 17.
 */
const CHANCE_MAX = { proven: 0.05, replaced: 1e-6, gone: 1e-9 };

/** A tenant has few records in a sample, so any replacement counts like a proven one. */
const TENANT_CHANCE_MAX = { ...CHANCE_MAX, replaced: CHANCE_MAX.proven };

/** The highest accepted probability that an optional field is unset by chance in all records that have a new field. */
const UNSET_CHANCE_MAX = 1e-4;

/**
 * This many good records in a row end a drift. Fewer do if such a run would otherwise have at most this probability.
 */
const [RUN_RECORDS, ENDED_CHANCE] = [32, 1e-3];

/** Each shape (set of member names) that lacks the field is compared with at most this many shapes that have it. */
const SHAPES_MAX = 32;

/** Besides the likeliest new name of a hidden field, this many others get a warning. Each warning is stored. */
const OTHER_NAMES_MAX = 7;

/** The row images of a CDC event. A create has only `after`, and a delete only `before`. */
const IMAGES: RecordFieldPath = ['before', 'after'];

/** Leaves out records that show nothing about the field, such as tombstones, or a null or empty list along its path. */
export function observeField(
  records: readonly DecodedRecord[],
  { place, types, isOptional, isHidden }: SoughtField,
): FieldObservation[] {
  const values = records.map((record) => record.at(place)).filter(isFilled);
  const first = values.find((value) => types?.includes(typeOf(value)!)) ?? values[0];
  const fitting: readonly unknown[] = types?.includes(typeOf(first)!) ? types : [typeOf(first)];
  const format = formatOf(first);
  return records.flatMap((record): FieldObservation | [] => {
    if (record.isUnreadable && place[0] === 'payload') return isHidden ? [] : { record, fault: 'unreadable', depth: 0 };
    const value = record.at(place);
    if (isFilled(value)) {
      const sight = { record, fault: undefined, depth: place.length };
      if (isHidden || types?.length === 0) return sight;
      if (!fitting.includes(typeOf(value))) return { ...sight, fault: 'type' };
      return format !== undefined && (formatOf(value) ?? format) !== format ? { ...sight, fault: 'format' } : sight;
    }
    const depth = place.findIndex(
      (_, at) => at === place.length - 1 || record.at(place.slice(0, at + 1)) === undefined,
    );
    const [holder, step] = [place.slice(0, depth), place[depth]!];
    const isOtherImage = IMAGES.includes(step) && record.namesAt(holder).some((name) => IMAGES.includes(name));
    const isEmpty = typeof step === 'number' || plainOf(unwrapped(record.at(holder))) === null;
    const needsSuccessor = isOptional || value !== undefined;
    return isOtherImage || isEmpty ? [] : { record, fault: 'missing', depth, needsSuccessor };
  });
}

/** False if each record has the field, or leaves it unset without any member that could be a successor. */
export function mayHaveDrifted(records: readonly DecodedRecord[], field: SoughtField): boolean {
  const [sights, { place }] = [observeField(records, field), field];
  if (!sights.some(({ fault }) => fault)) return false;
  const holder = place.slice(0, -1);
  const usual = new Set(sights.flatMap(({ record, fault }) => (fault ? [] : record.namesAt(holder))));
  const isOnlyUnset = ({ record, depth, needsSuccessor }: FieldObservation): boolean =>
    needsSuccessor === true &&
    depth === holder.length &&
    record.namesAt(holder).every((name) => usual.has(name)) &&
    envelopesIn(record, place, depth).length === 0;
  return sights.some((sight) => sight.fault && !isOnlyUnset(sight));
}

export function decideVerdict(
  all: readonly FieldObservation[],
  field: VerdictInput,
  alike = findComparableRecords(all, field),
): Verdict {
  const { place } = field;
  const { sights, successors, oldValues } = alike;
  if (sights.length === 0) return all.length > 0 && all.at(-1)!.fault === undefined ? 'fits' : 'unsure';
  if (sights.every(({ fault }) => fault)) return 'unsure';

  // The change comes after the last long run of records that have the field.
  let run = 0;
  const runs = sights.map(({ fault }) => (run = fault ? 0 : run + 1));
  const long = Math.min(Math.max(...runs), RUN_RECORDS);
  const split = runs.findLastIndex((length) => length >= long) + 1;
  const [had, later] = [runs[split - 1]!, sights.slice(split)];
  const lacking = later.filter(({ fault }) => fault);
  // While old and new forms mix, it takes this many records in a row to show that the new one is absent.
  const conclusiveRun = Math.ceil(Math.log(ENDED_CHANCE) / Math.log(1 - lacking.length / (later.length - run + 1)));
  if (lacking.length === 0 || run >= conclusiveRun) return 'fits';
  const strays = findStrays(later);
  if (strays.size === lacking.length) return 'unsure';
  if (strays.size > 0)
    return decideVerdict(all, field, { ...alike, sights: sights.filter((sight) => !strays.has(sight)) });

  const [old, newest] = [sights[split - Math.min(conclusiveRun, had)]!.record, lacking.at(-1)!];
  if (newest.needsSuccessor) {
    const before = all.slice(0, all.indexOf(lacking[0]!));
    const unsetShare = before.filter(({ fault }) => fault).length / before.length;
    if (unsetShare ** lacking.length > (field.isOfTenant ? CHANCE_MAX.proven : UNSET_CHANCE_MAX)) return 'unsure';
  }
  const recursAt = (to: RecordFieldPath): boolean =>
    2 * lacking.filter(({ record }) => oldValues.has(textOf(record.at(to))!)).length >= lacking.length;
  const was = sights.slice(0, split).findLast(({ record }) => typeOf(record.at(place)))?.record ?? old;
  const { isProven, ...change } =
    newest.fault === 'missing'
      ? describeAbsence(place, newest, successors.get(newest)!, recursAt)
      : describeOtherForm(place, was, newest, recursAt);
  // A field that is only absent from some records has become optional.
  const isGone = newest.fault === 'missing' && change.successor === undefined;
  if (isGone && later.slice(-RUN_RECORDS).some(({ fault }) => !fault)) return 'unsure';
  const hasLackedBefore = had < split;
  const isReplaced = newest.fault !== 'unreadable' && !isGone;
  const grade = hasLackedBefore || !isReplaced ? 'gone' : isProven ? 'proven' : 'replaced';
  const chance = lacking.reduce((product, _, at) => (product * (later.length - at)) / (had + later.length - at), 1);
  // A filter that tests 7 misses "7", however long both have been mixed.
  if (chance > (field.isOfTenant ? TENANT_CHANCE_MAX : CHANCE_MAX)[grade] && !(isProven && newest.fault === 'type'))
    return 'unsure';
  const isOpenEnded = field.isHidden
    ? !isProven
    : newest.fault === 'format' || (newest.fault === 'type' && !field.types);
  const { offset, timeMs } = lacking[0]!.record;
  const drift = { field: formatFieldPath(place), ...change, isOpenEnded, offsetBefore: old.offset, offset, timeMs };
  if (!field.isHidden || isProven || change.successor === undefined) return drift;
  // If `email` and `phone` become `contact` and `tel` at once, either new name may have the e-mail addresses.
  const otherLeaks = successors
    .get(newest)!
    .slice(1)
    .filter(({ place: to }) => lacking[0]!.record.at(to) !== undefined)
    .slice(0, OTHER_NAMES_MAX)
    .map((other) => {
      const absence = describeAbsence(place, newest, [other], recursAt);
      return { ...drift, change: absence.change, successor: absence.successor, isMoved: absence.isMoved };
    });
  return { ...drift, otherLeaks };
}

/**
 * Returns the records that lack the field by a producer's one-off mistake, and so neither prove nor date a drift. For
 * example, a malformed record at offset 94 isn't the start of a rename at offset 123.
 */
function findStrays(sights: readonly FieldObservation[]): Set<FieldObservation> {
  const lacking = sights.filter(({ fault }) => fault);
  const byFault = Map.groupBy(lacking, ({ fault }) => fault);
  const strays = new Set(lacking.filter(({ fault }) => byFault.get(fault)!.length < LACKING_MIN));
  const newest = lacking.findLast((sight) => !strays.has(sight));
  if (newest === undefined || newest.fault === 'unreadable') return strays;
  // However many malformed records came before the change, they aren't part of it if a good record followed them.
  const changedAt = sights.findIndex(({ fault }) => fault === newest.fault);
  const lastGood = sights.findLastIndex(({ fault }, at) => !fault && at < changedAt);
  return new Set([...strays, ...sights.filter(({ fault }, at) => fault === 'unreadable' && at < lastGood)]);
}

/**
 * Keeps the records that have a counterpart: one of similar shape and the same kind that has the field if they lack it,
 * or the reverse. Also finds the field's successors.
 */
export function findComparableRecords(
  all: readonly FieldObservation[],
  { place, kinds, earlier, hiddenNames }: VerdictInput,
) {
  const oldValues = new Set(all.flatMap(({ record, fault }) => (fault ? [] : (textOf(record.at(place)) ?? []))));
  const shapes = groupByShape(all, place);
  const compare = (isTaken: (to: RecordFieldPath) => boolean) => {
    const successors = compareShapes(shapes, place, oldValues, isTaken, hiddenNames);
    const movedTo = (sight: FieldObservation) =>
      sight.fault && successors.get(sight)!.find(({ isMoved }) => isMoved)?.place;
    const alike = all.filter((sight) => successors.has(sight));
    return { sights: keepSharedKinds(alike, place, kinds, movedTo), successors, oldValues, movedTo };
  };
  const first = compare(() => false);
  // A path can't be a successor if a record had it before the change, or has it together with the field.
  const isTaken = (to: RecordFieldPath): boolean => {
    const has = (record: DecodedRecord): boolean => record.at(to) !== undefined;
    const changedAt = first.sights.findIndex(({ record, fault }) => fault && has(record));
    const lastOld = first.sights.findLast(({ fault }, at) => !fault && at < changedAt)?.record.offset ?? Infinity;
    return earlier.some((record) => has(record) && (record.offset <= lastOld || isFilled(record.at(place))));
  };
  const found = [...new Set(first.sights.map((sight) => first.successors.get(sight)!))].flat();
  const places = new Map(found.map((one) => [JSON.stringify(one.place), one.place]));
  const taken = new Set([...places].flatMap(([key, to]) => (isTaken(to) ? key : [])));
  const alike =
    taken.size === 0 ? first : compare((to) => taken.has(JSON.stringify(to)) || !places.has(JSON.stringify(to)));
  // Where some records have a successor, those with neither name only show that the field is optional.
  const isUnset = (sight: FieldObservation): boolean =>
    sight.fault === 'missing' && alike.successors.get(sight)!.length === 0;
  if (!alike.sights.some(isUnset) || !alike.sights.some((sight) => sight.fault === 'missing' && !isUnset(sight)))
    return alike;
  const rest = alike.sights.filter((sight) => !isUnset(sight));
  return { ...alike, sights: keepSharedKinds(rest, place, kinds, alike.movedTo) };
}

/** Groups the records by their member names at each level of the field's path. Empty if no record has a fault. */
function groupByShape(all: readonly FieldObservation[], place: RecordFieldPath): FieldObservation[][] {
  const levels = place.map((_, at) => place.slice(0, at)).slice(1);
  if (place[0] !== 'payload') levels.push(['payload']);
  const shapes = new Map<string, FieldObservation[]>();
  for (const sight of all.some(({ fault }) => fault) ? all.toReversed() : []) {
    const { record, fault, needsSuccessor } = sight;
    const names = levels.map((level) => record.namesAt(level).join());
    const shape = `${fault} ${needsSuccessor} ${record.typeName} ${names.join(' ')}`;
    shapes.getOrInsert(shape, []).push(sight);
  }
  return [...shapes.values()];
}

/** Returns the successors for each record that has a counterpart (see `findComparableRecords`). Each shape is compared once. */
function compareShapes(
  shapes: readonly FieldObservation[][],
  place: RecordFieldPath,
  oldValues: ReadonlySet<string>,
  isTaken: (to: RecordFieldPath) => boolean,
  hiddenNames: RecordFieldPath | undefined,
): Map<FieldObservation, Successor[]> {
  const having = shapes.filter(([one]) => !one!.fault);
  const successors = new Map<FieldObservation, Successor[]>();
  for (const lacking of shapes) {
    const { record, fault, depth, needsSuccessor } = lacking[0]!;
    const isOfType = ({ typeName }: DecodedRecord): boolean =>
      !typeName || !record.typeName || typeName === record.typeName;
    const ofKind = fault ? having.filter(([old]) => isOfType(old!.record)) : [];
    const envelopes = fault === 'missing' && ofKind.length > 0 ? envelopesIn(record, place, depth) : [];
    for (const olds of ofKind.slice(0, SHAPES_MAX)) {
      const found =
        fault === 'unreadable'
          ? []
          : successorsIn([olds[0]!.record, record], place, depth, envelopes, oldValues, isTaken, hiddenNames);
      if (needsSuccessor && !found?.length) continue;
      for (const sight of found ? [...olds, ...lacking] : [])
        if (!successors.get(sight)?.length) successors.set(sight, found!);
    }
  }
  return successors;
}

type Change = Pick<Drift, 'change' | 'successor' | 'either' | 'isMoved'> & { readonly isProven: boolean };

function describeAbsence(
  place: RecordFieldPath,
  { record, depth }: FieldObservation,
  found: Successor[],
  recursAt: (to: RecordFieldPath) => boolean,
): Change {
  const proven = found.filter(
    ({ place: to }) =>
      bareName(to.at(-1)) === bareName(place.at(-1)) ||
      // Any two booleans have the same values, so that proves nothing. But a table's rows all have the same columns.
      (typeOf(record.at(to)) !== 'a boolean' && recursAt(to)) ||
      (found.length === 1 && IMAGES.includes(place.at(-2)!)),
  );
  const { place: to, isMoved = false } = proven[0] ?? found[0] ?? {};
  const change = `lack ${quoted(place)}${to ? `, which may now be ${quoted(to)}` : ''}`;
  if (to === undefined) return { change, isMoved, isProven: false };
  const names = to.slice(1).filter((step) => typeof step === 'string');
  // `has()` is true for a field that stays as null.
  const isWritable =
    proven.length === 1 && record.at(place) === undefined && typeof place[depth] === 'string' && !place.includes(0);
  const either = `(has(${formatFieldPath(place.slice(0, depth + 1))}) ? ${formatFieldPath(place)} : ${formatFieldPath(to)})`;
  const successor = { place: to, listed: listedText(to[0] as RecordPart, names) };
  return { change, successor, either: isWritable ? either : undefined, isMoved, isProven: proven.length > 0 };
}

function describeOtherForm(
  place: RecordFieldPath,
  old: DecodedRecord,
  { record, fault }: FieldObservation,
  recursAt: (to: RecordFieldPath) => boolean,
): Change {
  if (fault === 'unreadable')
    return { change: `can't be decoded, so ${quoted(place)} isn't found`, isMoved: true, isProven: false };
  const [was, is] = [old, record].map((one) => (fault === 'type' ? typeOf : formatOf)(one.at(place)));
  const change = `have ${is} in ${quoted(place)}, where earlier ones had ${was}`;
  // MongoDB writes a long as {"$numberLong": "7"}.
  const names = record.namesAt(place);
  const inner = names.length === 1 ? [...place, names[0]!] : place;
  const isProven = fault === 'type' && recursAt(inner);
  const [field, value] = [formatFieldPath(place), formatFieldPath(inner)];
  const isWhole = /^-?\d+$/.test(textOf(record.at(inner)) ?? '');
  const conversions: Partial<Record<`${ValueType} to ${ValueType}`, string | false>> = {
    'a number to text': `type(${field}) == string ? ${isWhole ? 'int' : 'double'}(${field})`,
    'a number to an object': isWhole && `type(${field}) == map ? int(${value})`,
    'a number to a boolean': `type(${field}) == bool ? (${field} ? 1 : 0)`,
    'text to a number': isWhole && `type(${field}) == int ? string(${field})`,
    'a boolean to a number': `type(${field}) == int ? ${field} != 0`,
  };
  const conversion = isProven && !place.includes(0) && conversions[`${was as ValueType} to ${is as ValueType}`];
  return { change, either: conversion ? `(${conversion} : ${field})` : undefined, isMoved: false, isProven };
}

function quoted(place: RecordFieldPath): string {
  return `\`${shown(formatFieldPath(place))}\``;
}
