/**
 * Turns the files given to `winnow ui` or `winnow mcp` into the stores and topics of the command's embedded service.
 */
import { tmpdir } from 'node:os';
import type { Config } from '../../config/load.js';
import { refuse } from '../../core/error-codes.js';
import { InputList } from '../input/list.js';
import { FILES } from './file-log.js';
import { FileTopics } from './file-topics.js';
import { privateFolder } from './private-folder.js';
import type { UiArguments, UiConfig } from './ui-config.js';

/** Throws if a file named on the command line can't be read. Without files, returns the configured stores. */
export function servedFiles(
  { files, config }: UiConfig,
  options: UiArguments,
  signal: AbortSignal,
  say: (text: string) => void,
): Pick<Config, 'stores'> & { inputs?: FileTopics } {
  if (files.length === 0) return { stores: config.stores };
  const list = new InputList(files, options);
  for (const input of list.inputs) {
    if (input.kind !== 'unreadable') continue;
    if (files.includes(input.name)) refuse('not_found', `${input.name}: ${input.why}`);
    say(`${input.name}: ${input.why}`);
  }
  if (list.inputs.length === 0) {
    say(`There is no file to show in ${files.join(', ')}. Name a file, a folder or kafka://HOST:PORT.`);
    return { stores: {} };
  }
  const folder = privateFolder(tmpdir());
  const inputs = new FileTopics(list.byTopic(), { folder, options, signal, warn: say }, config.continuation.keys);
  return { stores: { ...list.stores, [FILES]: { folder } }, inputs };
}
