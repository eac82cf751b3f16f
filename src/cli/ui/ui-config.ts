/** Turns the arguments of `winnow ui` or `winnow mcp` into the settings of a service that only this user can use. */
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, fstatSync } from 'node:fs';
import { resolve } from 'node:path';
import type { GivenValue } from '../../config/given.js';
import { type Config, configFrom } from '../../config/load.js';
import { schemeOf } from '../../config/remote-url.js';
import { escapedName } from '../../core/access/grant-pattern.js';
import { ACTIONS } from '../../core/access/permission.js';
import { refuse } from '../../core/error-codes.js';
import { shellWord } from '../../core/shell-word.js';
import { checkSegmentFormat } from '../../engine/segment/formats.js';
import { configFileOf, LISTEN, readGiven } from '../admin/config-options.js';
import { countOf } from '../command-output.js';
import type { BrokerArgument } from '../input/broker-argument.js';
import { type ClusterArguments, inputsOf } from '../input/cluster-option.js';
import { namedClusters } from '../input/named-clusters.js';
import type { InputOptions } from '../input/open.js';
import type { SchemasArgument } from '../schemas-option.js';
import { FILES } from './file-log.js';
import { sortInputs, usableClusters } from './ui-inputs.js';

export interface UiArguments extends InputOptions, SchemasArgument, ClusterArguments {
  readonly port?: string;
  readonly listenerPort?: string;
  readonly open?: boolean;
}

/** The configuration sections that say what a service reads. They are ignored if inputs are given as arguments. */
const SOURCE_SECTIONS = ['stores', 'brokers', 'registries', 'kafka', 'catalog'];

const HOST = '127.0.0.1';
const PORT_MAX = 65_535;

export interface UiConfig {
  readonly config: Config;
  /** The input arguments that aren't brokers. */
  readonly files: readonly string[];
  readonly brokers: readonly BrokerArgument[];
  /**
   * True if no input was given and `brokers` holds the user's named clusters. One may then fail without stopping the
   * rest.
   */
  readonly hasAllClusters: boolean;
  /** The `winnow serve` command line that serves the same views. The caller appends `--catalog`. */
  readonly serve: string;
}

export interface ServingCommand {
  readonly name: string;
  /** Returns the inputs if none is named. An empty list stands for the configured stores and brokers. */
  defaultInputs(isConfigured: boolean, options: UiArguments): string[];
}

const UI: ServingCommand = {
  name: 'winnow ui',
  defaultInputs(isConfigured, options) {
    const input = fstatSync(0);
    const isPiped = options.config !== '-' && (input.isFIFO() || input.isFile() || input.isSocket());
    return isPiped ? ['-'] : isConfigured ? [] : ['.'];
  },
};

