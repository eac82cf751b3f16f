/**
 * Writes the URL of a broker or a registry for somebody who brings their own login.
 *
 * Invariant: only hosts, ports, a registry's path, and the mechanism and region of a login are taken from the settings.
 * A user, secret or file is written as a placeholder, such as `USER:PASSWORD` or `CA_FILE`.
 */
import { addressText, type BrokerSettings } from './broker-url.js';
import { addressesOf, type IggySettings } from './iggy-url.js';
import type { RegistrySettings } from './registry-url.js';
import { hasStreams, type RemoteSettings } from './remote-url.js';
import { TLS_USES } from './tls-settings.js';

const LOGIN = 'USER:PASSWORD@';

export function publicBrokerUrl(settings: RemoteSettings): string {
  const [url, ...own] = hasStreams(settings) ? iggyParts(settings) : kafkaParts(settings);
  for (const { advertised, reached } of hasStreams(settings) ? [] : (settings.connectTo ?? []))
    own.push(`connect_to=${addressText(advertised)}=${addressText(reached)}`);
  return withOptions(url, own, settings.tls);
}

export function publicRegistryUrl({ url, authorization, tokenSource, tls }: RegistrySettings): string {
  const address = authorization?.startsWith('Basic ') ? url.replace('://', `://${LOGIN}`) : url;
  return withOptions(address, tokenSource ? ['token_file=TOKEN_FILE'] : [], tls);
}

function withOptions(url: string, options: readonly string[], tls: BrokerSettings['tls']): string {
  const files = TLS_USES.filter((name) => tls?.[name]).map((name) => `${name}=${name.toUpperCase()}_FILE`);
  const query = [...options, ...files].join('&');
  return query === '' ? url : `${url}?${query}`;
}

function iggyParts(settings: IggySettings): [url: string, ...options: string[]] {
  const hosts = addressesOf(settings).map(addressText).join(',');
  return [`${settings.tls ? 'iggys' : 'iggy'}://${LOGIN}${hosts}`, ...(settings.isEncrypted ? ['encrypted=true'] : [])];
}

function kafkaParts({ addresses, tls, login }: BrokerSettings): [url: string, ...options: string[]] {
  const url = (user: string): string => `${tls ? 'kafkas' : 'kafka'}://${user}${addresses.map(addressText).join(',')}`;
  if (login === undefined) return [url('')];
  const sasl = `sasl=${login.mechanism}`;
  if (login.mechanism === 'aws-iam') return [url(''), sasl, `region=${login.region}`];
  return login.mechanism === 'oauthbearer' ? [url(''), sasl, 'token_file=TOKEN_FILE'] : [url(LOGIN), sasl];
}
