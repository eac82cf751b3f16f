/** The options of the commands that read the service's configuration. They override variables and the file. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Option } from 'commander';
import { anchorBrokerUrl } from '../../config/broker-url.js';
import type { GivenSettings } from '../../config/given.js';
import type { Config } from '../../config/load.js';
import { refuse } from '../../core/error-codes.js';
import { shellWord } from '../../core/shell-word.js';
import { messageOf, readText, textIn } from '../command-output.js';
import { userFolder } from '../user-folder.js';

/** Where `--kafka` opens the proxy, unless `kafka.listen` is set. */
export const LISTEN = '127.0.0.1:9192';

export interface ConfigArguments {
  readonly config?: string;
  readonly kafka?: string;
  readonly catalog?: string;
  readonly schemaRegistry?: string;
}

export function configOption(): Option {
  return new Option(
    '--config <file>',
    "the service's TOML file (default: WINNOW_CONFIG); WINNOW_… variables override it",
  );
}

export function kafkaOption(): Option {
  return new Option(
    '--kafka <broker>',
    `HOST:PORT or URL of the broker; the proxy listens at kafka.listen or ${LISTEN}`,
  );
}

export function catalogOption(): Option {
  return new Option('--catalog <place>', 'SQLite file or postgres:// URL that keeps views, filters and groups');
}

export function registryOption(): Option {
  return new Option(
    '--schema-registry <url>',
    'registry with the schemas of Avro and Protobuf (schemas.registry_url)',
  ).argParser((url) => anchorBrokerUrl(url, process.cwd()));
}

/** Returns the path in `--config` or WINNOW_CONFIG. An empty variable, as in `WINNOW_CONFIG= winnow`, is unset. */
export function configFileOf({ config }: ConfigArguments): string | undefined {
  return config ?? (process.env['WINNOW_CONFIG'] || undefined);
}

/** Throws a `Refusal`, which names every offending key. */
export async function readConfig(options: ConfigArguments): Promise<Config> {
  const { configFrom } = await import('../../config/load.js');
  return configFrom(await readGiven(options));
}

/** Collects the settings from the file, the variables and the options. */
export async function readGiven(options: ConfigArguments): Promise<GivenSettings> {
  const { givenIn } = await import('../../config/load.js');
  const { NAMED_SECTIONS } = await import('../../config/named-sections.js');
  const { kafka, catalog, schemaRegistry } = options;
  const file = configFileOf(options);
  const given = givenIn(file === undefined ? '' : await textOf(file), process.env, file);
  const set = (origin: string, section: string, key: string, value: string): void =>
    void given.sections.get(section)!.set(key, { value, origin });
  if (catalog !== undefined) {
    const isUrl = catalog.includes('://');
    set('--catalog', 'catalog', 'file', isUrl ? '' : resolve(catalog));
    set('--catalog', 'catalog', 'url', isUrl ? catalog : '');
  }
  if (kafka !== undefined) {
    if (file === undefined && /^[\w-]+$/.test(kafka) && !given.sections.get('brokers')!.has(kafka))
      adviseOnUsersFile(given);
    const stream = String(given.value('kafka', 'stream') ?? 'kafka');
    // `--kafka file:PATH` becomes an entry of [brokers], since only there is the file's schema registry used too.
    const isEntry = /^file:(?!\d+(,|$))/.test(kafka) && !given.sections.get('brokers')!.has(stream);
    if (isEntry) set('--kafka', 'brokers', stream, NAMED_SECTIONS.brokers.anchor(kafka, process.cwd()));
    if (isEntry && schemaRegistry) set('--schema-registry', 'registries', stream, schemaRegistry);
    set('--kafka', 'kafka', 'broker', isEntry ? stream : kafka);
    if ((given.value('kafka', 'listen') ?? '') === '') set('--kafka', 'kafka', 'listen', LISTEN);
  }
  if (schemaRegistry !== undefined) set('--schema-registry', 'schemas', 'registry_url', schemaRegistry);
  return given;
}

/**
 * Adds an error that suggests `--config` if the user has a personal config.toml. The service never reads that file by
 * default, because all of its callers could then reach the user's clusters with the user's credentials.
 */
function adviseOnUsersFile({ faults }: GivenSettings): void {
  const file = join(userFolder(process.env), 'config.toml');
  if (existsSync(file))
    faults.push(
      `--kafka: a service doesn't read your own clusters. To serve them all, add --config ${shellWord(file)}`,
    );
}

/** Reads a file asynchronously, because a running service also calls this to reload its configuration. */
async function textOf(file: string): Promise<string> {
  const unreadable = (thrown: unknown): never => refuse('not_found', `cannot read ${file}: ${messageOf(thrown)}`);
  return file === '-' ? readText(file) : textIn(await readFile(file).catch(unreadable), file);
}
