/** The options of the commands that read the service's configuration. They override variables and the file. */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Option } from 'commander';
import { anchorBrokerUrl } from '../../config/broker-url.js';
import type { GivenSettings } from '../../config/given.js';
import type { Config } from '../../config/load.js';
import { refuse } from '../../core/error-codes.js';
import { messageOf, readText, textIn } from '../command-output.js';

/** Where `--kafka` opens the listener, unless `kafka.listen` is set. */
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
  return new Option('--kafka <broker>', `HOST:PORT or URL of the broker; the listener is at kafka.listen or ${LISTEN}`);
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

/** An empty variable is how shells unset one for a single command. */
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
    set('--kafka', 'kafka', 'broker', kafka);
    if ((given.value('kafka', 'listen') ?? '') === '') set('--kafka', 'kafka', 'listen', LISTEN);
  }
  if (schemaRegistry !== undefined) set('--schema-registry', 'schemas', 'registry_url', schemaRegistry);
  return given;
}

/** Doesn't block, because a running service reads the file again. */
async function textOf(file: string): Promise<string> {
  const unreadable = (thrown: unknown): never => refuse('not_found', `cannot read ${file}: ${messageOf(thrown)}`);
  return file === '-' ? readText(file) : textIn(await readFile(file).catch(unreadable), file);
}
