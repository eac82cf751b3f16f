/** Translates the settings of Confluent's client for the schema registry. */
import { readRegistry, type RegistrySettings } from '../registry-url.js';
import { type Entries, refuseKey } from './entries.js';
import { tokenSourceWith, type UrlLogin, urlWith } from './sasl.js';
import { overridden, readTlsSettings } from './tls.js';

const URL_KEY = 'schema.registry.url';
const REGISTRY_KEY = /^(schema\.registry|(basic|bearer)\.auth|apicurio|proxy)\./;
/** The most registry URLs to use. Each one that hangs delays a request by seconds, and two or three are usual. */
const NODES_MAX = 8;

/** Reads the registry's settings. Kafka's own clients ignore these keys, so an error only disables the registry. */
export function registryOf(file: Entries, sasl: UrlLogin): { registry?: RegistrySettings | undefined } {
  const entries = file.split(REGISTRY_KEY);
  const registry = entries.findings.attempt(() => {
    const settings = settingsOf(entries, sasl);
    entries.refuseUnread(/\b(ssl|tls|auth|proxy)\./);
    return settings;
  });
  const { faults, warnings } = entries.findings;
  if (faults.size > 0) warnings.push(`its schema registry isn't used: ${entries.findings.text}`);
  file.findings.warnings.push(...warnings);
  return faults.size > 0 ? { registry: undefined } : { ...(registry && { registry }) };
}

/** `sasl` is the brokers' login. The registry gets it only if the file says so. */
function settingsOf(entries: Entries, sasl: UrlLogin): RegistrySettings | undefined {
  const [url, ...others] = entries.list(URL_KEY);
  if (url === undefined) return undefined;
  const [basic, bearer] = [basicLogin(entries, sasl), bearerLogin(entries, sasl)];
  if (basic && bearer)
    refuseKey('basic.auth.credentials.source', "can't be combined with bearer.auth. Remove one of them");
  const registry = readRegistry(urlWith(url, basic ?? bearer ?? { options: {} }), '')!;
  if ('fault' in registry) refuseKey(URL_KEY, `can't be used: ${registry.fault}`);
  const tls = readTlsSettings(entries, 'schema.registry.ssl');
  const { tokenSource } = registry;
  return {
    ...registry,
    ...(Object.keys(tls).length > 0 && url.startsWith('https:') && { tls: overridden(tls, registry.tls) }),
    ...(bearer && tokenSource && { tokenSource: tokenSourceWith(tokenSource, bearer) }),
    ...(others.length > 0 && !registry.glue && { origins: originsOf(entries, [url, ...others]) }),
  };
}

/**
 * Returns the origins of the usable URLs. All get the first URL's credentials, so they must have its scheme and path,
 * and no other login.
 */
function originsOf(entries: Entries, urls: readonly string[]): string[] {
  const nodes = urls.slice(0, NODES_MAX).flatMap((url) => (URL.canParse(url) ? new URL(url) : []));
  const formOf = ({ protocol, pathname }: URL): string => protocol + pathname.replace(/\/$/, '');
  const loginOf = ({ username, password }: URL): string => `${username}:${password}`;
  const alike = nodes.filter(
    (node) => formOf(node) === formOf(nodes[0]!) && [':', loginOf(nodes[0]!)].includes(loginOf(node)),
  );
  if (alike.length < urls.length)
    entries.findings.warnings.push(
      `of ${URL_KEY}, only up to ${NODES_MAX} URLs with the scheme, login and path of the first are used`,
    );
  return alike.map(({ origin }) => origin);
}

function basicLogin(entries: Entries, sasl: UrlLogin): UrlLogin | undefined {
  const [sourceKeys, infoKeys] = [keysOf('basic.auth.credentials.source'), keysOf('basic.auth.user.info')];
  const source = entries.choice(sourceKeys, ['URL', 'USER_INFO', 'SASL_INHERIT']);
  if (source === 'SASL_INHERIT') {
    if (sasl.user === undefined || sasl.options['sasl'] === 'oauthbearer')
      refuseKey(sourceKeys[0]!, 'is SASL_INHERIT, which needs authentication with PLAIN or SCRAM');
    return { ...sasl, options: {} };
  }
  // Clients based on librdkafka use `basic.auth.user.info` even without `basic.auth.credentials.source`.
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
    encodesSecret: sasl.encodesSecret ?? false,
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
