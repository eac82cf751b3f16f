/**
 * Decides whether one field has drifted in a partition's sample (docs/operating/monitoring.md "Schema drift").
 *
 * Only records that are alike count (`likeness.ts`). A run of them must have had the field, and later ones must keep
 * lacking it, too often for chance. "Lacking" includes another type or format, and a payload that doesn't decode.
 */
import { plainOf, unwrapped } from '../../codec/value.js';
import { shown } from '../../filter/dialect/filter-reader.js';
import type { RecordPart } from '../../rewrite/field-rule.js';
import { listedText } from '../plan/field-lists.js';
import { bareName, type DecodedRecord, formatOf, placeText, textOf, typeOf } from './decoded-record.js';
import type { Drift, Place, TestedField, ValueType, Verdict } from './drift-task.js';
import { areOfOneKind, envelopesIn, type Successor, successorsIn } from './likeness.js';

export interface SoughtField extends TestedField {
  readonly isHidden?: true;
}

/** What one record has of the field. `depth` counts the steps of its place that are there. */
interface Sight {
  readonly record: DecodedRecord;
  readonly fault: 'unreadable' | 'missing' | 'type' | 'format' | undefined;
  readonly depth: number;
}

/** One or two odd records are a producer's slip. */
const LACKING_MIN = 3;

/**
 * How likely it may be that chance put all lacking records last. With the old values in a new form, 3 records after 4
 * are enough. With any replacement, 5 after 64 are. A field that is only gone takes 8 after 64, or 17 after 17.
 */
const CHANCE_MAX = { proven: 0.05, replaced: 1e-6, gone: 1e-9 };

/** A run of so many records that have the field ends a drift. A shorter one does if it is this unlikely. */
const [RUN_RECORDS, ENDED_CHANCE] = [32, 1e-3];

/** Each lacking shape is compared with so many that have the field. */
const SHAPES_MAX = 32;

/** The rows of a change event. A create has only one of them, and a delete the other. */
const IMAGES: Place = ['before', 'after'];

/** Leaves out the records that say nothing, such as tombstones and those with a null or an empty list on the way. */
export function sightsOf(
  records: readonly DecodedRecord[],
  { place, types, isOptional, isHidden }: SoughtField,
): Sight[] {
  const values = records.map((record) => record.at(place)).filter((value) => typeOf(value) !== undefined);
  const first = values.find((value) => types?.includes(typeOf(value)!)) ?? values[0];
  const fitting: readonly unknown[] = types?.includes(typeOf(first)!) ? types : [typeOf(first)];
  const format = formatOf(first);
  return records.flatMap((record): Sight | [] => {
    if (record.isUnreadable && place[0] === 'payload') return isHidden ? [] : { record, fault: 'unreadable', depth: 0 };
    const value = record.at(place);
    if (value !== undefined) {
      const sight = { record, fault: undefined, depth: place.length };
      if (isHidden || types?.length === 0 || typeOf(value) === undefined) return sight;
      if (!fitting.includes(typeOf(value))) return { ...sight, fault: 'type' };
      return format !== undefined && (formatOf(value) ?? format) !== format ? { ...sight, fault: 'format' } : sight;
    }
    const depth = place.findIndex((_, at) => record.at(place.slice(0, at + 1)) === undefined);
    const [holder, step] = [place.slice(0, depth), place[depth]!];
    const isOtherImage = IMAGES.includes(step) && record.namesAt(holder).some((name) => IMAGES.includes(name));
    const isEmpty = typeof step === 'number' || plainOf(unwrapped(record.at(holder))) === null;
    return isOptional || isOtherImage || isEmpty ? [] : { record, fault: 'missing', depth };
  });
}

export function verdictOf(records: readonly DecodedRecord[], field: SoughtField): Verdict {
  const { place } = field;
  const all = sightsOf(records, field);
  const oldValues = new Set(all.flatMap(({ record, fault }) => (fault ? [] : (textOf(record.at(place)) ?? []))));
  const { sights, successors } = alikeAmong(all, place, oldValues);
  if (sights.length === 0) return all.length > 0 && all.at(-1)!.fault === undefined ? 'fits' : 'unsure';

  // The change comes after the last long run of records that have the field.
  let run = 0;
  const runs = sights.map(({ fault }) => (run = fault ? 0 : run + 1));
  const long = Math.min(Math.max(...runs), RUN_RECORDS);
  const split = runs.findLastIndex((length) => length >= long) + 1;
  const [had, later] = [runs[split - 1]!, sights.slice(split)];
  const lacking = later.filter(({ fault }) => fault);
  // While old and new forms mix, it takes this many records in a row to show that the new one is absent.
  const telling = Math.ceil(Math.log(ENDED_CHANCE) / Math.log(1 - lacking.length / (later.length - run + 1)));
  if (lacking.length === 0 || run >= telling) return 'fits';
  if (lacking.length < LACKING_MIN) return 'unsure';

  const [old, newest] = [sights[split - Math.min(telling, had)]!.record, lacking.at(-1)!];
  const recursAt = (to: Place): boolean =>
    2 * lacking.filter(({ record }) => oldValues.has(textOf(record.at(to))!)).length >= lacking.length;
  const was = sights.slice(0, split).findLast(({ record }) => typeOf(record.at(place)))?.record ?? old;
  const { isProven, ...change } =
    newest.fault === 'missing'
      ? absenceOf(place, newest, successors.get(newest)!, recursAt)
      : otherFormOf(place, was, newest, recursAt);
  const hasLackedBefore = had < split;
  const isReplaced = newest.fault !== 'unreadable' && (newest.fault !== 'missing' || change.successor !== undefined);
  const grade = hasLackedBefore || !isReplaced ? 'gone' : isProven ? 'proven' : 'replaced';
  const chance = lacking.reduce((product, _, at) => (product * (later.length - at)) / (had + later.length - at), 1);
  // A filter that tests 7 misses "7", however long both have been mixed.
  if (chance > CHANCE_MAX[grade] && !(isProven && newest.fault === 'type')) return 'unsure';
  const isOpenEnded = field.isHidden
    ? !isProven
    : newest.fault === 'format' || (newest.fault === 'type' && !field.types);
  const { offset, timeMs } = lacking[0]!.record;
  return { field: placeText(place), ...change, isOpenEnded, offsetBefore: old.offset, offset, timeMs };
}

