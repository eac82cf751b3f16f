/**
 * What a command does with the findings of the service's checks (docs/reference/command-line.md "Checks before a
 * change").
 *
 * | finding     | `--strict` | `--yes`, or named in `--overrule` | a terminal | otherwise |
 * |-------------|------------|-----------------------------------|------------|-----------|
 * | `mistake`   | refuses    | warns                             | asks       | refuses   |
 * | `unchecked` | refuses    | warns                             | warns      | warns     |
 * | `note`      | notes      | notes                             | notes      | notes     |
 *
 * A mistake that can't be overruled is refused whatever the flags, and without a prompt.
 */
import type { Command } from 'commander';
import type { CheckOptions } from '../../client/change.js';
import type { ServiceError } from '../../client/errors.js';
import type { CheckTarget } from '../../client/filters.js';
import type { ViewDefinition, ViewFaults, ViewFilter, ViewLists } from '../../client/view.js';
import { refuse } from '../../core/error-codes.js';
import { newFindings } from '../../api/new-findings.js';
import type { FilterCheck, Finding } from '../../api/filter-request.js';
import { hasCode, isWaivable, mayOverrule, reasonsOf, refusedFindings, withLevel } from '../../api/findings.js';
import type { Warning } from '../../api/warnings.js';
import { type ServiceAccess, unless } from '../admin/service-command.js';
import { printWarnings } from '../warnings.js';
import { confirm, type Keyboard, keyboardFor } from './question.js';

const WIDEN_ADVICE = 'If readers are meant to get more, add --widen.';

/** True for the findings that say that the check stopped before it read any records. */
export const isCutShort = hasCode('records_not_checked', 'topic_not_checked');

export interface CheckArguments {
  readonly strict?: true;
  readonly yes?: true;
  readonly overrule?: readonly string[];
  readonly widen?: true;
  readonly json?: boolean;
}

export function checkOptions(command: Command, yes = 'go on even if a check finds a likely mistake'): Command {
  return command
    .option('--strict', "overrule nothing, and change nothing if a check can't be made")
    .option('-y, --yes', yes)
    .option('--overrule <reasons>', 'go on despite these mistakes, such as topic_missing,no_record_fits', reasonsIn);
}

function reasonsIn(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, ...text.split(',').map((reason) => reason.trim())];
}

export function widenOption(command: Command): Command {
  return command.option('--widen', 'confirm that readers of a view are meant to get more records, fields or values');
}

/** A filter that is about to be bound or saved. `file` is where the command has read it. */
export interface Proposal {
  readonly target: CheckTarget;
  readonly filter: ViewFilter | ViewLists | ViewFaults | undefined;
  readonly file: string | undefined;
  /** The code of a note not to print, because it only describes what the user asked the command to do. */
  readonly expectedReason?: string | undefined;
  /** The view's current definition. Notes that already apply to it aren't printed again. */
  readonly present?: ViewDefinition | undefined;
}

type Warned = { readonly warnings?: readonly Warning[] };

/**
 * Sends a change that the service checks, and prints its findings. If the service refuses the change for mistakes that
 * the user overrules, the change is sent again.
 */
export async function sendChecked<Reply extends Warned>(
  { winnow, output }: ServiceAccess,
  { target, filter, file, expectedReason, present }: Proposal,
  options: CheckArguments,
  send: (consent: CheckOptions) => Promise<Reply>,
): Promise<Reply> {
  const keyboard = keyboardFor(file);
  const printed: Finding[] = [];
  const print = async (warnings: readonly Warning[] = []): Promise<void> => {
    const findings = withoutPrintedWarnings(printed, warnings).map(withLevel);
    printed.push(...findings);
    const unexpected = findings.filter(({ reason }) => reason !== expectedReason);
    const shown = findingsToPrint(unexpected, options, keyboard);
    // Don't check the present definition if this check couldn't read records: the second would hit the same timeout.
    const isCompared =
      present && !options.json && shown.some(({ level }) => level === 'note') && !shown.some(isCutShort);
    const old = isCompared ? await unless(winnow.filters.check(target, { as_table: 'none', ...present })) : undefined;
    printWarnings(output, newFindings(shown, old?.findings), textOf(filter));
  };
  for (let { overrule } = options; ;) {
    try {
      const reply = await send({ overrule, strict: options.strict });
      await print(reply.warnings);
      return reply;
    } catch (thrown) {
      const problem = problemIn(thrown);
      if (problem?.findings === undefined) throw thrown;
      const { findings, is_strict = false } = problem;
      await print(findings);
      const refused = refusedByService(target, { findings, is_strict });
      const accepted = await decide(findings, { ...options, ...(overrule && { overrule }) }, keyboard, refused);
      if (accepted.every((reason) => overrule?.includes(reason))) throw thrown;
      overrule = [...new Set([...(overrule ?? []), ...accepted])];
    }
  }
}

