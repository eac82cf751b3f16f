/**
 * Says where a Kafka group that reads through a filter could miss matches at its next start or rebalance
 * (docs/contract/lag.md). Kafka doesn't know a group's `auto.offset.reset`, so each warning says whom it concerns.
 */
import { listedPartitions } from '../core/partition-list.js';
import type { PlaceRisk, PlaceRisks } from '../wire/group-status.js';

export interface PlaceFacts {
  readonly id: number;
  /** The log's range, or undefined if it isn't known. */
  readonly range: { readonly start: number; readonly end: number } | undefined;
  readonly commit: number | undefined;
  /** True if the listener would send the group back to a floor. */
  readonly hasFloor: boolean;
  readonly isAssigned: boolean;
}

const LATEST = 'With auto.offset.reset=latest, the default of most clients,';
const ADVICE =
  'A group with auto.offset.reset=earliest loses nothing this way. To be safe, stop all its consumers and start them ' +
  'with that setting.';
const OLDER = 'It then gets the older matches there too.';
const UNKNOWN_LOGINS = 'unless it authenticates with Kerberos or an opaque token';
const FLOORS_LATER = `A plain restart gives it floors, ${UNKNOWN_LOGINS}, but that one restart can still skip matches.`;
const PAGE = 'See docs/contract/kafka-progress.md.';
const CHOICES = 'docs/operating/monitoring.md#a-group-that-may-miss-matches';
const UNPROTECTED = `Winnow's protection against this is off, because kafka.keep_place is false. For the choices, see ${CHOICES}`;

/** `keepsPlace` is the setting `kafka.keep_place`. */
export function risksOf(places: readonly PlaceFacts[], keepsPlace: boolean): PlaceRisks {
  const bare = places.filter(lacksPlace);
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
      // A group that has no place at all may never have run. And a reader of the base has no commit in an empty log.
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
  const partitions = keepsPlace ? overtaken.map(({ id }) => id) : [];
  const detail =
    `Retention has passed its commit on ${listedPartitions(partitions)}, which is usual when matches are rare. It ` +
    `goes on at the log's start, ${UNKNOWN_LOGINS}. Any match that retention removed unread is gone. ${PAGE}`;
  return {
    ...(risks.length > 0 && { may_miss: risks }),
    ...(partitions.length > 0 && { overtaken: { partitions, detail } }),
  };
}

export function lacksPlace({ commit, hasFloor }: PlaceFacts): boolean {
  return commit === undefined && !hasFloor;
}

function hasRecords({ range }: PlaceFacts): boolean {
  return range !== undefined && range.start < range.end;
}

function riskIn(
  reason: PlaceRisk['reason'],
  places: readonly PlaceFacts[],
  describe: (where: string) => string,
): PlaceRisk[] {
  const partitions = places.map(({ id }) => id);
  return places.length === 0 ? [] : [{ reason, partitions, detail: describe(listedPartitions(partitions)) }];
}
