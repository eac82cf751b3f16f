/**
 * Logs when a group or view gets stuck at a record that its filter can't evaluate, and when it continues.
 *
 * One record can stop a thousand views. Only the first, second, tenth, hundredth and thousandth are logged then, and
 * the field `views` says how many there are so far.
 */
import type { FaultEvent, GroupKey } from '../catalog/catalog.js';
import type { Clock } from '../../core/clock.js';
import { WARNING_REPEAT_MS } from '../../core/limits/fetch-limits.js';
import { NOTES_KEPT } from '../../core/limits/status-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { groupAdvice } from '../../core/record/fault-advice.js';
import { isViewKey, kindOf, namesOf } from '../../core/view-key.js';
import type { Warn } from './group-tallies.js';

export interface FaultLogOptions {
  readonly log: Record<'info' | 'warn', Warn>;
  readonly clock: Clock;
  /** Returns a view's source topic, or undefined if the view isn't known yet. */
  readonly baseOf: (view: GroupKey) => string | undefined;
}

export class FaultLog {
  readonly #options: FaultLogOptions;
  readonly #recent = new RecentlyUsed<{ readonly views: number; readonly untilMs: number }>(NOTES_KEPT, Infinity);

  constructor(options: FaultLogOptions) {
    this.#options = options;
  }

  write(event: FaultEvent): void {
    const { log } = this.#options;
    const { group, fault, isStuck } = event;
    const views = isViewKey(group) ? this.#count(event) : 1;
    if (views > 2 && !Number.isInteger(Math.log10(views))) return;
    const { partition_id, offset, reason, schema_id, schema_guid, detail } = fault;
    const fields = { ...namesOf(group), partition_id, offset, reason, ...(views > 1 && { views }) };
    const kind = kindOf(group);
    if (!isStuck) return log.info(fields, `${kind} goes on`);
    const skip = `To go past the record, run "winnow ${kind} skip"${views > 1 ? ' with --all-views' : ''}.`;
    const advice = groupAdvice([fault], skip, { kind }).join(' ') || undefined;
    log.warn({ ...fields, schema_id, schema_guid, detail, advice }, `${kind} is stuck`);
  }

  /** Returns how many views have had this event. The count restarts after a minute without the event. */
  #count({ group, fault: { partition_id, offset, reason }, isStuck }: FaultEvent): number {
    const { baseOf, clock } = this.#options;
    const key = JSON.stringify([baseOf(group) ?? group, partition_id, offset, reason, isStuck]);
    const before = this.#recent.get(key);
    const views = before !== undefined && clock.nowMs() < before.untilMs ? before.views + 1 : 1;
    this.#recent.set(key, { views, untilMs: clock.nowMs() + WARNING_REPEAT_MS }, 0);
    return views;
  }
}
