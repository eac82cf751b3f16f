/**
 * The flags with which `grep`, `topics` and `fields` ask a service, instead of reading the brokers themselves.
 *
 * Invariants:
 * - Only `--address` chooses a service. `WINNOW_ADDRESS` doesn't, or it would change what a script reads.
 * - With `--address`, a flag is refused unless the command lists it as supported, so none is silently ignored.
 */
import { type Command, Option } from 'commander';
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { type ServiceArguments, serviceOptions, withService } from '../admin/service-command.js';
import { guarded, STANDARD_OUTPUT } from '../command-output.js';
import { addOptions, HEADINGS } from '../help.js';

/** The flags that choose how the service decodes payloads. */
export const CODEC_FLAGS: readonly string[] = ['--codec', '--schema-ref', '--reader-schema'];

/** Advice for a flag that doesn't work with `--address`, keyed by the flag or by its heading in the help. */
const ADVICE: Readonly<Record<string, string>> = {
  '--byte-rate': "Leave it out. The service's operator can add byte_rate to its broker's URL.",
  [HEADINGS.hiding]: 'Search a view that hides these fields, or choose fields with --select.',
  [HEADINGS.faults]: 'Search a view of faults instead.',
  [HEADINGS.reading]: 'The service has its own schemas and registry, so leave it out.',
  [HEADINGS.files]: 'It is for local files, so leave it out.',
};

export function remoteOptions(command: Command): Command {
  return addOptions(command, 'service', [
    new Option('--address <url>', 'read SOURCE/TOPIC through this service; WINNOW_ADDRESS is not used'),
    ...serviceOptions().filter(({ long }) => long !== '--address'),
  ]);
}

/** Runs a command and sets its exit code. With `--address`, `run` gets a client, and only `workingFlags` are taken. */
export async function runDirectOrRemote(
  command: Command,
  workingFlags: readonly string[],
  run: (winnow?: Winnow) => Promise<number>,
): Promise<void> {
  const typed = command.options.filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
  const ofService = typed.filter(({ helpGroupHeading }) => helpGroupHeading === HEADINGS.service);
  if (command.getOptionValue('address') === undefined) {
    process.exitCode = await guarded(command.name(), STANDARD_OUTPUT, () => {
      if (ofService.length > 0) refuse('invalid_request', `${ofService[0]!.long} is for a service. Add --address URL.`);
      return run();
    });
    return;
  }
  await withService(command.name(), command.opts<ServiceArguments>(), ({ winnow }) => {
    const refusals = typed
      .filter((option) => !ofService.includes(option) && !workingFlags.includes(option.long!))
      .map(({ long, helpGroupHeading = '' }) => {
        return `${long} doesn't work with --address. ${ADVICE[long!] ?? ADVICE[helpGroupHeading] ?? 'Leave it out.'}`;
      });
    return refusals.length === 0 ? run(winnow) : refuse('invalid_request', refusals.join('\n'));
  });
}