/** `secret` becomes the only API key. The key may perform every action, but can read only the command's inputs. */
export async function uiConfigOf(
  names: readonly string[],
  options: UiArguments,
  secret: string,
  command: ServingCommand = UI,
): Promise<UiConfig> {
  const { port = '0', listenerPort, format, baseOffset = '0' } = options;
  checkPort(port, '--port');
  if (listenerPort !== undefined) checkPort(listenerPort, '--listener-port');
  // Validate these options now, because the files they apply to are read much later.
  if (format !== undefined) checkSegmentFormat(format, '--format');
  countOf(baseOffset, '--base-offset');
  const given = await readGiven(options);
  const section = (name: string): Map<string, GivenValue> => given.sections.get(name)!;
  const set = (name: string, key: string, value: unknown): void =>
    void (value !== undefined && section(name).set(key, { value, origin: command.name }));
  const hasProxy = Boolean(given.value('kafka', 'broker'));
  const isConfigured = hasProxy || section('stores').size + section('brokers').size > 0;
  const hasCatalog = [...section('catalog').values()].some(({ origin }) => origin !== '--catalog');
  const named = inputsOf(names, options);
  const clusters = namedClusters(options);
  const hasClusters = (): boolean => clusters.names.length > 0 || clusters.fault !== undefined;
  const inputs = named.length > 0 ? named : command.defaultInputs(isConfigured || hasClusters(), options);
  const hasAllClusters = inputs.length === 0 && !isConfigured;
  const isAsConfigured = inputs.length === 0 && isConfigured;
  for (const name of ['auth', 'columns', ...(isAsConfigured ? [] : SOURCE_SECTIONS)])
    if (name !== 'catalog' || options.catalog === undefined) section(name).clear();

  const { brokers, files } = hasAllClusters
    ? { brokers: await usableClusters(options, command.name), files: [] }
    : sortInputs(inputs, options);
  // Pick the broker behind the Kafka proxy. Creating a view writes to the cluster, so with several named
  // clusters none is picked: their order in the configuration file must not decide that.
  const listened = hasAllClusters && clusters.names.length > 1 ? undefined : brokers.find((one) => !one.hasStreams);
  set('kafka', 'broker', listened?.givenAs === 'url' ? listened.url : listened?.broker);
  set('kafka', 'stream', listened?.broker);
  const urlOf = (name: string): string => String(given.value('brokers', name));
  // The only configured Kafka broker gets a proxy by default, unless a catalog (the database of views) is
  // configured: another service may be using that catalog, and it wasn't set up for this proxy.
  const [only, ...others] = [...section('brokers').keys()].filter((name) => mayHaveProxy(urlOf(name)));
  if (!hasProxy && isAsConfigured && others.length === 0 && !hasCatalog) set('kafka', 'broker', only);
  for (const key of ['advertised_host', 'advertised_ports', 'ports', 'server_names', 'tls_cert', 'tls_key', 'tls_ca'])
    section('kafka').delete(key);
  const broker = given.value('kafka', 'broker') as string | undefined;
  if (listenerPort !== undefined && !broker)
    refuse(
      'invalid_request',
      '--listener-port needs a Kafka broker. Name one as kafka://HOST:PORT. For the page, give --port.',
    );
  const listen = `${HOST}:${Number(listenerPort ?? 0)}`;
  set('kafka', 'listen', broker ? listen : '');

  const sources = inputs.length === 0 ? ['stream:*/*', 'store:*/*', 'broker:*/*'] : grantsOn(brokers, files);
  const grants = ['scan', ...sources, ...ACTIONS.map((action) => `${action}:*/*/*`)];
  set('auth', 'keys', [`winnow-ui sha256:${createHash('sha256').update(secret).digest('hex')} ${grants.join(' ')}`]);
  set('continuation', 'keys', [randomBytes(32).toString('hex')]);
  set('http', 'host', HOST);
  set('http', 'port', port);
  for (const key of ['tls_cert', 'tls_key', 'tls_ca']) section('http').delete(key);
  // Turn off load shedding. Rejecting the only user protects nobody, and a slow machine's event loop always lags.
  set('admission', 'loop_delay_max', '0ms');
  set('admission', 'scans_per_caller', 0);
  set('columns', 'enabled', false);
  // A configured audit log belongs to `winnow serve`, and this user may not even be allowed to open its file.
  set('audit', 'enabled', false);
  set('console', 'enabled', true);
  set('schemas', 'folder', options.schemas && resolve(options.schemas));
  set('schemas', 'registry_url', options.schemaRegistry);
  set('schemas', 'id_bytes', options.schemaIdBytes);
  const listed = brokers.filter(({ url }) => url !== broker || listened?.givenAs !== 'url');
  const config = configFrom(given, {
    brokers: Object.fromEntries(listed.flatMap((one) => Object.entries(one.brokers))),
    registries: Object.fromEntries(brokers.flatMap((one) => Object.entries(one.registries))),
  });
  // Build the equivalent `winnow serve` command. Other users can see command lines, so a URL that may contain a
  // password goes in an environment variable.
  const variables = [...section('schemas')].flatMap(([key, { origin, value }]) =>
    origin === command.name ? `WINNOW_SCHEMAS_${key.toUpperCase()}=${shellWord(String(value))}` : [],
  );
  // Repeat these variables, because they may have been set for this one command only (`VAR=x winnow ui`).
  for (const { origin, value } of [...section('brokers').values(), ...section('kafka').values()])
    if (/^WINNOW_(BROKERS_\w+|KAFKA_BROKER)$/.test(origin)) variables.push(`${origin}=${shellWord(String(value))}`);
  if (listened?.givenAs === 'file') variables.push(`WINNOW_BROKERS_KAFKA=${shellWord(listened.url)}`);
  if (listened && listened.broker !== 'kafka') variables.push(`WINNOW_KAFKA_STREAM=${listened.broker}`);
  const isInFile = listened?.givenAs === 'name' && existsSync(clusters.file);
  const file = isAsConfigured ? configFileOf(options) : isInFile && clusters.file;
  const words = ['winnow serve', ...(file ? ['--config', shellWord(file)] : [])];
  const hasLogin = listened?.givenAs === 'url' && Boolean(config.kafka?.broker.login);
  if (hasLogin) variables.push(`WINNOW_KAFKA_BROKER=${shellWord(listened.url)}`);
  else if (section('kafka').get('broker')?.origin === command.name) words.push('--kafka', shellWord(broker!));
  const hasOwnPort = Number(listenerPort) > 0;
  if (hasOwnPort || hasLogin) variables.push(`WINNOW_KAFKA_LISTEN=${hasOwnPort ? listen : LISTEN}`);
  return { config, files, brokers, hasAllClusters, serve: [...variables, ...words].join(' ') };
}

function checkPort(port: string, flag: string): void {
  if (!/^\d+$/.test(port) || Number(port) > PORT_MAX)
    refuse('invalid_request', `${flag} takes a number up to ${PORT_MAX}, not ${JSON.stringify(port)}.`);
}

function mayHaveProxy(url: string): boolean {
  return schemeOf(url)?.hasStreams !== true;
}

/**
 * Returns the API key's grants for the files and for the topics that the broker addresses name. If a broker has streams
 * (Iggy), the `stream:` grants are limited to the named streams, instead of covering all of them.
 */
function grantsOn(brokers: readonly BrokerArgument[], files: readonly string[]): string[] {
  const grants = brokers.flatMap(({ broker, hasStreams, stream, topic }) => {
    const [head, tail] = [stream, topic].map((name) => (name === undefined ? '*' : escapedName(name)));
    return hasStreams
      ? [`stream:${head}/${tail}`, `broker:${broker}/*`]
      : [`stream:${head}/*`, `broker:${head}/${tail}`];
  });
  const isNarrow = brokers.some(({ hasStreams }) => hasStreams);
  if (isNarrow && files.length === 0) return grants;
  return [`stream:${isNarrow ? FILES : '*'}/*`, `store:${FILES}/*`, ...grants];
}
