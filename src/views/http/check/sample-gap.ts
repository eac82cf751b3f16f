/** Decides whether a filter check has sampled enough records to count as done. */
import { faultText, maySkip } from '../../../core/record/fault-advice.js';
import type { RangeRead } from '../../../api/preview.js';

/** The fewest records for a trial of a view. With 100, a leak in one of 30 records shows with a chance of 97 %. */
export const RECORDS_MIN = 100;

const TRY_AGAIN = 'Try again when the service and the broker are less busy.';

/** Returns why the sample is incomplete, or undefined if it is good enough. */
export function whySampleIncomplete({ sample, stop, fault, examined }: RangeRead): string | undefined {
  const [problem] = sample?.problems ?? [];
  if (problem !== undefined) return `Partition ${problem.partition}: ${problem.detail}`;
  if (fault?.reason === 'schema_pending')
    return `A schema is missing (${faultText({ ...fault, reason: fault.reason })}).`;
  if (examined > 0 || stop === 'end_of_visible') return undefined;
  if (fault !== undefined)
    return maySkip({ ...fault, reason: fault.reason ?? '' }) ? 'The first one stops it.' : undefined;
  return `None was read in time. ${TRY_AGAIN}`;
}

/** Like {@link whySampleIncomplete}, but a trial of a view looks for rare leaks, so it also needs RECORDS_MIN records. */
export function whyTrialIncomplete(trial: RangeRead): string | undefined {
  const { stop, examined } = trial;
  const isCutShort = (stop === 'deadline' || stop === 'cancelled') && examined < RECORDS_MIN;
  return (
    whySampleIncomplete(trial) ??
    (isCutShort ? `The time ran out after only ${examined} of them. ${TRY_AGAIN}` : undefined)
  );
}

/**
 * Chooses whose hints the check reports. A trial's hints quote no hidden field, so they are preferred. But a trial that
 * ends early lacks the newest records, and so would report that no record has a field that was just renamed.
 */
export function replyWithHints<
  Reply extends RangeRead & { readonly hints?: readonly string[] },
  Trial extends RangeRead,
>(preview: Reply, trial: Trial | undefined): Reply | Trial {
  return trial === undefined || (trial.examined < preview.examined && !preview.hints?.length) ? preview : trial;
}
