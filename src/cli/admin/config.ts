/**
 * `winnow config check` tells whether `winnow serve` would accept its configuration, and prints the settings
 * (docs/reference/configuration.md). It opens no port, connection or catalog, and writes no file.
 *
 * Exit codes: 0 accepted, 2 refused.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { declared, FIXED, type GivenSettings } from '../../config/given.js';
import type { Config } from '../../config/load.js';
import { itemsOf } from '../../config/setting.js';
import { WALL_CLOCK } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { masked } from '../../core/safe-text.js';
import { guarded, STANDARD_OUTPUT } from '../command-output.js';
import { schemasOf } from '../schemas-option.js';
import {
  catalogOption,
  type ConfigArguments,
  configOption,
  kafkaOption,
  readGiven,
  registryOption,
} from './config-options.js';

export function register(program: Command): void {
  program
    .command('config')
    .description("check the service's configuration")
    .command('check')
    .description('check what winnow serve would start with, and print it without secrets')
    .addOption(configOption())
    .addOption(kafkaOption())
    .addOption(catalogOption())
    .addOption(registryOption())
    .action(check);
}

async function check(options: ConfigArguments): Promise<void> {
  process.exitCode = await guarded('config check', STANDARD_OUTPUT, async () => {
    const { configFrom } = await import('../../config/load.js');
    const given = await readGiven(options);
    await checkFiles(configFrom(given));
    for (const [section, values] of given.sections) {
      STANDARD_OUTPUT.out(`[${section}]`);
      const keys = FIXED.has(section) ? Object.keys(FIXED.get(section)!) : values.keys();
      for (const key of keys) STANDARD_OUTPUT.out(masked(lineOf(given, section, key)));
      STANDARD_OUTPUT.out('');
    }
    return 0;
  });
}

/** Runs the startup steps of `winnow serve` that need no network, such as loading certificates. */
async function checkFiles(config: Config): Promise<void> {
  const { auth, brokers, catalog, http, kafka, schemas, stores } = config;
  const { NO_CATALOG } = await import('../../config/kafka-proxy-settings.js');
  const { followBrokers, followCatalog, followRegistries } = await import('../../config/followed-tls.js');
  const { Renewals } = await import('../../config/renewals.js');
  const ignore = (): void => undefined;
  const renewals = new Renewals({ info: ignore, warn: ({ fault }) => STANDARD_OUTPUT.error(`warning: ${fault}`) });
  if (catalog.url !== '') {
    const { planPostgres } = await import('../../server/catalog/db/postgres-url.js');
    planPostgres(catalog.url, process.env, (paths) => followCatalog(paths, renewals));
  } else if (catalog.file !== '' && !existsSync(dirname(catalog.file)))
    refuse('not_found', `The folder of catalog.file, ${dirname(catalog.file)}, does not exist. Create it.`);
  else if (catalog.file === '' && kafka !== undefined) refuse('invalid_request', NO_CATALOG);
  if (http.tls !== undefined) {
    const { TlsPort } = await import('../../server/http/tls-port.js');
    void new TlsPort(http.tls, renewals, { info: ignore });
  }
  if (auth.jwt !== undefined) {
    const { fault } = await (await import('../../server/http/auth/tokens.js')).TokenReader.open(auth.jwt, WALL_CLOCK);
    if (fault !== undefined) STANDARD_OUTPUT.error(`warning: ${fault}`);
  }
  if (auth.oidc !== undefined && auth.groups.size + auth.clients.size === 0)
    STANDARD_OUTPUT.error(
      'warning: auth.groups is empty, so nobody who signs in at auth.oidc_issuer has any permissions',
    );
  if (kafka !== undefined) {
    (await import('../../views/proxy/transport.js')).createAcceptor(kafka, ignore, { renewals, onNames: ignore });
    if (kafka.logins_file !== '')
      (await import('../../config/logins-file.js')).followLoginsFile(kafka, renewals, ignore);
    const fault = (await import('../../config/certified-names.js')).CertifiedNames.of(kafka)?.bootstrapFault();
    if (fault !== undefined) STANDARD_OUTPUT.error(`warning: ${fault}`);
  }
  for (const [name, { folder }] of Object.entries(stores)) {
    // Only a warning: the service starts without the folder, because it may be mounted later.
    if (!existsSync(folder)) STANDARD_OUTPUT.error(`warning: stores.${name}: the folder ${folder} does not exist`);
  }
  followBrokers(config, renewals);
  followRegistries(config, renewals);
  const sharing = (await import('../../config/registries.js')).sharedRegistryWarning(config);
  if (sharing !== undefined) STANDARD_OUTPUT.error(`warning: ${sharing}`);
  // Starting a local engine reads the files that the brokers' settings name and compiles the schemas, as `serve` does.
  const { withLocalEngine } = await import('../local-engine.js');
  const clusters = { ...brokers, ...(kafka && { 'kafka.broker': kafka.broker }) };
  const folder = schemasOf(schemas.folder === '' ? {} : { schemas: schemas.folder });
  await withLocalEngine({ brokers: clusters, schemas: folder, isIsolated: true }, () => Promise.resolve());
}

function lineOf(given: GivenSettings, section: string, key: string): string {
  const setting = FIXED.get(section)?.[key];
  const entry = given.sections.get(section)!.get(key);
  if (entry === undefined) return `${key} = ${JSON.stringify(setting!.fallback)}`;
  const { value, origin, isInFile } = entry;
  if (isInFile === true) return `${key}_file = ${JSON.stringify(value)} # from ${origin}`;
  if (declared(section, key)?.isSecret && String(value) !== '') return `# ${key} is a secret from ${origin}`;
  // An environment variable holds numbers, booleans and lists as strings. Print them with their TOML types.
  const read = setting?.read(value, key);
  const isBare = typeof setting?.fallback === 'number' || typeof read === 'boolean';
  const items = Array.isArray(setting?.fallback) ? itemsOf(value) : value;
  return `${key} = ${tomlOf(isBare ? read : items)} # from ${origin}`;
}

/** Formats a value as TOML. JSON syntax is valid TOML, except that an object must become an inline table. */
function tomlOf(value: unknown): string {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return JSON.stringify(value);
  return `{ ${Object.entries(value)
    .map(([key, one]) => `${JSON.stringify(key)} = ${tomlOf(one)}`)
    .join(', ')} }`;
}
