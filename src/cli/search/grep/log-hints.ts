/**
 * Collects hints that explain the result of a topic's search. Most are printed after the last input (`notes.ts`).
 *
 * For example, after a search without a match it reports that the topic is empty. If the topic isn't, its first records
 * go into the sample, which may show a misspelt field.
 */
import { hidesFields } from '../../../core/options/filter-options.js';
import type { SearchEnd } from '../../../search/query.js';
import { compactionHint, latestCaveats } from './addresses.js';
import type { InputReports } from './input-reports.js';
import { isOfOneRecord } from './question.js';
import { sampleLog } from './sampling.js';
import type { GrepLog } from './search.js';
import type { GrepRun } from './shared.js';
import { suspectsIn } from './why.js';

const IF_VIEW = " If this is a view, give the address of Winnow's Kafka listener.";

export async function prepareHints(run: GrepRun, reports: InputReports, log: GrepLog, end: SearchEnd): Promise<void> {
  const { search, question, options, status, sample, outcome, lastNotes } = run;
  const { examined } = end.totals;
  const hint = await compactionHint(search.engine, log, end, options);
  if (hint !== undefined) lastNotes.add(hint);
  if (options.latest === true && options.quiet !== true)
    for (const caveat of await latestCaveats(search.engine, log, end)) lastNotes.add(caveat);
  // The sample also reveals a misspelt path in --keep, --hide or --hash, which matters most if records were printed.
  const checksPaths = hidesFields(question.filter) && options.quiet !== true;
  // Sampling takes a second search. After matches, do it only if a type confusion may have selected wrong records.
  // Otherwise only the hints of the search itself are printed.
  const checksTypes = options.quiet !== true && suspectsIn(run.payloads).some(({ mayMisread }) => mayMisread);
  if ((status.selected > 0 && !checksPaths && !checksTypes) || outcome.isCutShort) return;
  const isEmpty =
    examined === 0 &&
    !end.isNarrowed &&
    !isOfOneRecord(options) &&
    !outcome.hasLoss &&
    (options.since ?? options.until) === undefined &&
    reports.all.every(({ heldBack }) => heldBack.size === 0);
  if (isEmpty && log.broker !== undefined && options.quiet !== true)
    await reports.whole.say(`there are no records.${search.engine.runner.logs.hasStreams(log.broker) ? '' : IF_VIEW}`);
  if (!sample.isFull && examined > 0) await sampleLog(run, log, end);
}