/** Keeps each record that has a like one on the other side. Records of one shape are compared only once. */
function alikeAmong(all: readonly Sight[], place: Place, oldValues: ReadonlySet<string>) {
  const shapes = new Map<string, Sight[]>();
  for (const sight of all.some(({ fault }) => fault) ? all.toReversed() : []) {
    const { record, fault } = sight;
    const names = place.map((_, at) => record.namesAt(at === 0 ? ['payload'] : place.slice(0, at)));
    const shape = JSON.stringify([fault, [...record.kind], names]);
    if (!shapes.has(shape)) shapes.set(shape, []);
    shapes.get(shape)!.push(sight);
  }
  const having = [...shapes.values()].filter(([one]) => !one!.fault);
  const successors = new Map<Sight, Successor[]>();
  for (const lacking of shapes.values()) {
    const { record, fault, depth } = lacking[0]!;
    const ofKind = fault ? having.filter(([old]) => areOfOneKind(old!.record, record)) : [];
    const envelopes = fault === 'missing' && ofKind.length > 0 ? envelopesIn(record, place, depth) : [];
    for (const olds of ofKind.slice(0, SHAPES_MAX)) {
      const found =
        fault === 'unreadable' ? [] : successorsIn([olds[0]!.record, record], place, depth, envelopes, oldValues);
      for (const sight of found ? [...olds, ...lacking] : [])
        if (!successors.get(sight)?.length) successors.set(sight, found!);
    }
  }
  return { sights: all.filter((sight) => successors.has(sight)), successors };
}

type Change = Pick<Drift, 'change' | 'successor' | 'either' | 'isMoved'> & { readonly isProven: boolean };

function absenceOf(
  place: Place,
  { record, depth }: Sight,
  found: Successor[],
  recursAt: (to: Place) => boolean,
): Change {
  const proven = found.filter(
    ({ place: to }) =>
      bareName(to.at(-1)) === bareName(place.at(-1)) ||
      // Any two flags have the same values. But the rows of a table all have the same columns.
      (typeOf(record.at(to)) !== 'a boolean' && recursAt(to)) ||
      (found.length === 1 && IMAGES.includes(place.at(-2)!)),
  );
  const { place: to, isMoved = false } = proven[0] ?? found[0] ?? {};
  const change = `lack ${quoted(place)}${to ? `, which may now be ${quoted(to)}` : ''}`;
  if (to === undefined) return { change, isMoved, isProven: false };
  const names = to.slice(1).filter((step) => typeof step === 'string');
  const isWritable = proven.length === 1 && typeof place[depth] === 'string' && !place.includes(0);
  const either = `(has(${placeText(place.slice(0, depth + 1))}) ? ${placeText(place)} : ${placeText(to)})`;
  const successor = { place: to, listed: listedText(to[0] as RecordPart, names) };
  return { change, successor, either: isWritable ? either : undefined, isMoved, isProven: proven.length > 0 };
}

function otherFormOf(
  place: Place,
  old: DecodedRecord,
  { record, fault }: Sight,
  recursAt: (to: Place) => boolean,
): Change {
  if (fault === 'unreadable')
    return { change: `can't be decoded, so ${quoted(place)} isn't found`, isMoved: true, isProven: false };
  const [was, is] = [old, record].map((one) => (fault === 'type' ? typeOf : formatOf)(one.at(place)));
  const change = `have ${is} in ${quoted(place)}, where earlier ones had ${was}`;
  // MongoDB writes a long as {"$numberLong": "7"}.
  const names = record.namesAt(place);
  const inner = names.length === 1 ? [...place, names[0]!] : place;
  const isProven = fault === 'type' && recursAt(inner);
  const [field, value] = [placeText(place), placeText(inner)];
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

function quoted(place: Place): string {
  return `\`${shown(placeText(place))}\``;
}
