/**
 * Keeps schema drift (a changed producer) apart from a run of another kind of event with nearly the same members. Here
 * a `place` is a field's path, and a *word* is a string value without digits, which may name a kind.
 *
 * The filters say what a kind is: `verb == "update"` makes each value of `verb` a kind. Where they don't, the records
 * can: if all records with the field have `type: "order"`, and all without it have `type: "refund"`, these are two
 * kinds. Each field is weighed by itself, because a sample has few pairs of records that agree in many fields at once.
 */
import { type DecodedRecord, isFilled, textOf, withoutVersion } from './decoded-record.js';
import type { RecordFieldPath } from './drift-task.js';

/** A record, and what is wrong with the checked field in it. `fault` is undefined if the field is as expected. */
interface CheckedRecord {
  readonly record: DecodedRecord;
  readonly fault: string | undefined;
}

/** A field whose values occur less often than this on average is an id, even if a filter compares it. */
const REPEATS_MIN = 4;

/** Words are sought as deep as Kafka Connect's `payload.source.table`, and at most this many per record. */
const [WORD_DEPTH, WORD_PATHS_MAX] = [4, 32];

/**
 * A word that no filter compares names a kind if it occurs only with, or only without, a fault, and the probability of
 * that happening by chance is below this.
 */
const ONE_SIDED_CHANCE = 1e-3;

/**
 * Keeps the records whose kind occurs both with and without a fault in the field at `judged`. `movedTo` returns the
 * field's new place in a record whose members have all moved, such as into an envelope.
 */
export function keepSharedKinds<One extends CheckedRecord>(
  all: readonly One[],
  judged: RecordFieldPath,
  kinds: readonly RecordFieldPath[],
  movedTo: (one: One) => RecordFieldPath | undefined,
): One[] {
  const old = all.findLast(({ fault }) => !fault)?.record;
  const words = (old?.listPathsBelow([], WORD_DEPTH) ?? []).filter(({ value }) => isWord(textOf(value)));
  const places = [...kinds, ...words.slice(0, WORD_PATHS_MAX).map(({ place }) => place)];
  const others = new Set<One>();
  for (const place of new Map(places.map((one) => [JSON.stringify(one), one])).values()) {
    if (startsWith(place, judged)) continue;
    const byValue = new Map<string, One[]>();
    for (const one of all) {
      const now = pathAfterMove(place, judged, movedTo(one));
      const value = now && one.record.at(now);
      const text = isFilled(value) ? textOf(value) : undefined;
      if (text === undefined) continue;
      const kind = withoutVersion(text);
      byValue
        .set(kind, byValue.get(kind) ?? [])
        .get(kind)!
        .push(one);
    }
    const valued = [...byValue.values()].flat();
    const lackingShare = valued.filter(({ fault }) => fault).length / valued.length;
    if (lackingShare === 0 || lackingShare === 1) continue;
    const isCompared = kinds.some((kind) => startsWith(kind, place)) && byValue.size * REPEATS_MIN <= valued.length;
    for (const [kind, group] of byValue) {
      const isLacking = group[0]!.fault !== undefined;
      if (group.some(({ fault }) => (fault !== undefined) !== isLacking)) continue;
      const chance = (isLacking ? lackingShare : 1 - lackingShare) ** (group.length - 1);
      if (isCompared || (isWord(kind) && chance < ONE_SIDED_CHANCE)) for (const one of group) others.add(one);
    }
  }
  return all.filter((one) => !others.has(one));
}

/** A text with digits is more likely an id, a time or a host, and those change without a change of kind. */
function isWord(text: string | undefined): boolean {
  return text !== undefined && /^\D+$/.test(withoutVersion(text));
}

/**
 * Maps a path after a move: if `region` has moved to `data.region`, `type` is now `data.type`. Returns undefined for a
 * member of an envelope that was removed.
 */
function pathAfterMove(
  place: RecordFieldPath,
  from: RecordFieldPath,
  to: RecordFieldPath | undefined,
): RecordFieldPath | undefined {
  if (to === undefined) return place;
  const shared = from.toReversed().findIndex((step, at) => step !== to.at(-1 - at) || at === from.length - 1);
  const [was, is] = [from.slice(0, from.length - shared), to.slice(0, to.length - shared)];
  if (startsWith(place, was)) return [...is, ...place.slice(was.length)];
  return startsWith(place, is) ? undefined : place;
}

function startsWith(place: RecordFieldPath, start: RecordFieldPath): boolean {
  return start.every((step, at) => step === place[at]);
}
