/** Turns the arguments of `winnow ui` into the settings of a service that only this user can use. */
import { createHash, randomBytes } from 'node:crypto';
import { fstatSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Config, configFrom } from '../../config/load.js';
import { ACTIONS } from '../../core/access/permission.js';
import { refuse } from '../../core/error-codes.js';
import { LISTEN, readGiven } from '../admin/config-options.js';
import { countOf } from '../command-output.js';
import { type BrokerArgument, brokerOf } from '../input/broker-argument.js';
import { FILES } from './file-log.js';
import type { UiArguments } from './ui-run.js';

/** The sections that say what a service reads. Named inputs take their place. */
const SOURCE_SECTIONS = ['stores', 'brokers', 'kafka', 'catalog'];

const PORT_MAX = 65_535;

export interface UiConfig {
  readonly config: Config;
  /** The arguments that are no broker's address. */
  readonly files: readonly string[];
  readonly brokers: readonly BrokerArgument[];
}

/** `secret` becomes the only API key. It may do everything, but only with the named inputs. */
export async function uiConfigOf(names: readonly string[], options: UiArguments, secret: string): Promise<UiConfig> {
  const port = countOf(options.port ?? '0', '--port');
  if (port > PORT_MAX) refuse('invalid_request', `--port takes a number up to ${PORT_MAX}, not ${port}.`);
  const given = await readGiven(options);
  const section = (name: string) => given.sections.get(name)!;
  const set = (name: string, key: string, value: unknown): void =>
    void (value !== undefined && section(name).set(key, { value, origin: 'winnow ui' }));
  const hasListener = Boolean(given.value('kafka', 'broker'));
  const isConfigured = hasListener || section('stores').size + section('brokers').size > 0;
  const input = fstatSync(0);
  const isPiped = options.config !== '-' && (input.isFIFO() || input.isFile() || input.isSocket());
  const inputs = names.length > 0 ? names : isPiped ? ['-'] : isConfigured ? [] : ['.'];
  for (const name of ['http', 'auth', 'console', 'columns', ...(inputs.length > 0 ? SOURCE_SECTIONS : [])])
    if (name !== 'catalog' || options.catalog === undefined) section(name).clear();

  const urls = [...new Set(inputs.flatMap((name) => brokerOf(name)?.url ?? []))];
  const nameOf = (url: string | undefined): string => `kafka${urls.indexOf(url!) || ''}`;
  const brokers = inputs.flatMap((name) => brokerOf(name, nameOf(brokerOf(name)?.url)) ?? []);
  const files = inputs.filter((name) => brokerOf(name) === undefined);
  for (const url of urls.slice(1)) set('brokers', nameOf(url), url);
  set('kafka', 'broker', urls[0]);
  const [onlyBroker, ...otherBrokers] = section('brokers').keys();
  if (urls.length === 0 && !hasListener && otherBrokers.length === 0)
    for (const key of ['broker', 'stream']) set('kafka', key, onlyBroker);
  for (const key of ['advertised_host', 'ports', 'tls_cert', 'tls_key', 'tls_ca']) section('kafka').delete(key);
  // The port is chosen once the brokers are known.
  set('kafka', 'listen', given.value('kafka', 'broker') ? LISTEN.replace(/\d+$/, '0') : '');

  const topics = brokers.map(({ broker, topic = '*' }) => `broker:${broker}/${encodeURIComponent(topic)}`);
  const sources = inputs.length === 0 ? ['store:*/*', 'broker:*/*'] : [`store:${FILES}/*`, ...topics];
  const grants = ['scan', 'stream:*/*', ...sources, ...ACTIONS.map((action) => `${action}:*/*/*`)];
  set('auth', 'keys', [`ui sha256:${createHash('sha256').update(secret).digest('hex')} ${grants.join(' ')}`]);
  set('continuation', 'keys', [randomBytes(32).toString('hex')]);
  set('http', 'port', port);
  set('columns', 'enabled', false);
  set('schemas', 'folder', options.schemas && resolve(options.schemas));
  set('schemas', 'registry_url', options.schemaRegistry);
  set('schemas', 'id_bytes', options.schemaIdBytes);
  return { config: configFrom(given), files, brokers };
}
