/**
 * Says whether a record that lacks a field is a new form of one that has it, or just another kind of event.
 *
 * Two records are alike if they name the same kind, and have nearly the same members on the way to the field. The field
 * may have a new name, or lie in an envelope that has come or gone. A whole object that is gone means another kind.
 */
import { type DecodedRecord, textOf, typeOf } from './decoded-record.js';
import type { Place } from './drift-task.js';

/** Where the field may be now. */
export interface Successor {
  readonly place: Place;
  /** True if it has moved together with the fields around it. */
  readonly isMoved: boolean;
}

/** The share of an object's members that may differ. If the field's old values recur, more may. */
const [DIFFERENT_SHARE, DIFFERENT_SHARE_IF_RECURRING] = [1 / 6, 1 / 3];

/** As in `json(payload).data.order`. */
const ENVELOPE_DEPTH_MAX = 3;

/** `orderId` and `order_id` are one name. */
export function bareName(step: Place[number] | undefined): string {
  return String(step).toLowerCase().replaceAll(/[._-]/g, '');
}

export function areOfOneKind(old: DecodedRecord, now: DecodedRecord): boolean {
  for (const [place, value] of old.kind) if ((now.kind.get(place) ?? value) !== value) return false;
  return true;
}

/**
 * `now` has only the first `depth` steps of the place. Returns undefined if the records aren't alike, and else the
 * field's successors, if it has any.
 */
export function successorsIn(
  [old, now]: readonly [DecodedRecord, DecodedRecord],
  place: Place,
  depth: number,
  oldValues: ReadonlySet<string | undefined>,
): Successor[] | undefined {
  const [holder, rest] = [place.slice(0, depth), place.slice(depth)];
  const areTwins = (was: Place, is: Place, share = DIFFERENT_SHARE_IF_RECURRING, ...ignored: Place): boolean => {
    const [before, after] = [new Set(old.namesAt(was).map(bareName)), new Set(now.namesAt(is).map(bareName))];
    const passed = ignored.map(bareName);
    const lacking = (some: Set<string>, other: Set<string>): number =>
      [...some].filter((name) => !other.has(name) && !passed.includes(name)).length;
    return Math.max(lacking(before, after), lacking(after, before)) <= share * Math.max(before.size, after.size);
  };
  const isAlikeAround = (to?: Place): boolean => {
    const recurs = to !== undefined && oldValues.has(textOf(now.at(to)));
    const share = recurs ? DIFFERENT_SHARE_IF_RECURRING : DIFFERENT_SHARE;
    const levels = place.slice(1, depth + 1).map((_, at) => place.slice(0, at + 1));
    if (place[0] !== 'payload') levels.push(['payload']);
    return levels.every((level) => areTwins(level, level, share, ...rest.slice(0, 1), to?.[depth] ?? null));
  };
  const type = typeOf(old.at(place));
  const isNew = (to: Place): boolean =>
    now.at(to) !== undefined &&
    old.at(to) === undefined &&
    (type === undefined || (typeOf(now.at(to)) ?? type) === type);

  if (rest.length === 0) return isAlikeAround() ? [] : undefined;
  const found: Successor[] = [];
  for (const name of now.namesAt(holder)) {
    const to = [...holder, name, ...rest.slice(1)];
    if (isNew(to) && areTwins([...holder, rest[0]!], [...holder, name]) && isAlikeAround(to))
      found.push({ place: to, isMoved: rest.length > 1 });
  }
  for (const envelope of now.placesBelow(holder, ENVELOPE_DEPTH_MAX)) {
    const to = [...envelope, ...rest];
    if (envelope.includes(0, depth) || !isNew(to)) continue;
    const isMoved = areTwins(holder, envelope);
    if (isMoved || (rest.length === 1 && isAlikeAround(to))) found.push({ place: to, isMoved });
  }
  for (let cut = 1; cut < rest.length; cut += 1) {
    const to = [...holder, ...rest.slice(cut)];
    if (isNew(to) && areTwins(place.slice(0, depth + cut), holder)) found.push({ place: to, isMoved: true });
  }
  const isDropped = rest.length === 1 && type !== 'an object' && isAlikeAround();
  return found.length > 0 || isDropped ? found : undefined;
}
