/**
 * `winnow catalog backup | restore | check | new-epoch` maintains the configured catalog, even while services use it
 * (docs/contract/catalog.md §6).
 *
 * Exit codes: 0 success, 1 `check` found damage, 2 the command was refused or the catalog is unreachable.
 */
import { type Command, Option } from 'commander';
import type { CatalogLocation } from '../../server/catalog/open-catalog.js';
import type { Config } from '../../config/load.js';
import { guarded, STANDARD_OUTPUT } from '../command-output.js';
import { figure } from '../terminal-text.js';
import { catalogOption, type ConfigArguments, configOption, readConfig } from './config-options.js';
import type { RestoreArguments } from './restore.js';

const EXIT_DONE = 0;
const EXIT_DAMAGED = 1;

export function register(program: Command): void {
  const catalog = program
    .command('catalog')
    .description('back up, restore or check the catalog of views, filters and groups');
  const configured = (name: string, description: string): Command =>
    catalog.command(name).description(description).addOption(configOption()).addOption(catalogOption());
  configured('backup', 'write a consistent snapshot of the catalog to a new file')
    .argument('<file>', 'file to write')
    .action(async (file: string, options: ConfigArguments) => run('backup', options, (place) => backup(place, file)));
  configured('restore', 'restore a backup (of SQLite or PostgreSQL) into a new, unused catalog')
    .option('--replaces <place>', 'the old catalog, to compare views with (default with --catalog: the configured one)')
    .option('--widen', "don't pause the views that may show more than before")
    .option('--strict', 'restore nothing if a view may show more')
    .option('--pause', 'pause such views even with --strict or --widen')
    .addOption(new Option('-y, --yes').hideHelp())
    .argument('<file>', 'backup to read')
    .action(async (file: string, options: RestoreArguments) =>
      run('restore', options, async (place, config) => {
        const { restore } = await import('./restore.js');
        await restore(place, file, options, config);
        return EXIT_DONE;
      }),
    );
  configured('check', 'check the catalog for damage').action(async (options: ConfigArguments) =>
    run('check', options, check),
  );
  configured('new-epoch', 'tell the catalog that it went back, for example with a disk snapshot').action(
    async (options: ConfigArguments) => run('new-epoch', options, newEpoch),
  );
}

async function run(
  name: string,
  options: ConfigArguments,
  work: (place: CatalogLocation, config: Config) => Promise<number>,
): Promise<void> {
  process.exitCode = await guarded(`catalog ${name}`, STANDARD_OUTPUT, async () => {
    const config = await readConfig(options);
    const { followCatalog } = await import('../../config/followed-tls.js');
    const warn = (message: string): void => STANDARD_OUTPUT.error(`warning: ${message}`);
    return work({ ...config.catalog, warn, followTls: followCatalog }, config);
  });
}

async function backup(place: CatalogLocation, file: string): Promise<number> {
  const { backupCatalog } = await import('../../server/catalog/backup.js');
  STANDARD_OUTPUT.out(`${figure(await backupCatalog(place, file))} rows written to ${file}`);
  return EXIT_DONE;
}

async function check(place: CatalogLocation): Promise<number> {
  const { checkCatalog } = await import('../../server/catalog/backup.js');
  const damage = await checkCatalog(place);
  for (const line of damage) STANDARD_OUTPUT.out(line);
  if (damage.length === 0) STANDARD_OUTPUT.out('the catalog is sound');
  return damage.length === 0 ? EXIT_DONE : EXIT_DAMAGED;
}

async function newEpoch(place: CatalogLocation): Promise<number> {
  const { beginCatalogEpoch } = await import('../../server/catalog/backup.js');
  const { epoch, kept_position } = await beginCatalogEpoch(place);
  STANDARD_OUTPUT.out(`epoch ${epoch} begins after position ${kept_position}`);
  return EXIT_DONE;
}
