/**
 * Says where a Kafka group that reads through a filter could miss matches at its next start or rebalance
 * (docs/operating/monitoring.md). Kafka doesn't know a group's `auto.offset.reset`, so each warning names the setting
 * that it applies to. A *floor* is the offset at which a group without a commit began a partition, the *listener* is
 * Winnow's Kafka proxy, and the *base* is a view's source topic.
 */
import type { StartNote } from '../../server/catalog/groups/start-note.js';
import { becomesCommit, unreadOf } from '../../server/catalog/groups/start-rules.js';
import { listedPartitions } from '../../api/partition-list.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import type { OffsetRisk, OffsetRisks } from '../../api/group-status.js';

export interface ResumeFacts {
  readonly id: number;
  /** The log's range, or undefined if it isn't known. */
  readonly range: { readonly start: number; readonly end: number } | undefined;
  readonly commit: number | undefined;
  readonly floor: number | undefined;
  /** What the listener saw at the last assignment. */
  readonly note: StartNote | undefined;
  readonly baseCommit: number | undefined;
  readonly isAssigned: boolean;
}

/** A Kafka group, and the view or topic that it reads. */
export interface RiskNames {
  readonly group: string;
  readonly topic: string;
}

const LATEST = 'With auto.offset.reset=latest, the default of most clients,';
const ADVICE =
  'A group with auto.offset.reset=earliest loses nothing this way. To be safe, stop all its consumers and start them ' +
  'with that setting.';
const OLDER = 'It then gets the older matches there too.';
const FLOORS_LATER = 'A plain restart gives it floors, but that one restart can still skip matches.';
const PAGE = 'See docs/contract/kafka-progress.md.';
const CHOICES = 'docs/operating/monitoring.md#a-group-that-may-miss-matches';
const UNPROTECTED = `Winnow's protection against this is off, because kafka.keep_place is false. For the choices, see ${CHOICES}`;

/** `keepsPlace` is the setting `kafka.keep_place`. */
export function risksOf(places: readonly ResumeFacts[], keepsPlace: boolean, names: RiskNames): OffsetRisks {
  const bare = places.filter(lacksResumeOffset);
  const overtaken = places.filter(({ commit, range }) => commit !== undefined && range && commit < range.start);
  const lacks = keepsPlace ? 'neither a commit nor a floor' : 'no commit';
  const cure = keepsPlace ? `${ADVICE} ${OLDER} ${FLOORS_LATER}` : `${ADVICE} ${OLDER}`;
  const skipsAll = `${LATEST} its next restart or rebalance skips the matches that it hasn't read there by then.`;
  const risks = [
    ...riskIn(
      'no_commit',
      bare.filter(({ isAssigned }) => isAssigned),
      (where) => `It reads ${where} with ${lacks}. ${skipsAll} ${cure}`,
    ),
    ...riskIn(
      'no_commit_unassigned',
      // A group with no offsets at all may never have run. And even without a filter, an empty log gets no commit.
      bare.length === places.length ? [] : bare.filter((place) => !place.isAssigned && hasRecords(place)),
      (where) =>
        `It has ${lacks} on ${where}, and no member is known to read there. ${LATEST} its next start skips the ` +
        `matches that it hasn't read there. ${ADVICE} ${OLDER}`,
    ),
    ...riskIn(
      'commit_below_start',
      keepsPlace ? [] : overtaken,
      (where) => `Retention has passed its commit on ${where}. ${skipsAll} ${ADVICE}`,
    ),
  ].map((risk) => ({ ...risk, detail: `${risk.detail} ${keepsPlace ? PAGE : UNPROTECTED}` }));
  const stranded = overtaken.filter(mayNotRecover);
  if (keepsPlace) for (const risk of risksWithoutEvidence(places, stranded, names)) risks.push(risk);
  const partitions = keepsPlace ? overtaken.filter((one) => !mayNotRecover(one)).map(({ id }) => id) : [];
  const detail =
    `Retention has passed its commit on ${listedPartitions(partitions)}, which is usual when matches are rare. It ` +
    `goes on at the log's start. Any match that retention removed unread is gone. ${PAGE}`;
  return {
    ...(risks.length > 0 && { may_miss: risks }),
    ...(partitions.length > 0 && { overtaken: { partitions, detail } }),
  };
}

