/** The TLS files of a broker's URL. All clients of that broker share them, so they agree on which pair is in use. */
import type { TlsOptions } from '../core/tls/options.js';
import { FollowedFiles } from './followed-files.js';
import type { Config } from './load.js';
import type { Renewals } from './renewals.js';
import { readTlsFiles } from './tls-files.js';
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
