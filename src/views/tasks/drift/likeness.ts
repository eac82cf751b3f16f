/**
 * Says whether a record that lacks a field is a new form of one that has it, or just another kind of event.
 *
 * Two records are alike if they have nearly the same member names at each level of the field's path (`place`). The
 * field may have been renamed, or moved into or out of an *envelope* (a wrapping object). If a whole object has
 * disappeared, the record is another kind of event.
 */
import { bareName, type DecodedRecord, textOf, typeOf } from './decoded-record.js';
import type { RecordFieldPath } from './drift-task.js';

/** Where the field may be now. */
export interface Successor {
  readonly place: RecordFieldPath;
  /** True if it has moved together with the fields around it. */
  readonly isMoved: boolean;
}

/** The share of an object's members that may differ. The second applies if the new field has the old field's values. */
const [DIFFERENT_SHARE, DIFFERENT_SHARE_IF_RECURRING] = [1 / 6, 1 / 3];

/** As in `json(payload).data.order`. */
const ENVELOPE_DEPTH_MAX = 3;

/**
 * Finds new envelopes. `now` has only the first `depth` steps of `place`. Returns the paths below those steps under
 * which the remaining steps exist, such as `payload.data` if `payload.region` is now `payload.data.region`.
 */
export function envelopesIn(now: DecodedRecord, place: RecordFieldPath, depth: number): RecordFieldPath[] {
  const rest = place.slice(depth);
  return now
    .listPathsBelow(place.slice(0, depth), ENVELOPE_DEPTH_MAX)
    .filter(({ place: envelope, value }) => !envelope.includes(0, depth) && now.at(rest, value) !== undefined)
    .map((one) => one.place);
}

/**
 * Compares a record that has the field (`old`) with one that has only the first `depth` steps of its path (`now`).
 * Returns undefined if they aren't alike, and else the field's successors, if any. `isTaken` is true for a path that
 * can't be a successor. `hiddenNames` is given for a hidden field: the members with those names may have been renamed
 * too, without making the records less alike.
 */
export function successorsIn(
  [old, now]: readonly [DecodedRecord, DecodedRecord],
  place: RecordFieldPath,
  depth: number,
  envelopes: readonly RecordFieldPath[],
  oldValues: ReadonlySet<string | undefined>,
  isTaken: (to: RecordFieldPath) => boolean,
  hiddenNames?: RecordFieldPath,
): Successor[] | undefined {
  const [holder, rest] = [place.slice(0, depth), place.slice(depth)];
  const haveSimilarMembers = (
    was: RecordFieldPath,
    is: RecordFieldPath,
    share = DIFFERENT_SHARE_IF_RECURRING,
    ...ignored: RecordFieldPath
  ): boolean => {
    const [before, after] = [old.bareNamesAt(was), now.bareNamesAt(is)];
    const passed = ignored.map(bareName);
    const lacking = (some: ReadonlySet<string>, other: ReadonlySet<string>): string[] =>
      [...some].filter((name) => !other.has(name) && !passed.includes(name));
    const [removed, added] = [lacking(before, after), lacking(after, before)];
    const renamed = Math.min(
      removed.filter((name) => hiddenNames?.some((one) => bareName(one) === name)).length,
      added.length,
    );
    return Math.max(removed.length, added.length) - renamed <= share * Math.max(before.size, after.size);
  };
  const isAlikeAround = (to?: RecordFieldPath): boolean => {
    const recurs = to !== undefined && oldValues.has(textOf(now.at(to)));
    const share = recurs ? DIFFERENT_SHARE_IF_RECURRING : DIFFERENT_SHARE;
    const levels = place.slice(1, depth + 1).map((_, at) => place.slice(0, at + 1));
    if (place[0] !== 'payload') levels.push(['payload']);
    return levels.every((level) => haveSimilarMembers(level, level, share, ...rest.slice(0, 1), to?.[depth] ?? null));
  };
  const type = typeOf(old.at(place));
  const isNew = (to: RecordFieldPath): boolean =>
    now.at(to) !== undefined &&
    old.at(to) === undefined &&
    !isTaken(to) &&
    (type === undefined || (typeOf(now.at(to)) ?? type) === type);

  if (rest.length === 0) return isAlikeAround(place) ? [] : undefined;
  const found: Successor[] = [];
  const oldNames = new Set(old.namesAt(holder));
  for (const name of now.namesAt(holder).filter((one) => !oldNames.has(one))) {
    const to = [...holder, name, ...rest.slice(1)];
    if (isNew(to) && haveSimilarMembers([...holder, rest[0]!], [...holder, name]) && isAlikeAround(to))
      found.push({ place: to, isMoved: rest.length > 1 });
  }
  // `{number, pull_request: {…}}` and `{milestone: {number, …}}` are two kinds of events, although both have `number`.
  const replacesObject = (envelope: RecordFieldPath): boolean =>
    [...oldNames].some(
      (name) =>
        name !== rest[0] &&
        typeOf(old.at([...holder, name])) === 'an object' &&
        [holder, envelope].every((outer) => now.at([...outer, name]) === undefined),
    );
  // For a hidden field, a false alarm costs less than a missed leak.
  const isHidden = hiddenNames !== undefined;
  for (const envelope of envelopes) {
    const to = [...envelope, ...rest];
    if (!isNew(to)) continue;
    const isMoved = haveSimilarMembers(holder, envelope);
    const mayHaveMovedAlone = rest.length === 1 && isAlikeAround(to) && (isHidden || !replacesObject(envelope));
    if (isMoved || mayHaveMovedAlone) found.push({ place: to, isMoved });
  }
  for (let cut = 1; cut < rest.length; cut += 1) {
    const to = [...holder, ...rest.slice(cut)];
    if (isNew(to) && haveSimilarMembers(place.slice(0, depth + cut), holder)) found.push({ place: to, isMoved: true });
  }
  const isDropped = rest.length === 1 && type !== 'an object' && isAlikeAround();
  return found.length > 0 || isDropped ? found : undefined;
}
