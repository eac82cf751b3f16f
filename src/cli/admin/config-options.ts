/** The options of the commands that read the service's configuration. They override variables and the file. */
import { resolve } from 'node:path';
import { Option } from 'commander';
import type { Config } from '../../config/load.js';

/** Where `--kafka` opens the listener, unless `kafka.listen` is set. */
const LISTEN = '127.0.0.1:9192';

export interface ConfigArguments {
  readonly config?: string;
  readonly kafka?: string;
  readonly catalog?: string;
}

export function kafkaOption(): Option {
  return new Option('--kafka <broker>', `HOST:PORT or URL of the broker; the listener is at kafka.listen or ${LISTEN}`);
}

export function catalogOption(): Option {
  return new Option('--catalog <place>', 'SQLite file or postgres:// URL that keeps views, filters and groups');
}

/** `text` is that of the file. Throws `invalid_request`, which names every offending key. */
export async function configOf(text: string, { kafka, catalog }: ConfigArguments): Promise<Config> {
  const { loadConfig } = await import('../../config/load.js');
  const variables = { ...process.env };
  if (catalog !== undefined) {
    const isUrl = catalog.includes('://');
    variables['WINNOW_CATALOG_FILE'] = isUrl ? '' : resolve(catalog);
    variables['WINNOW_CATALOG_URL'] = isUrl ? catalog : '';
  }
  if (kafka !== undefined) variables['WINNOW_KAFKA_BROKER'] = kafka;
  const config = loadConfig(text, variables);
  if (kafka === undefined || config.kafka !== undefined) return config;
  return loadConfig(text, { ...variables, WINNOW_KAFKA_LISTEN: LISTEN });
}
