/** The work of `winnow apply` and `winnow export`, and what they print. */
import { notCheckedLine, recentRecordWarnings } from '../admin/recent-records.js';
import { EXIT_DONE, type ServiceAccess, type ServiceArguments } from '../admin/service-command.js';
import { readText } from '../command-output.js';
import { figure } from '../terminal-text.js';
import { warningLines } from '../warnings.js';
import { entriesIn, exported, inOrder, linesOf, placed, tableOf } from './catalog-file.js';
import { missingTopics } from './missing-topics.js';
import { Planner, type Step } from './plan.js';
import { readCatalog } from './read-catalog.js';

/** As in `git diff --exit-code`. */
const EXIT_DIFFERENT = 1;

export interface ApplyArguments extends ServiceArguments {
  readonly dryRun?: true;
  readonly prune?: true;
  readonly exitCode?: true;
}

export async function exportCatalog(access: ServiceAccess, { json }: ServiceArguments): Promise<number> {
  const { output } = access;
  const { entries } = await readCatalog(access);
  for (const [at, [heading, held]] of inOrder(entries).entries()) {
    const entry = exported(held, entries);
    if (json === true) output.out(JSON.stringify({ section: held.section, names: held.names, ...tableOf(entry) }));
    else output.out([...(at === 0 ? [] : ['']), heading, ...linesOf(entry)].join('\n'));
    if (held.isPaused) output.error(`warning   ${heading} is paused. The file doesn't hold pauses.`);
  }
  return EXIT_DONE;
}

export async function applyFile(access: ServiceAccess, file: string, options: ApplyArguments): Promise<number> {
  const { output, winnow } = access;
  const { dryRun, json, prune = false } = options;
  const wanted = entriesIn(readText(file));
  const { steps, left } = await new Planner(access, await readCatalog(access), wanted, prune).plan();
  const changesGroups = steps.some(({ before, after }) => (after ?? before)!.section === 'groups');
  const missing = changesGroups ? await missingTopics(access, wanted) : new Map<string, string>();
  // A misspelt group may exist since an earlier run. It has no step then, while the real one is about to be pruned.
  const changed = new Set(steps.map(({ heading }) => heading));
  for (const [heading, text] of missing) if (!changed.has(heading)) output.error(`${heading} warning   ${text}`);
  const unreadBases = new Set<string>();
  for (const [done, step] of steps.entries()) {
    try {
      if (!dryRun) await step.run();
    } catch (thrown) {
      const advice = 'Once the cause is gone, the same command does the rest.';
      output.error(`winnow apply: Stopped at ${step.heading}, after ${done} of ${changesText(steps)}. ${advice}`);
      throw placed(step.heading, thrown);
    }
    const { heading, before, after, base, warnings = [] } = step;
    const note = [step.note, missing.get(heading)].filter(Boolean).join(' ') || undefined;
    const tables = { before: before && tableOf(before), after: after && tableOf(after) };
    output.out(json ? JSON.stringify({ heading, action: actionOf(step), ...tables, note }) : differenceOf(step, note));
    for (const line of warnings.flatMap((warning) => warningLines(warning, undefined)))
      output.error(`${heading} ${line}`);
    if (base === undefined || unreadBases.has(base.topic)) continue;
    try {
      const lines = await recentRecordWarnings(winnow, after!.definition!, base, dryRun ? undefined : after!.names[0]);
      for (const line of lines) output.error(`${heading} ${line}`);
    } catch (thrown) {
      unreadBases.add(base.topic);
      const what = `the views of ${base.topic} against recent records`;
      output.error(notCheckedLine(what, `${base.stream}/${base.topic}`, thrown));
    }
  }
  for (const { heading, note } of left)
    output.out(
      json ? JSON.stringify({ heading, action: 'leave', note }) : `leave ${heading}: not in the file. ${note}`,
    );
  if (!json) output.out(steps.length === 0 ? 'No changes.' : `${changesText(steps)} ${dryRun ? 'to make' : 'made'}.`);
  return options.exitCode && steps.length > 0 ? EXIT_DIFFERENT : EXIT_DONE;
}

function changesText({ length }: readonly Step[]): string {
  return `${figure(length)} ${length === 1 ? 'change' : 'changes'}`;
}

function actionOf({ before, after }: Step): string {
  return before === undefined ? 'create' : after === undefined ? 'delete' : 'change';
}

function differenceOf(step: Step, note: string | undefined): string {
  const [before, after] = [linesOf(step.before), linesOf(step.after)];
  return [
    `${actionOf(step)} ${step.heading}`,
    ...before.filter((line) => !after.includes(line)).map((line) => `  - ${line}`),
    ...after.map((line) => `  ${before.includes(line) ? ' ' : '+'} ${line}`),
    ...(note === undefined ? [] : [`  ! ${note}`]),
  ].join('\n');
}
