/** Translates the settings of Confluent's client for the schema registry. */
import { readRegistry, type RegistrySettings } from '../registry-url.js';
import { type Entries, refuseKey } from './entries.js';
import { type UrlLogin, urlWith } from './sasl.js';
import { tlsOf } from './tls.js';

const URL_KEY = 'schema.registry.url';

/** `sasl` is the brokers' login. The registry gets it only if the file says so. */
export function registryOf(entries: Entries, sasl: UrlLogin): RegistrySettings | undefined {
  // Any others are replicas of the first.
  const [url] = entries.list(URL_KEY);
  if (url === undefined) return undefined;
  const [basic, bearer] = [basicLogin(entries, sasl), bearerLogin(entries, sasl)];
  if (basic && bearer)
    refuseKey('basic.auth.credentials.source', "can't be combined with bearer.auth. Remove one of them");
  const registry = readRegistry(urlWith(url, basic ?? bearer ?? { options: {} }), '')!;
  if ('fault' in registry) refuseKey(URL_KEY, `can't be used: ${registry.fault}`);
  const tls = tlsOf(entries, 'schema.registry.ssl');
  const { tokenSource } = registry;
  return {
    ...registry,
    ...(Object.keys(tls).length > 0 && url.startsWith('https:') && { tls: { ...tls, ...registry.tls } }),
    ...(bearer?.tls && tokenSource && { tokenSource: { ...tokenSource, tls: bearer.tls } }),
  };
}

function basicLogin(entries: Entries, sasl: UrlLogin): UrlLogin | undefined {
  const [sourceKeys, infoKeys] = [keysOf('basic.auth.credentials.source'), keysOf('basic.auth.user.info')];
  const source = entries.choice(sourceKeys, ['URL', 'USER_INFO', 'SASL_INHERIT']);
  if (source === 'SASL_INHERIT') {
    if (sasl.user === undefined || sasl.options['sasl'] === 'oauthbearer')
      refuseKey(sourceKeys[0]!, 'is SASL_INHERIT, which needs authentication with PLAIN or SCRAM');
    return { ...sasl, options: {} };
  }
  // The clients that build on librdkafka need no source.
  if (source === 'URL' || (source === undefined && entries.text(...infoKeys) === undefined)) return undefined;
  const [user, password] = entries.required(...infoKeys).split(/:(.*)/s);
  if (password === undefined) refuseKey(infoKeys[0]!, 'must be USER:PASSWORD');
  return { user: user!, password, options: {} };
}

function bearerLogin(entries: Entries, sasl: UrlLogin): UrlLogin | undefined {
  const text = (name: string): string | undefined => entries.text(...keysOf(`bearer.auth.${name}`));
  const required = (name: string): string => entries.required(...keysOf(`bearer.auth.${name}`));
  const sources = ['STATIC_TOKEN', 'OAUTHBEARER', 'SASL_OAUTHBEARER_INHERIT'] as const;
  const source = entries.choice(keysOf('bearer.auth.credentials.source'), sources);
  if (source === undefined && text('token') === undefined) return undefined;
  entries.ignore(/bearer\.auth\.(cache\.|\w+\.claim\.name$)/);
  const target = { cluster: text('logical.cluster'), identity_pool: text('identity.pool.id') };
  if (source === undefined || source === 'STATIC_TOKEN') return { options: { ...target, token: required('token') } };
  const from = source === 'SASL_OAUTHBEARER_INHERIT' && sasl.options['sasl'] === 'oauthbearer' ? sasl : undefined;
  target.identity_pool ??= /(?:^|,)identityPoolId=([^,]+)/.exec(from?.options['extensions'] ?? '')?.[1];
  return {
    ...(from?.tls && { tls: from.tls }),
    user: text('client.id') ?? from?.user ?? required('client.id'),
    password: text('client.secret') ?? from?.password ?? required('client.secret'),
    options: {
      ...target,
      token_url: text('issuer.endpoint.url') ?? from?.options['token_url'] ?? required('issuer.endpoint.url'),
      scope: text('scope') ?? from?.options['scope'],
    },
  };
}

function keysOf(name: string): string[] {
  return [name, `schema.registry.${name}`];
}
