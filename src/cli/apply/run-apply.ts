/** The work of `winnow apply` and `winnow export`, and what they print. */
import type { Warning } from '../../wire/warnings.js';
import { EXIT_DONE, type ServiceAccess, type ServiceArguments } from '../admin/service-command.js';
import { besides, type CheckArguments, decide, findingsOf, worthTelling } from '../check/check-first.js';
import { keyboardFor } from '../check/question.js';
import { readText } from '../command-output.js';
import { figure } from '../terminal-text.js';
import { warningLines } from '../warnings.js';
import { entriesIn, exported, inOrder, linesOf, placed, tableOf } from './catalog-file.js';
import { checkPlan, refuseMisspeltMove } from './check-plan.js';
import { headingOf } from './entry.js';
import { Planner, type ApplyStep } from './plan.js';
import { readCatalog } from './read-catalog.js';

/** As in `git diff --exit-code`. */
const EXIT_DIFFERENT = 1;

/** The findings that a reviewer must see, who may only read standard output. */
const IN_THE_DIFFERENCE: readonly string[] = ['topic_missing', 'shows_more'];

export interface ApplyArguments extends ServiceArguments, CheckArguments {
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
  const { output } = access;
  const { dryRun, json, prune = false } = options;
  const wanted = entriesIn(readText(file));
  const held = await readCatalog(access);
  const { steps, left } = await new Planner(access, held, wanted, prune).plan();
  const { findings, refused } = await checkPlan(access, steps, wanted, options);
  const keyboard = keyboardFor(file);
  const warn = (heading: string, warnings: readonly Warning[] = []): void => {
    for (const line of warnings.flatMap((one) => warningLines(one, undefined))) output.error(`${heading} ${line}`);
  };
  const mayGoOn = async (): Promise<void> => {
    if (!options.yes && refused.length === 0) refuseMisspeltMove(steps, wanted, findings, options);
    await decide([...findings.values()].flat(), options, dryRun ? undefined : keyboard, refused);
  };
  for (const [heading, found] of findings) warn(heading, worthTelling(found, options, keyboard));
  // A new secret is no difference, so no check has told of it for a view that stays as it is.
  for (const { name, problems } of held.views.values()) {
    const heading = headingOf('views', name);
    const problem = problems.find(({ code }) => code === 'hash_secret');
    if (problem !== undefined && !findings.has(heading))
      warn(heading, [{ pointer: '', reason: problem.code, hint: `Its consumers wait. ${problem.detail}` }]);
  }
  if (!dryRun) await mayGoOn();
  for (const [done, step] of steps.entries()) {
    const { heading, before, after } = step;
    const found = findings.get(heading) ?? [];
    // Without its check, nobody has been told what the view would gain.
    const isChecked = !found.some(({ reason }) => reason === 'filter_not_checked');
    const widen = options.widen === true && after?.section === 'views' && isChecked;
    const reply = await (dryRun ? undefined : step.run(widen))?.catch((thrown: unknown) => {
      warn(heading, besides(found, findingsOf(thrown)));
      const advice = 'Once the cause is gone, the same command does the rest.';
      output.error(`winnow apply: Stopped at ${heading}, after ${done} of ${changesText(steps)}. ${advice}`);
      throw placed(heading, thrown);
    });
    const hints = found.filter(({ reason }) => IN_THE_DIFFERENCE.includes(reason)).map(({ hint }) => hint);
    const note = [step.note, ...hints].filter(Boolean).join(' ') || undefined;
    const tables = { before: before && tableOf(before), after: after && tableOf(after) };
    output.out(json ? JSON.stringify({ heading, action: actionOf(step), ...tables, note }) : differenceOf(step, note));
    warn(heading, besides(found, after === undefined ? reply?.warnings : step.warnings));
  }
  for (const { heading, note } of left)
    output.out(
      json ? JSON.stringify({ heading, action: 'leave', note }) : `leave ${heading}: not in the file. ${note}`,
    );
  if (!json) output.out(steps.length === 0 ? 'No changes.' : `${changesText(steps)} ${dryRun ? 'to make' : 'made'}.`);
  // A dry run shows the whole difference, and then ends as the real run would.
  if (dryRun) await mayGoOn();
  return options.exitCode && steps.length > 0 ? EXIT_DIFFERENT : EXIT_DONE;
}

function changesText({ length }: readonly ApplyStep[]): string {
  return `${figure(length)} ${length === 1 ? 'change' : 'changes'}`;
}

function actionOf({ before, after }: ApplyStep): string {
  return before === undefined ? 'create' : after === undefined ? 'delete' : 'change';
}

function differenceOf(step: ApplyStep, note: string | undefined): string {
  const [before, after] = [linesOf(step.before), linesOf(step.after)];
  return [
    `${actionOf(step)} ${step.heading}`,
    ...before.filter((line) => !after.includes(line)).map((line) => `  - ${line}`),
    ...after.map((line) => `  ${before.includes(line) ? ' ' : '+'} ${line}`),
    ...(note === undefined ? [] : [`  ! ${note}`]),
  ].join('\n');
}
