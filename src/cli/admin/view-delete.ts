/** `winnow view delete`: deletes a view, and says what became of its topic. */
import type { Command } from 'commander';
import type { View } from '../../client/view.js';
import { commandText } from '../../core/shell-word.js';

export interface DeleteArguments {
  readonly deleteTopic?: boolean;
}

interface DeleteCall {
  readonly name: string;
  readonly view: View;
  readonly options: DeleteArguments;
}

export function deleteOptions(command: Command): Command {
  return command.option('--delete-topic', "also delete its empty topic, and with it the groups' offsets");
}

/** Returns what `--json` prints, and the lines for a person. */
export async function deleteView({ view, name, options }: DeleteCall): Promise<[reply: object, lines: string[]]> {
  const { deleteTopic = false } = options;
  const deleted = await view.delete({ deleteTopic });
  if (deleteTopic) return [deleted, [`View ${name} is deleted. Its empty topic and the groups' offsets are gone.`]];
  const stays = `View ${name} is deleted. Its empty topic stays on the broker, because it holds the groups' offsets.`;
  return [deleted, [stays, `To remove that too: ${commandText('winnow view delete', [name], '--delete-topic')}`]];
}
