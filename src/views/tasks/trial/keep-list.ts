/**
 * Writes the `keep` list that delivers the fields which a view delivers today, and no field that the producer adds. The
 * fields come from the latest schema and from the records of a trial, which is a dry run of the view.
 *
 * Invariants:
 * - The list delivers nothing that the view's present lists don't, so giving it to a view needs no `widen`.
 * - It leads into a value only if the view does so today, or if the value was always a plain object. So it makes no
 *   record `not_rewritable`.
 * - It names no key of a map, because such a key is data.
 */
import { LISTED_PATHS_MAX } from '../../../core/limits/rewrite-limits.js';
import { Refusal } from '../../../core/error-codes.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake } from '../../../api/findings.js';
import type { RecordPart } from '../../../engine/rewrite/field-rule.js';
import { ANY_DEPTH, EVERY_KEY, type Step } from '../../../engine/rewrite/listed-path.js';
import { listedText, pathsOf, type RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { findKeptWhole, findMasksInside, lacksKeep } from '../../../engine/scan/plan/unlisted-fields.js';
import { type Field, FIELDS_MAX, isAt } from './field-tree.js';
import type { Effects } from './effects.js';
import type { Versions } from './former-names.js';
import { wholeListAdvice } from './list-advice.js';
import { type FoundEvents, withSameColumns } from './row-versions.js';

/** What the list needs of a trial's results. */
interface TrialFound extends FoundEvents, Readonly<Record<'ofSchema' | 'ofMatches' | 'ofRejected', Effects>> {
  readonly seen: SeenFields | undefined;
  readonly versions: Versions;
  readonly isCut: boolean;
}

/** A field that the view delivers. */
interface SeenField {
  /** By name, or by `EVERY_KEY` for the values of a map. */
  readonly members: Map<Step, SeenField>;
  /** True if it can be something else than a plain object with a fixed set of fields. */
  isOpaque?: true;
  /** True if `hash` delivers it without `keep`. */
  isHashed?: true;
}

export interface SeenFields {
  readonly parts: Readonly<Record<RecordPart, SeenField>>;
  count: number;
  /** The parts that some record or the schema has. */
  readonly filled: Set<RecordPart>;
  hasRecords: boolean;
}

/** An object with more fields is probably a map. It is listed whole, unless it has a hidden field. */
const MEMBERS_MAX = 100;

/** Returns undefined if the lists need no other `keep`. */
export function startSeenFields(paths: readonly RecordPath[]): SeenFields | undefined {
  if (!lacksKeep(paths) && findKeptWhole(paths).length === 0) return undefined;
  const parts = { payload: { members: new Map() }, key: { members: new Map() }, headers: { members: new Map() } };
  return { parts, count: 0, filled: new Set(), hasRecords: false };
}

/**
 * Adds the delivered fields of a record or schema. `isTyped` is true for an Avro or Protobuf record whose types the
 * trial doesn't know. A Protobuf `Struct` then looks like a plain object, although no path can lead into it.
 */
export function noteSeenFields(
  seen: SeenFields,
  paths: readonly RecordPath[],
  fields: readonly Field[],
  isTyped: boolean = false,
): void {
  const hashed = paths.filter(({ list, steps }) => list === 'hash' && !steps.includes(ANY_DEPTH));
  const known = new Map<Field | undefined, SeenField>();
  for (const field of fields) {
    const { outer, part, steps, keySteps, contents, rule } = field;
    const step = keySteps.includes(steps.length - 1) ? EVERY_KEY : steps.at(-1)!;
    const one = outer === undefined ? seen.parts[part] : memberOf(seen, known.get(outer), step, field);
    if (one === undefined) continue;
    if (outer === undefined && contents.some(({ isEmpty }) => !isEmpty)) seen.filled.add(part);
    if (rule.action !== 'hash') known.set(field, one);
    else if (step !== EVERY_KEY && hashed.some((path) => isAt(path, field, false))) one.isHashed = true;
    // A number or boolean has no contents.
    const isScalar = contents.length === 0 && field.isFilled;
    const isPlain = contents.every(
      ({ members, isEmpty, isOpaque, mayBeText }) => (members ?? isEmpty) && !isOpaque && !mayBeText,
    );
    if (isScalar || !isPlain || (isTyped && outer !== undefined)) one.isOpaque = true;
  }
}

function memberOf(seen: SeenFields, outer: SeenField | undefined, step: Step, { rule }: Field): SeenField | undefined {
  if (outer === undefined || rule.action === 'hide') return undefined;
  if (!outer.members.has(step)) {
    // One more than the limit of a list shows that the object can't be listed.
    if (outer.members.size > LISTED_PATHS_MAX || ++seen.count > FIELDS_MAX) return undefined;
    outer.members.set(step, { members: new Map() });
  }
  return outer.members.get(step);
}

/**
 * Returns a finding with the list, or nothing if the fields are unknown or too many. `http/check/keep-findings.ts` adds
 * what is wrong, which needs no trial. `isRewritable` is false for a codec whose payloads can only be kept whole.
 */
export function keepListFindings(found: TrialFound, paths: readonly RecordPath[], isRewritable: boolean): Finding[] {
  const { seen, ofSchema, ofMatches, ofRejected, versions } = found;
  if (seen === undefined || !(found.knowsPayload || seen.hasRecords) || seen.count > FIELDS_MAX) return [];
  const leaks = new Set([
    ...[ofSchema, ofMatches.records > 0 ? ofMatches : ofRejected].flatMap(({ twins }) =>
      [...twins].flatMap(([path, { isLikelyLeak }]) => (isLikelyLeak ? path : [])),
    ),
    ...[...versions.histories.values()].flatMap(({ delivered }) => [...delivered]),
  ]);
  // If the fields of all nested objects make the list too long, those objects are listed whole.
  for (const entersObjects of found.isCut ? [false] : [true, false]) {
    const listed = new ListWriter(seen, withSameColumns(found, paths), entersObjects, isRewritable).write();
    const safe = listed.filter((path) => !leaks.has(path));
    if (!isValid(safe)) continue;
    // If one version of a row is now listed by its columns, the other can't stay whole.
    const same = withSameColumns(found, [...pathsOf({ keep: safe }), ...paths.filter(({ list }) => list !== 'keep')]);
    const keep = [...new Set(same.flatMap(({ list, text }) => (list === 'keep' && !leaks.has(text) ? text : [])))];
    if (!isValid(keep)) continue;
    const leftOut = listed.filter((path) => leaks.has(path));
    const hint =
      `To deliver today's fields, ${wholeListAdvice('keep', keep)}.` +
      (leftOut.length > 0 ? ` That leaves out ${leftOut.join(', ')}, where readers would get hidden data.` : '');
    return [{ ...mistake('keep_missing', hint), keep }];
  }
  return [];
}

function isValid(keep: readonly string[]): boolean {
  return unlessThrown(() => pathsOf({ keep }).length > 0, Refusal) ?? false;
}

class ListWriter {
  private readonly seen: SeenFields;
  private readonly paths: readonly RecordPath[];
  private readonly masks: readonly RecordPath[];
  private readonly entersObjects: boolean;
  private readonly isRewritable: boolean;

  constructor(seen: SeenFields, paths: readonly RecordPath[], entersObjects: boolean, isRewritable: boolean) {
    this.seen = seen;
    this.paths = paths;
    this.masks = paths.filter(({ list }) => list !== 'keep');
    this.entersObjects = entersObjects;
    this.isRewritable = isRewritable;
  }

  /** Returns an empty list if the fields of the payload should be listed, but are unknown. */
  write(): string[] {
    const { paths, seen } = this;
    const whole = findKeptWhole(paths);
    const kept = lacksKeep(paths) ? this.presentParts() : paths.filter(({ list }) => list === 'keep');
    const toReplace = lacksKeep(paths) ? kept : whole;
    const needsPayload = toReplace.some((path) => path.part === 'payload' && this.hasMasks(path));
    if (needsPayload && !seen.filled.has('payload')) return [];
    const listed = kept.flatMap((path) => {
      if (!toReplace.includes(path)) return path.text;
      const fields = path.steps.reduce(
        (outer, step) => outer.flatMap((one) => membersAt(one, step)),
        [seen.parts[path.part]],
      );
      return fields.flatMap((field) => this.pathsIn(field, path));
    });
    // An empty `keep` would be no list. A path of `hide` or `hash` in it delivers nothing more.
    const fallback = this.masks.filter(({ steps }) => !steps.includes(ANY_DEPTH)).map(({ text }) => text);
    return [...new Set(listed.length > 0 ? listed : fallback)];
  }

  /** Without any record, the key and the headers count as present, because the schema says nothing about them. */
  private presentParts(): RecordPath[] {
    const { parts, filled, hasRecords } = this.seen;
    const isPresent = {
      payload: true,
      key: !hasRecords || filled.has('key'),
      headers: !hasRecords || parts.headers.members.size > 0,
    };
    return (['payload', 'key', 'headers'] as const)
      .filter((part) => isPresent[part] && !this.masks.some((mask) => mask.part === part && mask.steps.length === 0))
      .map((part) => ({ list: 'keep', part, steps: [], text: listedText(part, []) }));
  }

  private pathsIn(field: SeenField, path: RecordPath): string[] {
    const { part, steps } = path;
    if (field.isHashed) return [];
    if (!this.hasMasks(path) && !this.mayEnter(field, path)) return [listedText(part, steps)];
    // An object that has only hidden fields is delivered empty, and stays so with the paths of those fields.
    if (field.members.size === 0 && part === 'payload' && steps.length > 0)
      return findMasksInside(path, this.masks).map(({ text }) => text);
    return [...field.members].flatMap(([step, member]) => this.pathsIn(member, { ...path, steps: [...steps, step] }));
  }

  /** True if the check would refuse this path in `keep`. */
  private hasMasks(path: RecordPath): boolean {
    return path.steps.at(-1) !== EVERY_KEY && findMasksInside(path, this.masks).length > 0;
  }

  private mayEnter({ members, isOpaque }: SeenField, { part, steps }: RecordPath): boolean {
    if (isOpaque || members.size === 0) return false;
    if (steps.length === 0) return part === 'headers' || (part === 'payload' && this.isRewritable);
    // The values of a map are entered only if a hidden path leads through the map.
    if (steps.at(-1) === EVERY_KEY) return true;
    return this.entersObjects && part === 'payload' && members.size <= MEMBERS_MAX && !members.has(EVERY_KEY);
  }
}

function membersAt({ members }: SeenField, step: Step): SeenField[] {
  return [...members].flatMap(([name, member]) =>
    name === step || name === EVERY_KEY || step === EVERY_KEY ? member : [],
  );
}