/** The risks that remain with `kafka.keep_place` on. Each message ends in the command that fixes it. */
function risksWithoutEvidence(
  places: readonly ResumeFacts[],
  stranded: readonly ResumeFacts[],
  { group, topic }: RiskNames,
): OffsetRisk[] {
  const named = `--group=${shellWord(group)}`;
  const commit = `winnow kafka commit-floors ${named} --topic=${shellWord(topic)} --auto-offset-reset latest`;
  const unproven = places.filter(lacksEvidence);
  const cause = unproven.some(({ note }) => note?.evidence === 'by time')
    ? 'its client starts at a time, as with auto.offset.reset=by_duration'
    : "its client wasn't seen to start at the log's start or end. That lasts a moment after an assignment, or until its next " +
      'restart if it was reading before it got the floor. It lasts for good ' +
      'with Kerberos, an opaque token, or an IAM key that changes with each connection';
  const describe = (where: string): string =>
    `It has no commit on ${where}, and ${cause}. Without auto.offset.reset=earliest, its next start can skip ` +
    `the matches that arrive until then. ${PAGE} To prevent that, let it catch up, stop its consumers, keep their settings, and run: ${commit}`;
  const switched = places.filter(mayHaveSkipped);
  const first = switched[0]?.note?.unread;
  return [
    ...riskIn(
      'start_unproven',
      unproven.filter(({ isAssigned }) => isAssigned),
      describe,
    ),
    ...riskIn(
      'start_unproven_unassigned',
      unproven.filter(({ isAssigned }) => !isAssigned),
      describe,
    ),
    ...riskIn(
      'commit_below_start',
      stranded,
      (where) =>
        `Retention has passed its commit on ${where}, and Winnow can't be sure to lead its client to the log's start: ` +
        `it doesn't know the library, or can't tell its principal. ${LATEST} its next start can skip matches. ` +
        `auto.offset.reset=earliest ends that for good. ${PAGE} Or stop its consumers, and before each start run: ${commit}`,
    ),
    ...riskIn(
      'skipped_at_switch',
      switched,
      (where) =>
        `It has moved from the base without its offsets, and may have skipped matches in ${where}, such as those from ` +
        `offset ${first!.from} on in partition ${switched[0]!.id}, up to ${first!.to}. Only if it doesn't need them, delete its ` +
        'commits on the base. To read them, and the later matches again, stop its ' +
        `consumers and run: ${commandText('winnow view copy-offsets', [topic], named, '--overwrite')}`,
    ),
  ];
}

export function lacksResumeOffset({ commit, floor }: ResumeFacts): boolean {
  return commit === undefined && floor === undefined;
}

/**
 * True if the group has a floor, but wasn't seen to start at the log's start or end. A floor protects only a client
 * that resets to the end, and that the listener recognizes on its next connection.
 */
export function lacksEvidence({ floor, range, note }: ResumeFacts): boolean {
  if (floor === undefined || (range !== undefined && becomesCommit(note, floor, range.start))) return false;
  return note?.evidence !== 'end' && note?.evidence !== 'log start';
}

/** True if the group may have skipped records when it switched to the view, and hasn't read them on the base since. */
function mayHaveSkipped({ note, commit, baseCommit = Infinity, range }: ResumeFacts): boolean {
  return Math.max(baseCommit, range?.start ?? 0) < (unreadOf(note, commit)?.to ?? 0);
}

function mayNotRecover({ note }: ResumeFacts): boolean {
  return note?.recovery === 'unknown';
}

function hasRecords({ range }: ResumeFacts): boolean {
  return range !== undefined && range.start < range.end;
}

function riskIn(
  reason: OffsetRisk['reason'],
  places: readonly ResumeFacts[],
  describe: (where: string) => string,
): OffsetRisk[] {
  const partitions = places.map(({ id }) => id);
  return places.length === 0 ? [] : [{ reason, partitions, detail: describe(listedPartitions(partitions)) }];
}
