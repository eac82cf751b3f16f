/** Turns the arguments of `winnow ui` into the settings of a service that only this user can use. */
import { createHash, randomBytes } from 'node:crypto';
import { fstatSync } from 'node:fs';
import { resolve } from 'node:path';
import type { GivenValue } from '../../config/given.js';
import { type Config, configFrom } from '../../config/load.js';
import { ACTIONS } from '../../core/access/permission.js';
import { refuse } from '../../core/error-codes.js';
import { shellWord } from '../../core/shell-word.js';
import { checkSegmentFormat } from '../../segment/formats.js';
import { type ConfigArguments, configFileOf, LISTEN, readGiven } from '../admin/config-options.js';
import { countOf } from '../command-output.js';
import { type BrokerArgument, brokerOf } from '../input/broker-argument.js';
import type { InputOptions } from '../input/open.js';
import type { SchemasArgument } from '../schemas-option.js';
import { FILES } from './file-log.js';

export interface UiArguments extends InputOptions, SchemasArgument, ConfigArguments {
  readonly port?: string;
  readonly open: boolean;
}

/** The sections that say what a service reads. Named inputs take their place. */
const SOURCE_SECTIONS = ['stores', 'brokers', 'kafka', 'catalog'];

const ORIGIN = 'winnow ui';
const HOST = '127.0.0.1';
const PORT_MAX = 65_535;

export interface UiConfig {
  readonly config: Config;
  /** The arguments that are no broker's address. */
  readonly files: readonly string[];
  readonly brokers: readonly BrokerArgument[];
  /** The command that serves the same views, but for its catalog. */
  readonly serve: string;
}

/** `secret` becomes the only API key. It may do everything, but only with the named inputs. */
export async function uiConfigOf(names: readonly string[], options: UiArguments, secret: string): Promise<UiConfig> {
  const { port = '0', format, baseOffset = '0' } = options;
  if (!/^\d+$/.test(port) || Number(port) > PORT_MAX)
    refuse('invalid_request', `--port takes a number up to ${PORT_MAX}, not ${JSON.stringify(port)}.`);
  // Files are read much later.
  if (format !== undefined) checkSegmentFormat(format, '--format');
  countOf(baseOffset, '--base-offset');
  const given = await readGiven(options);
  const section = (name: string): Map<string, GivenValue> => given.sections.get(name)!;
  const set = (name: string, key: string, value: unknown): void =>
    void (value !== undefined && section(name).set(key, { value, origin: ORIGIN }));
  const hasListener = Boolean(given.value('kafka', 'broker'));
  const isConfigured = hasListener || section('stores').size + section('brokers').size > 0;
  const hasCatalog = [...section('catalog').values()].some(({ origin }) => origin !== '--catalog');
  const input = fstatSync(0);
  const isPiped = options.config !== '-' && (input.isFIFO() || input.isFile() || input.isSocket());
  const inputs = names.length > 0 ? names : isPiped ? ['-'] : isConfigured ? [] : ['.'];
  for (const name of ['auth', 'columns', ...(inputs.length > 0 ? SOURCE_SECTIONS : [])])
    if (name !== 'catalog' || options.catalog === undefined) section(name).clear();

  const urls = [...new Set(inputs.flatMap((name) => brokerOf(name)?.url ?? []))];
  const nameOf = (url: string | undefined): string => `kafka${urls.indexOf(url!) || ''}`;
  const brokers = inputs.flatMap((name) => brokerOf(name, nameOf(brokerOf(name)?.url)) ?? []);
  const files = inputs.filter((name) => brokerOf(name) === undefined);
  for (const url of urls.slice(1)) set('brokers', nameOf(url), url);
  set('kafka', 'broker', urls[0]);
  // A configured catalog may be in use, and must not be given a listener that it was not meant for.
  if (!hasListener && inputs.length === 0 && section('brokers').size === 1 && !hasCatalog)
    set('kafka', 'broker', [...section('brokers').keys()][0]);
  for (const key of ['advertised_host', 'ports', 'tls_cert', 'tls_key', 'tls_ca']) section('kafka').delete(key);
  const broker = given.value('kafka', 'broker') as string | undefined;
  set('kafka', 'listen', broker ? `${HOST}:0` : '');

  const topics = brokers.map((one) => `broker:${one.broker}/${encodeURIComponent(one.topic ?? '*')}`);
  const sources = inputs.length === 0 ? ['store:*/*', 'broker:*/*'] : [`store:${FILES}/*`, ...topics];
  const grants = ['scan', 'stream:*/*', ...sources, ...ACTIONS.map((action) => `${action}:*/*/*`)];
  set('auth', 'keys', [`winnow-ui sha256:${createHash('sha256').update(secret).digest('hex')} ${grants.join(' ')}`]);
  set('continuation', 'keys', [randomBytes(32).toString('hex')]);
  set('http', 'host', HOST);
  set('http', 'port', port);
  set('columns', 'enabled', false);
  set('console', 'enabled', true);
  set('schemas', 'folder', options.schemas && resolve(options.schemas));
  set('schemas', 'registry_url', options.schemaRegistry);
  set('schemas', 'id_bytes', options.schemaIdBytes);
  const config = configFrom(given);
  // Other users can see command lines, so a URL with a password goes in a variable.
  const variables = [...section('schemas')].flatMap(([key, { origin, value }]) =>
    origin === ORIGIN ? `WINNOW_SCHEMAS_${key.toUpperCase()}=${shellWord(String(value))}` : [],
  );
  // The shell that started this command may have had these variables for that one line only.
  for (const { origin, value } of [...section('brokers').values(), ...section('kafka').values()])
    if (/^WINNOW_(BROKERS_\w+|KAFKA_BROKER)$/.test(origin)) variables.push(`${origin}=${shellWord(String(value))}`);
  const file = inputs.length === 0 ? configFileOf(options) : undefined;
  const words = ['winnow serve', ...(file ? ['--config', shellWord(file)] : [])];
  if (urls[0] !== undefined && config.kafka?.broker.login)
    variables.push(`WINNOW_KAFKA_BROKER=${shellWord(urls[0])} WINNOW_KAFKA_LISTEN=${LISTEN}`);
  else if (section('kafka').get('broker')?.origin === ORIGIN) words.push('--kafka', shellWord(broker!));
  return { config, files, brokers, serve: [...variables, ...words].join(' ') };
}
