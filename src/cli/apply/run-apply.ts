/** The work of `winnow apply` and `winnow export`, and what they print. */
import { randomUUID } from 'node:crypto';
import { warning } from '../../api/findings.js';
import { BATCH_HEADER, SAMPLE_HEADER, TENANT_HEADER } from '../../api/tenant-sample.js';
import { EXIT_DONE, type ServiceAccess, type ServiceArguments } from '../admin/service-command.js';
import {
  withoutPrintedWarnings,
  type CheckArguments,
  decide,
  findingsOf,
  findingsToPrint,
} from '../check/check-first.js';
import { groupDeletionFindings } from '../check/group-deletion.js';
import { keyboardFor } from '../check/question.js';
import { readText } from '../command-output.js';
import { figure } from '../terminal-text.js';
import { grantsOfNewTenants } from './acl-advice.js';
import { adoptTenants } from './adopt-tenants.js';
import { entriesIn, exported, inOrder, linesOf, withEntryLocation, tableOf } from './catalog-file.js';
import { checkPlan } from './check-plan.js';
import { type ApplyStep, headingOf } from './entry.js';
import { Planner } from './plan.js';
import { actionOf, Printer, printProgress } from './printer.js';
import { readCatalog } from './read-catalog.js';
import { recoveryAfter } from './recovery-advice.js';
import { sizeFindings, tableFindings } from './table-findings.js';
import { formerTenants } from './tenants.js';

/** As in `git diff --exit-code`. */
const EXIT_DIFFERENT = 1;

/** Findings that also go into the diff on standard output, because a reviewer may not see standard error. */
const IN_THE_DIFFERENCE: readonly string[] = ['topic_missing', 'shows_more', 'table_changed'];

export interface ApplyArguments extends ServiceArguments, CheckArguments {
  readonly dryRun?: true;
  readonly prune?: true;
  readonly exitCode?: true;
}

export async function exportCatalog(access: ServiceAccess, { json }: ServiceArguments): Promise<number> {
  const { output } = access;
  const { entries, views } = await readCatalog(access);
  for (const [at, [heading, held]] of inOrder(entries).entries()) {
    const entry = exported(held, entries);
    if (json === true) output.out(JSON.stringify({ section: held.section, names: held.names, ...tableOf(entry) }));
    else output.out([...(at === 0 ? [] : ['']), heading, ...linesOf(entry)].join('\n'));
    if (held.isPaused) output.error(`warning   ${heading} is paused. The file doesn't hold pauses.`);
    if (held.section === 'views' && views.get(held.names[0]!)!.tenant && held.tenantCondition === undefined)
      output.error(`warning   ${heading} lacks its tenant's condition, so the file doesn't hold its tenant.`);
  }
  return EXIT_DONE;
}

export async function applyFile(service: ServiceAccess, file: string, options: ApplyArguments): Promise<number> {
  const batch = { [BATCH_HEADER]: randomUUID() };
  const access = {
    ...service,
    connection: service.connection.withHeaders(batch),
    sampling: service.connection.withHeaders({ ...batch, [SAMPLE_HEADER]: randomUUID(), [TENANT_HEADER]: 'true' }),
  };
  const { output } = access;
  const { dryRun, json, prune = false } = options;
  const wanted = entriesIn(readText(file));
  const held = await readCatalog(access);
  const former = formerTenants(held.entries, wanted);
  const { steps, left, stream } = await new Planner(access, held, wanted, prune).plan(former);
  const { findings, refused } = await checkPlan(access, steps, wanted, options);
  const ofWhole = [
    ...(stream === undefined ? [] : await tableFindings(access.winnow, stream, steps)),
    ...sizeFindings((prune ? wanted : new Map([...held.entries, ...wanted])).values(), steps),
  ];
  for (const [heading, finding] of ofWhole) findings.set(heading, [...findings.get(heading)!, finding]);
  for (const { heading, before, after } of steps) {
    if (after === undefined && held.entries.get(heading)?.hasOffsets)
      findings.set(heading, await groupDeletionFindings(access.winnow, before!.names));
  }
  const keyboard = keyboardFor(file);
  const printer = new Printer(output, new Map([...held.entries, ...wanted, ...former]));
  const mayGoOn = () => decide([...findings.values()].flat(), options, dryRun ? undefined : keyboard, refused);
  for (const [heading, found] of findings) printer.warn(heading, findingsToPrint(found, options, keyboard));
  // A changed `views.hash_secret` isn't a change in the file, so no check has reported it for unchanged views.
  for (const { name, problems } of held.views.values()) {
    const heading = headingOf('views', name);
    const problem = problems.find(({ code }) => code === 'hash_secret');
    if (problem !== undefined && !findings.has(heading))
      printer.warn(heading, [warning('hash_secret', `Its consumers wait. ${problem.detail}`)]);
  }
  printer.flush();
  if (!dryRun) {
    await mayGoOn();
    await adoptTenants(access, held, wanted, steps);
  }
  for (const [done, step] of steps.entries()) {
    if (!dryRun) printProgress(output, 'Changing', done, steps.length);
    const { heading, before, after } = step;
    const found = findings.get(heading) ?? [];
    // A mistake that has appeared since the plan was checked isn't overruled, unless `--overrule` names it.
    const mistakes = found.filter(({ level }) => level === 'mistake').map(({ reason }) => reason);
    const overrule = [...new Set([...mistakes, ...(options.overrule ?? [])])];
    const consent = { widen: options.widen, strict: options.strict, ...(overrule.length > 0 && { overrule }) };
    const reply = await (dryRun ? undefined : step.run(consent))?.catch((thrown: unknown) => {
      printer.warn(heading, withoutPrintedWarnings(found, findingsOf(thrown)));
      printer.flush();
      const advice = 'Once the cause is gone, the same command does the rest.';
      output.error(`winnow apply: Stopped at ${heading}, after ${done} of ${changesText(steps)}. ${advice}`);
      throw withEntryLocation(heading, thrown);
    });
    const hints = found.filter(({ reason }) => IN_THE_DIFFERENCE.includes(reason)).map(({ hint }) => hint);
    const note = [step.note, ...hints].filter(Boolean).join(' ') || undefined;
    const tables = { before: before && tableOf(before), after: after && tableOf(after) };
    const recovery = dryRun ? undefined : await recoveryAfter(access, options, held, step);
    if (json) output.out(JSON.stringify({ heading, action: actionOf(step), ...tables, note, ...recovery?.reply }));
    else printer.difference(step, note, recovery?.lines);
    printer.warn(heading, withoutPrintedWarnings(found, after === undefined ? reply?.warnings : step.warnings));
  }
  printer.flush();
  if (!json && !dryRun) for (const line of await grantsOfNewTenants(access, steps)) output.out(line);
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
