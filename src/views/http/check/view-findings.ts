/** Collects all findings about a view's new filter and field lists (docs/contract/filter-check.md). */
import { listsIn } from '../../../server/catalog/views/hiding.js';
import type { CheckSample, FilterCheck, Finding } from '../../../api/filter-request.js';
import { isWaivable } from '../../../api/findings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { checkFilterUnlessBusy, type Reading } from './filter-findings.js';
import { allowFormerPaths } from './former-paths.js';
import { withFutureFieldFindings } from './future-fields.js';
import { withKeepFinding } from './keep-findings.js';
import {
  droppedListFindings,
  droppedPathFindings,
  hiddenHashFindings,
  listFindings,
  secretFindings,
} from './list-findings.js';
import { resetOptionFindings } from './reset-options.js';
import { showsMoreFindings } from './shows-more.js';
import { tableChangeFindings } from './table-change.js';
import type { PlannedView, ViewChange } from './view-change.js';

export async function checkViewChange(call: RouteCall, change: ViewChange, sample?: CheckSample): Promise<FilterCheck> {
  const { view, wanted, definition, last, mayRead } = change;
  const present = last.state === 'living' ? last.delivery?.definition : undefined;
  // A view with `faults_of` delivers another view's faults, and has no filter to try.
  const filter = wanted.faults_of === undefined ? wanted : undefined;
  const ofBase = await checkFilterUnlessBusy(call, filter, [readingOf(view, sample)]);
  const ofPaths = await withFutureFieldFindings(call, change, await allowFormerPaths(call, view, ofBase.findings));
  const findings = [
    // A saved revision can have lists that the request doesn't name. Check those only if the caller may read them.
    ...hiddenHashFindings(mayRead ? listsIn(definition.beside) : wanted),
    ...(present ? secretFindings(view.name, present.options, wanted, call.config.views.hash_secret) : []),
    ...(await withKeepFinding(call, change, ofPaths)),
    ...changeFindings(change),
  ];
  return { ...ofBase, findings };
}

/** Returns the findings that follow from the catalog alone. */
export function changeFindings(change: ViewChange): Finding[] {
  const { view, wanted, definition, last, gains, widen } = change;
  const present = last.state === 'living' ? listsIn(last.delivery?.definition.beside) : {};
  const next = { ...listsIn(wanted), ...listsIn(definition.beside) };
  const findings = [
    ...showsMoreFindings(change),
    ...droppedPathFindings(change),
    ...droppedListFindings(present, next, gains.length > 0),
    ...listFindings(view, present, next),
    ...resetOptionFindings(change),
    ...tableChangeFindings(change),
    ...change.twinNotes,
  ];
  return findings.map((finding) => (widen && isWaivable(finding) ? { ...finding, level: 'note' } : finding));
}

export function readingOf({ stream, topic, private: isPrivate }: PlannedView, sample?: CheckSample): Reading {
  return { source: { stream, topic }, place: { broker: stream }, sample, view: { isPrivate } };
}
