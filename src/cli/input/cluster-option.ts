/** The option with which a command takes its cluster from the settings of another Kafka client. */
import { type Command, Option } from 'commander';
import type { ConfigArguments } from '../admin/config-options.js';
import { addOptions } from '../help.js';

/** The options that decide which cluster an argument means. */
export interface ClusterArguments extends ConfigArguments {
  readonly commandConfig?: string;
}

/** Kafka's tools have the same flag. kcat's is `-F`, which `grep` uses for something else. */
export function clusterOption(command: Command): Command {
  return addOptions(command, 'topics', [
    new Option(
      '--command-config <file>',
      'connect as this client.properties or kcat file says; inputs are then topics',
    ),
  ]);
}

/** With `--command-config`, giving no input means the whole cluster (`/`) instead of standard input. */
export function inputsOf(names: readonly string[], { commandConfig }: ClusterArguments): readonly string[] {
  return names.length === 0 && commandConfig !== undefined ? ['/'] : names;
}
