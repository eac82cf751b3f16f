/**
 * Loads the TLS files that a broker's or registry's URL names, and reloads them when they change. All clients of one
 * URL share the loaded files, so they use the same certificate and key.
 */
import { WALL_CLOCK } from '../core/clock.js';
import type { TlsOptions } from '../core/tls/options.js';
import type { TokenLogin } from './broker-url.js';
import { warningsOf } from './certificates.js';
import type { ClientFile } from './client-file/client-file.js';
import { FollowedFiles } from './followed-files.js';
import type { Config } from './load.js';
import type { RegistrySettings } from './registry-url.js';
import type { Renewals } from './renewals.js';
import { type ReadFile, readLoginFile, readTlsFiles } from './tls-files.js';
import type { TlsSettings, TlsUse } from './tls-settings.js';

export type FollowedTls = FollowedFiles<TlsOptions>;

const FOLLOWED = new WeakMap<TlsSettings, FollowedTls>();

let warn: ((warning: string) => void) | undefined;

/**
 * Sets where warnings about TLS files go on the command line. A command has no {@link Renewals} to log them, and reads
 * the files for a server only when it needs them.
 */
export function onTlsWarning(listener: typeof warn): void {
  warn = listener;
}

/** The first call for `paths` reads the files, and throws if one can't be used. `owner` starts the error message. */
export function followedTls(owner: string, paths: TlsSettings): FollowedTls {
  let files = FOLLOWED.get(paths);
  if (files !== undefined) return files;
  FOLLOWED.set(paths, (files = new FollowedFiles((read) => readTlsFiles(owner, paths, read))));
  for (const warning of files.pemFiles.flatMap((file) => warningsOf(file, WALL_CLOCK.unixMs()))) warn?.(warning);
  return files;
}

/** Returns the options for a new connection. It checks the files first, because a command has no timer that does. */
export async function currentTls(files: FollowedTls | undefined): Promise<TlsOptions | undefined> {
  await files?.check();
  return files?.value;
}

/** Registers all brokers' TLS files with `renewals`, which reloads them. Throws if a file can't be used. */
export function followBrokers({ kafka, brokers }: Config, renewals: Renewals): void {
  for (const [name, broker] of Object.entries(brokers))
    for (const warning of (broker as ClientFile).warnings ?? []) renewals.warn(`brokers.${name}`, warning);
  const all = Object.entries(brokers)
    .filter(([, { tls }]) => tls === undefined || tls !== kafka?.broker.tls)
    .map(([name, broker]) => ({ name, broker, setting: `brokers.${name}` }));
  if (kafka) all.push({ name: 'kafka.broker', broker: kafka.broker, setting: 'kafka.broker' });
  for (const { name, broker, setting } of all) {
    const { tls, login } = broker;
    if (tls) renewals.add(setting, followedTls(`Broker ${name}`, tls));
    if (login && 'source' in login) followTokenEndpoint(setting, login.source, renewals);
  }
}

function followTokenEndpoint(setting: string, source: TokenLogin['source'], renewals: Renewals): void {
  if ('tls' in source && source.tls) renewals.add(`${setting}.token_url`, followedTls(setting, source.tls));
}

/** Like {@link followBrokers}, for all schema registries. */
export function followRegistries({ registries, schemas }: Config, renewals: Renewals): void {
  // The proxy's cluster can have one registry under two names.
  const all = new Map<RegistrySettings, string>(
    Object.entries(registries)
      .toReversed()
      .flatMap(([name, one]) => (one ? [[one, `registries.${name}`] as const] : [])),
  );
  if (schemas.registry) all.set(schemas.registry, 'schemas.registry_url');
  for (const [{ tls, tokenSource }, setting] of all) {
    if (tokenSource) {
      checkTokenFiles(setting, tokenSource);
      followTokenEndpoint(setting, tokenSource, renewals);
    }
    if (tls) renewals.add(setting, followedTls(setting, tls));
  }
}

/** Reads the files of an OAuth login, so that an unusable file fails at startup and not at the first request. */
export function checkTokenFiles(owner: string, source: TokenLogin['source']): void {
  if ('file' in source) readLoginFile(owner, source.file);
  else if (source.tls) followedTls(owner, source.tls);
  if ('assertionFile' in source) readLoginFile(owner, source.assertionFile);
}

/**
 * Loads the TLS files of `catalog.url`, and reloads them when they change. PostgreSQL's default files may exist without
 * being needed. So if the CA file, or the certificate and key, have never passed our checks, they are used unchecked,
 * with a warning.
 */
export function followCatalog(paths: Partial<Record<TlsUse, string>>, renewals?: Renewals): FollowedTls {
  const owner = 'catalog.url';
  const loaded = new Set<TlsUse>();
  const readPart = (read: ReadFile, use: TlsUse, part: typeof paths): TlsOptions => {
    try {
      const options = readTlsFiles(owner, part, read);
      loaded.add(use);
      return options;
    } catch (thrown) {
      if (loaded.has(use)) throw thrown;
      const warnings = [(thrown as Error).message];
      read.onPem?.({ path: '', title: owner, use, certificates: [], damaged: [], warnings });
      return Object.fromEntries(Object.entries(part).map(([name, path]) => [name, read(owner, path, use)]));
    }
  };
  const { ca, ...pair } = paths;
  const files = new FollowedFiles((read) => ({
    ...(ca !== undefined && readPart(read, 'ca', { ca })),
    ...readPart(read, 'cert', pair),
  }));
  renewals?.add(owner, files);
  return files;
}
