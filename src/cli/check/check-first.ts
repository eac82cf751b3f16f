/**
 * What a command does with the findings of the service's checks, before it gives consumers a filter
 * (docs/reference/command-line.md "Checks before a change").
 *
 * | finding     | `--strict` | a terminal, without `--yes` | otherwise |
 * |-------------|------------|-----------------------------|-----------|
 * | `mistake`   | refuses    | asks                        | warns     |
 * | `unchecked` | refuses    | warns                       | warns     |
 * | `note`      | notes      | notes                       | notes     |
 *
 * A change that a service with `views.strict` would refuse is refused here, whatever the flags and without a prompt.
 */
import type { Command } from 'commander';
import type { ServiceError } from '../../client/errors.js';
import type { CheckTarget } from '../../client/filters.js';
import type { ViewDefinition, ViewFaults, ViewFilter, ViewLists } from '../../client/view.js';
import { refuse } from '../../core/error-codes.js';
import { newFindings } from '../../api/new-findings.js';
import type { FilterCheck, Finding } from '../../api/filter-request.js';
import { hasCode, isWaivable, refusedFindings } from '../../api/findings.js';
import type { Warning } from '../../api/warnings.js';
import { type ServiceAccess, unless } from '../admin/service-command.js';
import { printWarnings } from '../warnings.js';
import { confirm, type Keyboard, keyboardFor } from './question.js';

const WIDEN_ADVICE = 'If readers are meant to get more, add --widen.';

/** The findings that mean that the check request itself was refused or failed. */
const NEVER_RAN: readonly string[] = ['name_not_checked', 'filter_not_checked'];

/** True for the findings that say that the check stopped before it read any records. */
export const isCutShort = hasCode('records_not_checked', 'topic_not_checked');

export interface CheckArguments {
  readonly strict?: true;
  readonly yes?: true;
  readonly widen?: true;
  readonly json?: boolean;
}

export function checkOptions(command: Command, yes = "don't ask if a check finds a likely mistake"): Command {
  return command
    .option('--strict', "change nothing if a check finds a likely mistake, or can't be made")
    .option('-y, --yes', `${yes}; Winnow asks only on a terminal`);
}

export function widenOption(command: Command): Command {
  return command.option('--widen', 'confirm that readers of a view are meant to get more records, fields or values');
}

/** A filter that is about to be bound or saved. `file` is where the command has read it. */
export interface Proposal {
  readonly target: CheckTarget;
  readonly filter: ViewFilter | ViewLists | ViewFaults | undefined;
  readonly file: string | undefined;
  /** The code of a finding to ignore, because it only describes what the user asked the command to do. */
  readonly expectedReason?: string | undefined;
  /** The view's current definition. Notes that already apply to it aren't printed again. */
  readonly present?: ViewDefinition | undefined;
}

/**
 * Checks a filter and then makes the `change`, unless the findings stop it. It prints the findings before, and the other
 * warnings of the change after.
 */
export async function checkFirst<Reply extends { readonly warnings?: readonly Warning[] }>(
  { winnow, output }: ServiceAccess,
  { target, filter, file, expectedReason, present }: Proposal,
  options: CheckArguments,
  change: (check: FilterCheck) => Promise<Reply>,
): Promise<Reply> {
  const text = filter && 'filter' in filter && typeof filter.filter === 'string' ? filter.filter : undefined;
  const keyboard = keyboardFor(file);
  const check = await winnow.filters.check(target, filter);
  const findings = check.findings.filter(({ reason }) => reason !== expectedReason);
  // If the check couldn't run, delay its warnings: a caller who may not check usually may not make the change either,
  // and only the change's refusal names the required role.
  const canWait =
    !options.strict && check.is_strict !== true && findings.every(({ reason }) => NEVER_RAN.includes(reason));
  // Don't check the current definition if this check couldn't read records: the second would hit the same timeout.
  const isCompared =
    present && !options.json && findings.some(({ level }) => level === 'note') && !findings.some(isCutShort);
  const old = isCompared ? await unless(winnow.filters.check(target, present)) : undefined;
  const printFindings = (): void =>
    printWarnings(output, findingsToPrint(newFindings(findings, old?.findings), options, keyboard), text);
  if (!canWait) printFindings();
  await decide(findings, options, keyboard, refusedByService(target, { ...check, findings }));
  const reply = await change(check).catch((thrown: unknown) => {
    if (canWait && (thrown as Partial<ServiceError>).code !== 'forbidden') printFindings();
    printWarnings(output, withoutPrintedWarnings(check.findings, findingsOf(thrown)), text);
    throw thrown;
  });
  if (canWait) printFindings();
  printWarnings(output, withoutPrintedWarnings(check.findings, reply.warnings), text);
  return reply;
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

/** Returns the findings for which the service would refuse the change. */
export function refusedByService(target: CheckTarget, { findings, is_strict }: FilterCheck): Finding[] {
  return is_strict === true ? refusedFindings(findings, target.topic === undefined) : [];
}

/** Refuses unless the command may go on. `refused` are those of the findings that the service would refuse. */
export async function decide(
  findings: readonly Finding[],
  { strict, yes }: CheckArguments,
  keyboard: Keyboard | undefined,
  refused: readonly Finding[] = [],
): Promise<void> {
  if (refused.length > 0) refuse('conflict', serviceRefusalText(refused));
  const has = (level: Finding['level']): boolean => findings.some((finding) => finding.level === level);
  if (strict && has('mistake')) {
    const advice = isOnlyWider(findings) ? WIDEN_ADVICE : 'If it is none, leave out --strict.';
    refuse('conflict', `Nothing was changed, because a check found a likely mistake. ${advice}`);
  }
  if (strict && has('unchecked'))
    refuse('conflict', "Nothing was changed, because a check couldn't be made. To do without it, leave out --strict.");
  if (has('mistake') && !yes && keyboard !== undefined && !(await confirm('Go on anyway?', keyboard)))
    refuse('conflict', 'Nothing was changed.');
}

function serviceRefusalText(refused: readonly Finding[]): string {
  const reasons = [...new Set(refused.map(({ reason }) => reason))].join(', ');
  const advice = isOnlyWider(refused)
    ? WIDEN_ADVICE
    : refused.some(({ level }) => level === 'mistake')
      ? 'Correct what the warnings name.'
      : 'Try again once the check can be made.';
  return `Nothing was changed, because the service has views.strict and would refuse this (${reasons}). ${advice}`;
}

/** True if `--widen` is all that the change lacks. */
function isOnlyWider(findings: readonly Finding[]): boolean {
  return findings.every((finding) => finding.level === 'note' || isWaivable(finding));
}
