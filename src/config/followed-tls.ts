/** The TLS files of a broker's or registry's URL. All its clients share them, so they agree on which pair is in use. */
import type { TlsOptions } from '../core/tls/options.js';
import type { TokenLogin } from './broker-url.js';
import { FollowedFiles } from './followed-files.js';
import type { Config } from './load.js';
import type { Renewals } from './renewals.js';
import { readLoginFile, readTlsFiles } from './tls-files.js';
import type { TlsSettings, TlsUse } from './tls-settings.js';

export type FollowedTls = FollowedFiles<TlsOptions>;

const FOLLOWED = new WeakMap<TlsSettings, FollowedTls>();

/** The first call for `paths` reads the files, and refuses in the name of `owner` if one can't be used. */
export function followedTls(owner: string, paths: TlsSettings): FollowedTls {
  let files = FOLLOWED.get(paths);
  if (files === undefined) FOLLOWED.set(paths, (files = new FollowedFiles((read) => readTlsFiles(owner, paths, read))));
  return files;
}

/** Returns the options for a new connection. It checks the files first, because a command has no timer that does. */
export async function currentTls(files: FollowedTls | undefined): Promise<TlsOptions | undefined> {
  await files?.check();
  return files?.value;
}

/** Has a service check and report the files of all its brokers. Refuses if one can't be used. */
export function followBrokers({ kafka, brokers }: Config, renewals: Renewals): void {
  for (const [name, { tls }] of Object.entries(brokers))
    if (tls && tls !== kafka?.broker.tls) renewals.add(`brokers.${name}`, followedTls(`Broker ${name}`, tls));
  if (kafka?.broker.tls) renewals.add('kafka.broker', followedTls('Broker kafka.broker', kafka.broker.tls));
}

/** The same for all registries. Without `renewals`, it only checks the files. */
export function followRegistries({ registries, schemas }: Config, renewals?: Renewals): void {
  // The listener's cluster can have one registry under two names.
  const all = new Map(
    Object.entries(registries)
      .toReversed()
      .map(([name, one]) => [one, `registries.${name}`]),
  );
  if (schemas.registry) all.set(schemas.registry, 'schemas.registry_url');
  for (const [{ tls, tokenSource }, setting] of all) {
    if (tokenSource) checkTokenFiles(setting, tokenSource);
    const files = tls && followedTls(setting, tls);
    if (files) renewals?.add(setting, files);
  }
}

/** Refuses at the start what would otherwise fail at the first request. */
export function checkTokenFiles(owner: string, source: TokenLogin['source']): void {
  if ('file' in source) readLoginFile(owner, source.file);
  else if (source.tls) followedTls(owner, source.tls);
  if ('assertionFile' in source) readLoginFile(owner, source.assertionFile);
}

/**
 * Follows the files of `catalog.url`. At the start they are taken as they are, because PostgreSQL's default files may
 * be there without being needed.
 */
export function followCatalog(paths: Partial<Record<TlsUse, string>>, renewals: Renewals): FollowedTls {
  const owner = 'catalog.url';
  const uses = Object.keys(paths) as TlsUse[];
  let isRenewal = false;
  const files = renewals.follow(owner, (read): TlsOptions => {
    if (isRenewal && (paths.cert === undefined || paths.key !== undefined)) return readTlsFiles(owner, paths, read);
    return Object.fromEntries(uses.map((use) => [use, read(owner, paths[use]!, use)]));
  });
  isRenewal = true;
  return files;
}
