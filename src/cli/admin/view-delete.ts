/**
 * `winnow view delete` deletes a view, and says what became of the view's topic. That is an empty topic with the view's
 * name on the broker, under which Kafka stores the offsets of the view's consumer groups.
 */
import type { Command } from 'commander';
import type { View } from '../../client/view.js';
import { runningFinding } from '../../api/running-groups.js';
import { commandText } from '../../core/shell-word.js';
import { conditionsOf } from '../../api/view-health.js';
import type { Finding } from '../../api/filter-request.js';
import { findingAt } from '../../api/findings.js';
import type { ViewStatus } from '../../api/views.js';
import { type CheckArguments, checkOptions, decide } from '../check/check-first.js';
import { keyboardFor } from '../check/question.js';
import { shown } from '../terminal-text.js';
import { printWarnings } from '../warnings.js';
import { createCommand } from './create-command.js';
import { type ServiceAccess, unless } from './service-command.js';

export interface DeleteArguments extends CheckArguments {
  readonly deleteTopic?: boolean;
  readonly giveBack?: boolean;
}

interface DeleteCall extends ServiceAccess {
  readonly name: string;
  readonly view: View;
  readonly options: DeleteArguments;
}

export function deleteOptions(command: Command): Command {
  return checkOptions(command)
    .option('--delete-topic', "also delete its empty topic, and with it the groups' offsets")
    .option(
      '--give-back',
      'make its empty topic an ordinary topic that accepts writes, and move its groups to offset 0',
    );
}

/** Deletes the view. Returns the reply that `--json` prints, and the lines to print otherwise. */
export async function deleteView(call: DeleteCall): Promise<[reply: object, lines: string[]]> {
  const status = await checkedStatus(call);
  const advice = status === undefined ? [] : definitionAdvice(status);
  const [reply, lines] = await deleteWithTopic(call, status);
  const isPaused = status !== undefined && conditionsOf(status).some(({ code }) => code === 'paused');
  const pause = `It was paused, but a new view delivers at once. To pause that: ${commandText('winnow view pause', [call.name])}`;
  return [reply, [...lines, ...advice, ...(isPaused ? [pause] : [])]];
}

/**
 * Returns the command that recreates the view with the same definition. Deleting a view leaves its consumers' ACLs in
 * place, so a new view with the same name but a wider filter would show them data that they couldn't see before.
 */
function definitionAdvice(view: ViewStatus): string[] {
  return view.revision === undefined ? [] : [`To make it again as it was: ${createCommand(view, view.revision)}`];
}

/**
 * Returns the view's status, or undefined if it can't be read. With `--delete-topic` or `--give-back`, first warns if
 * another Winnow may use the view's topic or consumers still run, and throws if `decide` stops the command.
 */
async function checkedStatus({ view, options, output }: DeleteCall): Promise<ViewStatus | undefined> {
  if (!options.deleteTopic && !options.giveBack) return unless(view.status());
  const findings: Finding[] = [];
  const status = await view.status().catch((thrown: Error & { readonly code?: string }) => {
    if (thrown.code === 'not_found' || thrown.code === 'unsupported') throw thrown;
    const hint = `Couldn't check whether another Winnow has this view, or consumers still run. ${thrown.message}`;
    return void findings.push(findingAt('unchecked', 'name_not_checked', hint));
  });
  if (status?.topic_warning !== undefined) findings.push({ level: 'mistake', ...status.topic_warning });
  // `--give-back` needs no check for running consumer groups here, because the service refuses it while one runs.
  const running = options.deleteTopic && status && runningFinding(status.groups, status.groups_problem);
  if (running) findings.push(running);
  printWarnings(output, findings, undefined);
  await decide(findings, options, keyboardFor());
  return status;
}

async function deleteWithTopic(
  { view, name, options }: DeleteCall,
  status: ViewStatus | undefined,
): Promise<[reply: object, lines: string[]]> {
  const { deleteTopic = false, giveBack = false } = options;
  const deleted = await view.delete({ deleteTopic, giveBack });
  const done = `View ${name} is deleted.`;
  const told = deleted.warnings?.map(({ hint }) => shown(hint)) ?? [];
  if (told.length > 0 && !deleteTopic) return [deleted, [done, ...told]];
  if (deleteTopic || giveBack) return [deleted, [`${done} Its empty topic and the groups' offsets are gone.`, ...told]];
  if (status?.topic_warning?.reason === 'other_winnow')
    return [deleted, [`${done} Its topic stays on the broker, because it may be the view of another Winnow.`]];
  const again = (option: string): string => commandText('winnow view delete', [name], option);
  return [
    deleted,
    [
      `${done} Its empty topic stays on the broker, because it holds the groups' offsets.`,
      `To remove that too: ${again('--delete-topic')}`,
      `To let producers write to it instead: ${again('--give-back')}`,
    ],
  ];
}
