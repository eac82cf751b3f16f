/** Says what a drift means for one view or group. */
import { tableFormOf } from '../core/options/filter-options.js';
import { covers, pathsOf, touches } from '../scan/plan/field-lists.js';
import type { SchemaDrift } from '../wire/group-status.js';
import { driftKey, type FoundDrift } from './partition-watch.js';
import { changeSteps, rewindSteps, timeText } from './repair-steps.js';
import type { WatchedFilter } from './watched-filters.js';

export const WITHHELD: SchemaDrift = {
  detail: 'The newest records have changed in a field that is tested or hidden.',
  steps: ['To see which, you need filter:read here, and a permission on the topic that has the records.'],
};

export const WHY_WITHHELD =
  'To see why, you need filter:read here, and a permission on the topic that has the records.';

/** The changes that a status names. An envelope changes every field. */
const CHANGES_SHOWN = 4;

/** False if the filter doesn't have the field with this `key`, allows for its new form, or isn't the drift's tenant's. */
export function isConcerned({ fields, spec, binding, view }: WatchedFilter, key: string, drift: FoundDrift): boolean {
  if (drift.tenant !== undefined && drift.tenant !== view?.tenant?.name) return false;
  const field = fields.get(key);
  if (field === undefined || (drift.isOpenEnded && binding.bound_at_micros / 1000 > drift.arrivedAtMs)) return false;
  const { successor } = drift;
  if (!('hidden' in field)) {
    const place = JSON.stringify(successor?.place);
    return ![...fields.values()].some((one) => 'place' in one && JSON.stringify(one.place) === place);
  }
  const paths = pathsOf(spec);
  const kept = paths.filter(({ list }) => list === 'keep');
  const [now] = pathsOf({ hide: [successor?.listed ?? field.hidden] });
  if (successor && paths.some((path) => path.list !== 'keep' && covers(path, now!))) return false;
  // `keep` lets a new name through only inside an object that it keeps whole.
  return kept.length === 0 || kept.some((path) => touches(now!, path) && path.steps.length < now!.steps.length);
}

/** `all` are the drifts of the filter's topic, by {@link driftKey}. */
export function driftOf(filter: WatchedFilter, all: ReadonlyMap<string, FoundDrift>): SchemaDrift | undefined {
  const [tested, hidden]: [FoundDrift[], FoundDrift[]] = [[], []];
  for (const [key, field] of filter.fields) {
    const drift = all.get(driftKey(key, filter.view?.tenant?.name)) ?? all.get(key);
    if (drift && isConcerned(filter, key, drift)) ('hidden' in field ? hidden : tested).push(drift);
  }
  const drifts = [...hidden, ...tested];
  const [first] = drifts.toSorted((a, b) => a.timeMs - b.timeMs);
  if (first === undefined) return undefined;
  const { partition, offset, timeMs } = first;
  const changes = [...new Set(drifts.map(({ change }) => change))].slice(0, CHANGES_SHOWN);
  const sentences = [
    `The newest records of ${filter.topic} ${changes.join('; and they ')}.`,
    `That began near offset ${offset} of partition ${partition}${timeMs > 0 ? `, at ${timeText(timeMs)}` : ''}.`,
    hidden.length > 0 && 'A hidden field may now be delivered under another name.',
    tested.length > 0 && 'The filter may miss matches, or select wrong records.',
    tested.length > 0 &&
      tableFormOf(filter.revision.beside) === 'upsert' &&
      'Readers may get tombstones for valid rows.',
  ];
  return {
    detail: sentences.filter(Boolean).join(' '),
    steps: [...changeSteps(filter, tested, hidden), ...(tested.length > 0 ? rewindSteps(filter, timeMs) : [])],
    fields: [...new Set(drifts.map(({ field }) => field))],
    partition_id: partition,
    offset,
    ...(timeMs > 0 && { at_micros: timeMs * 1000 }),
  };
}
