/** `winnow view delete`: deletes a view, and says what became of its topic. */
import type { Command } from 'commander';
import { listsIn } from '../../catalog/views/hiding.js';
import type { View } from '../../client/view.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import { shown } from '../terminal-text.js';
import { unless } from './service-command.js';

export interface DeleteArguments {
  readonly deleteTopic?: boolean;
  readonly giveBack?: boolean;
}

interface DeleteCall {
  readonly name: string;
  readonly view: View;
  readonly options: DeleteArguments;
}

export function deleteOptions(command: Command): Command {
  return command
    .option('--delete-topic', "also delete its empty topic, and with it the groups' offsets")
    .option('--give-back', 'make that topic an ordinary one that accepts writes, and move its groups to offset 0');
}

/** Returns what `--json` prints, and the lines for a person. */
export async function deleteView(call: DeleteCall): Promise<[reply: object, lines: string[]]> {
  const lists = listsIn((await unless(call.view.status()))?.revision?.beside);
  const flags = Object.entries(lists).map(([list, paths]) => `--${list} ${shellWord(paths.join(','))}`);
  const [reply, lines] = await deleteWithTopic(call);
  if (flags.length > 0) lines.push(`A new view of this name hides no fields, unless you repeat: ${flags.join(' ')}`);
  return [reply, lines];
}

async function deleteWithTopic({ view, name, options }: DeleteCall): Promise<[reply: object, lines: string[]]> {
  const { deleteTopic = false, giveBack = false } = options;
  const deleted = await view.delete({ deleteTopic, giveBack });
  const done = `View ${name} is deleted.`;
  if (deleted.warnings !== undefined) return [deleted, [done, ...deleted.warnings.map(({ hint }) => shown(hint))]];
  if (deleteTopic || giveBack) return [deleted, [`${done} Its empty topic and the groups' offsets are gone.`]];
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
