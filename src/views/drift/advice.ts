/** Describes a schema drift (a change in the records that affects a filter's fields) for a view's or group's status. */
import { hidesFields, tableFormOf } from '../../core/options/filter-options.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import type { DriftMembers, PastDrift, SchemaDrift } from '../../api/group-status.js';
import { changeSteps, rewindSteps, suggestFilter, suggestHide, timeText } from './repair-steps.js';
import { isLeak, isOpen, type StoredDrift } from './stored-drift.js';
import type { WatchedFilter } from './watched-filters.js';

const WITHHELD: SchemaDrift = {
  detail: 'The newest records have changed in a field that is tested or hidden.',
  steps: ['To see which, you need filter:read here, and a permission on the topic that has the records.'],
};

export const WHY_WITHHELD =
  'To see why, you need filter:read here, and a permission on the topic that has the records.';

/** The most changes that a status names. Wrapping the records in an envelope would change every field. */
const CHANGES_SHOWN = 4;

const ENDINGS: Readonly<Record<PastDrift['ended_by'], string>> = {
  repair: 'a change of the definition',
  producer: "the producer's return to the old form",
  acceptance: 'its acceptance',
};

/**
 * Builds the status members. Without `hasDetails`, they name no field, offset or time. `filter` is undefined if it can't be
 * compiled now.
 */
export function driftMembersOf(
  filter: WatchedFilter | undefined,
  drifts: readonly StoredDrift[],
  hasDetails: boolean,
): DriftMembers {
  if (filter === undefined)
    return drifts.some(({ end }) => !end) ? { schema_drift: { detail: WITHHELD.detail, steps: [] } } : {};
  const open = drifts.filter((drift) => isOpen(filter, drift));
  const stop = hasStopped(filter, open) && { stops_delivery: true as const };
  if (!hasDetails) return open.length > 0 ? { schema_drift: { ...WITHHELD, ...stop } } : {};
  const past = drifts.filter((drift) => !open.includes(drift)).map((drift) => pastDriftOf(filter, drift));
  const warning = warningOf(filter, open);
  return { ...(warning && { schema_drift: { ...warning, ...stop } }), ...(past.length > 0 && { past_drifts: past }) };
}

/** The same rule as in `leak-guard.ts`, which stops the view. */
function hasStopped({ view, spec }: WatchedFilter, open: readonly StoredDrift[]): boolean {
  return view?.private === true && hidesFields(spec) && open.some(isLeak);
}

function pastDriftOf(filter: WatchedFilter, drift: StoredDrift): PastDrift {
  const { topic, binding } = filter;
  const { field, change, timeMs, ranges, hasMoreRanges } = drift;
  // A drift without `end` was repaired just now: the watch stores that only in its next round.
  const { by, atMs } = drift.end ?? { by: 'repair', atMs: binding.bound_at_micros / 1000 };
  const rangeTexts = ranges.map(
    ({ partition_id, offset, end_offset }) =>
      `${offset} ${end_offset === undefined ? 'and later' : `to ${end_offset - 1}`} of partition ${partition_id}`,
  );
  const harm = isLeak(drift) ? 'The hidden field may have been delivered' : 'Matches may have been missed';
  // Advise a rewind only if the producer went back to the old format. After a repair, that command has printed one.
  const [rewind] = by === 'producer' ? rewindSteps(filter, timeMs) : [];
  const recovery = rewind ? ` A filter finds those matches only if it reads both forms. ${rewind}` : '';
  const lacksRepair = rewind !== undefined && isOpen(filter, { ...drift, end: undefined });
  const suggested = lacksRepair && suggestFilter(filter, [drift]);
  return {
    field,
    detail:
      `${timeMs > 0 ? `From ${timeText(timeMs)}, records` : 'Records'} of ${topic} were found to ${change.replace(/^can't be/, 'not be')}. ` +
      `The warning ended at ${timeText(atMs)} with ${ENDINGS[by]}. ` +
      `${harm} at offsets ${rangeTexts.join(', ')}${hasMoreRanges ? ', and in more partitions' : ''}.${recovery}`,
    ...(rewind && { remedy: { cli: ` ${rewind}`, console: '' } }),
    ...(isLeak(drift) && { only_hidden: true }),
    ...(suggested && { suggested_filter: suggested }),
    ended_by: by,
    ...(timeMs > 0 && { at_micros: timeMs * 1000 }),
    ended_at_micros: Math.round(atMs * 1000),
    ranges,
  };
}

function acceptCommand({ key, view }: WatchedFilter, fields: readonly string[]): string {
  const flags = fields.map((field) => `--field ${shellWord(field)}`);
  return view
    ? commandText('winnow view accept-drift', [view.name], ...flags)
    : commandText('winnow group accept-drift', [key.stream, key.topic, key.group], ...flags);
}

function warningOf(filter: WatchedFilter, open: readonly StoredDrift[]): SchemaDrift | undefined {
  const [tested, hidden] = [open.filter((drift) => !isLeak(drift)), open.filter(isLeak)];
  const drifts = [...hidden, ...tested];
  const [first] = drifts.toSorted((a, b) => a.timeMs - b.timeMs);
  if (first === undefined) return undefined;
  const { partition, offset, timeMs } = first;
  const changes = [...new Set(drifts.map(({ change }) => change))].slice(0, CHANGES_SHOWN);
  const fields = [...new Set(drifts.map(({ field }) => field))];
  const sentences = [
    `The newest records of ${filter.topic} ${changes.join('; and they ')}.`,
    `That began near offset ${offset} of partition ${partition}${timeMs > 0 ? `, at ${timeText(timeMs)}` : ''}.`,
    hidden.length > 0 && 'A hidden field may now be delivered under another name.',
    hasStopped(filter, open) && 'So the view has stopped, and its readers wait.',
    tested.length > 0 && 'The filter may miss matches, or select wrong records.',
    tested.length > 0 &&
      tableFormOf(filter.revision.beside) === 'upsert' &&
      'Readers may get tombstones for valid rows.',
  ];
  const [suggested, hide] = [suggestFilter(filter, tested), suggestHide(filter, hidden)];
  return {
    detail: sentences.filter(Boolean).join(' '),
    steps: [...changeSteps(filter, tested, hidden), ...(tested.length > 0 ? rewindSteps(filter, timeMs) : [])],
    fields,
    ...(tested.length === 0 && { only_hidden: true }),
    ...(suggested && { suggested_filter: suggested }),
    ...(hide && { suggested_hide: hide }),
    partition_id: partition,
    offset,
    ...(timeMs > 0 && { at_micros: timeMs * 1000 }),
    accept_command: acceptCommand(filter, fields),
  };
}
