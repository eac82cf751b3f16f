/**
 * `winnow apply` and `winnow export` keep saved filters, groups and views in a TOML file
 * (docs/guides/multi-tenancy.md "Filters in git").
 *
 * Exit codes: 0 success, 1 there were changes and `--exit-code` was given, 2 a refusal or an unreachable service.
 */
import type { Command } from 'commander';
import { type ServiceArguments, serviceCommand, withService } from '../admin/service-command.js';
import { checkOptions, widenOption } from '../check/check-first.js';
import type { ApplyArguments } from './run-apply.js';

/** Adds the commands to the program. */
export function register(program: Command): void {
  const about = 'make the views of a running service equal to a file, and its groups and saved filters too';
  widenOption(checkOptions(serviceCommand(program, 'apply', about)))
    .argument('<file>', 'TOML file as `winnow export` writes it, - for standard input')
    .option('--dry-run', 'print the difference, and change nothing')
    .option('--prune', "also delete what the file doesn't have")
    .option('--exit-code', 'exit with 1 if there is a difference')
    .action((file: string, options: ApplyArguments) =>
      withService('apply', options, async (access) =>
        (await import('./run-apply.js')).applyFile(access, file, options),
      ),
    );
  serviceCommand(program, 'export', 'print the views, groups and saved filters of a running service as TOML').action(
    (options: ServiceArguments) =>
      withService('export', options, async (access) => (await import('./run-apply.js')).exportCatalog(access, options)),
  );
}