/** For a change that the service doesn't check, because no view or group gets a filter by it. */
export async function checkFirst<Reply extends Warned>(
  { winnow, output }: ServiceAccess,
  { target, filter, file }: Proposal,
  options: CheckArguments,
  change: () => Promise<Reply>,
): Promise<Reply> {
  const keyboard = keyboardFor(file);
  const { findings } = await winnow.filters.check(target, filter);
  printWarnings(output, findingsToPrint(findings, options, keyboard), textOf(filter));
  await decide(findings, options, keyboard);
  const reply = await change();
  printWarnings(output, withoutPrintedWarnings(findings, reply.warnings), textOf(filter));
  return reply;
}

function textOf(filter: Proposal['filter']): string | undefined {
  return filter && 'filter' in filter && typeof filter.filter === 'string' ? filter.filter : undefined;
}

/** A group's `create()` wraps the service's error. */
function problemIn(thrown: unknown): ServiceError['problem'] | undefined {
  const { problem, cause } = thrown as Partial<ServiceError>;
  return (cause as Partial<ServiceError> | undefined)?.problem ?? problem;
}

/** Drops the note about an empty topic, which is normal, unless `--strict` is given or the user is at a terminal. */
export function findingsToPrint(
  findings: readonly Finding[],
  { strict }: CheckArguments,
  keyboard?: Keyboard,
): Finding[] {
  return findings.filter(({ reason }) => reason !== 'no_records' || strict || keyboard !== undefined);
}

/** Leaves out the warnings that have been printed as findings. */
export function withoutPrintedWarnings(findings: readonly Finding[], warnings: readonly Warning[] = []): Warning[] {
  return warnings.filter(({ hint }) => !findings.some((finding) => finding.hint === hint));
}

/** Returns the findings in an error of the service, which checks again when it makes a change, and may find more. */
export function findingsOf(thrown: unknown): readonly Finding[] {
  return (thrown as Partial<ServiceError>).findings ?? [];
}

/** Returns the findings for which `views.strict` refuses the change. */
export function refusedByService(target: CheckTarget, { findings, is_strict }: FilterCheck): Finding[] {
  return is_strict === true
    ? refusedFindings(findings, { isStrict: true, isExistingView: target.topic === undefined })
    : [];
}

/**
 * Refuses unless the command may go on, and returns the reasons of the mistakes that the user has overruled. `refused`
 * are the findings for which `views.strict` refuses the change.
 */
export async function decide(
  findings: readonly Finding[],
  { strict, yes, overrule }: CheckArguments,
  keyboard: Keyboard | undefined,
  refused: readonly Finding[] = [],
): Promise<string[]> {
  const open = refusedFindings(findings, { overrule, isStrict: strict });
  const binding = open.filter((finding) => !mayOverrule(finding));
  if (binding.length > 0) refuseFor(binding, "Follow the warning's advice, because it can't be overruled.");
  if (refused.length > 0) refuseFor(refused, 'The service has views.strict, so no finding can be overruled.');
  if (open.length > 0 && strict) refuseFor(open, 'To overrule a finding, leave out --strict.');
  const mistakes = reasonsOf(findings.filter(({ level }) => level === 'mistake'));
  if (open.length === 0 || yes) return mistakes;
  if (keyboard === undefined) refuseFor(open, `If that is meant, add --yes, or --overrule ${mistakes.join(',')}.`);
  if (!(await confirm('Go on anyway?', keyboard))) refuse('conflict', 'Nothing was changed.');
  return mistakes;
}

function refuseFor(findings: readonly Finding[], advice: string): never {
  const cause = findings.some(({ level }) => level === 'mistake') ? 'found a likely mistake' : "couldn't be made";
  const fact = `Nothing was changed, because a check ${cause} (${reasonsOf(findings).join(', ')}).`;
  refuse('conflict', `${fact} ${findings.every(isWaivable) ? WIDEN_ADVICE : advice}`);
}
