/** Translates the `sasl.` settings of Java, librdkafka, Strimzi's OAuth client and MSK's IAM library. */
import type { TokenLogin } from '../broker-url.js';
import type { TlsSettings } from '../tls-settings.js';
import { Entries, refuseKey } from './entries.js';
import { jaasFileEntry, parseJaas } from './jaas.js';
import { readTlsSettings } from './tls.js';

/** A login, as the user, password and query options of a broker's or registry's URL. */
export interface UrlLogin {
  readonly user?: string;
  readonly password?: string | undefined;
  readonly options: Readonly<Record<string, string | undefined>>;
  /** For the token endpoint. */
  readonly tls?: TlsSettings;
  /** Whether the client percent-encodes its id and secret for the token endpoint. */
  readonly encodesSecret?: boolean;
}

const KAFKA = 'org.apache.kafka.common.security';
const MSK = 'software.amazon.msk.auth.iam';
const PASSWORD_MODULES = [`${KAFKA}.plain.PlainLoginModule`, `${KAFKA}.scram.ScramLoginModule`];
/** The login modules that fit each mechanism. */
const MODULES: Readonly<Record<string, readonly string[]>> = {
  PLAIN: PASSWORD_MODULES,
  'SCRAM-SHA-256': PASSWORD_MODULES,
  'SCRAM-SHA-512': PASSWORD_MODULES,
  OAUTHBEARER: [`${KAFKA}.oauthbearer.OAuthBearerLoginModule`],
  AWS_MSK_IAM: [`${MSK}.IAMLoginModule`],
};
const IAM_HANDLER = `${MSK}.IAMOAuthBearerLoginCallbackHandler`;
const TOKEN_HANDLERS = [
  `${KAFKA}.oauthbearer.OAuthBearerLoginCallbackHandler`,
  `${KAFKA}.oauthbearer.secured.OAuthBearerLoginCallbackHandler`,
  'io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler',
  IAM_HANDLER,
];
const RETRIEVERS = ['Default', 'ClientCredentials', 'File'].map((kind) => `${KAFKA}.oauthbearer.${kind}JwtRetriever`);

/** Keys that are safe to ignore: timeouts and retries, Kerberos settings, and the names of token claims. */
const TUNING = /^sasl\.(login\.(refresh|retry|connect|read)\.|kerberos\.|oauthbearer\.\w+\.claim\.name$)/;
const JAAS_TUNING =
  /^(serviceName|debug|user_.*|aws(DebugCreds|Max\w+)|oauth\.(.*\.seconds|http\..*|.*username\.(claim|prefix)|access\.token\.is\.jwt|enable\.metrics|config\.id|include\.accept\.header))$/;

export function saslOf(entries: Entries, isKcat: boolean): UrlLogin {
  const noKerberos = '. Winnow has no Kerberos';
  const mechanism =
    entries.choice(['sasl.mechanism', 'sasl.mechanisms'], Object.keys(MODULES), noKerberos) ??
    refuseKey(
      'sasl.mechanism',
      `is missing, which means GSSAPI${noKerberos}. Set it to ${Object.keys(MODULES).join(' or ')}`,
    );
  const line = entries.text('sasl.jaas.config');
  const hasPassword = MODULES[mechanism] === PASSWORD_MODULES;
  let entry = line === undefined ? undefined : parseJaas(line);
  if (hasPassword && !entries.has('sasl.username')) entry ??= jaasFileEntry(entries.locate);
  const origin = line === undefined ? 'the JAAS file of KAFKA_OPTS' : 'sasl.jaas.config';
  // Flink and Spark put a prefix before the names of Kafka's classes.
  if (entry && !MODULES[mechanism]!.some((module) => entry.module.endsWith(module)))
    refuseKey(
      origin,
      `has a login module that Winnow can't honour. For ${mechanism}, use ${MODULES[mechanism]!.join(' or ')}`,
    );
  const jaas = new Entries(entry?.options ?? new Map(), entries);
  const login = loginOf(mechanism, entries, jaas, isKcat);
  entries.ignore(TUNING);
  jaas.ignore(JAAS_TUNING);
  entries.refuseUnread(/^sasl\.(login|(login|client)\.callback\.handler)\.class$/);
  if (!hasPassword) {
    entries.refuseUnread(/^sasl\.oauthbearer\.(assertion|config|jwt\.)/);
    jaas.refuseUnread(/^(aws|oauth\.|ssl\.|unsecured)/, ` in ${origin}`);
  }
  jaas.warnOfUnread(/^/, ` in ${origin}`);
  return login;
}

function loginOf(mechanism: string, entries: Entries, jaas: Entries, isKcat: boolean): UrlLogin {
  if (mechanism === 'AWS_MSK_IAM') return iamLogin(entries, jaas);
  if (mechanism === 'OAUTHBEARER') {
    const handler = entries.choice(
      ['sasl.login.callback.handler.class'],
      TOKEN_HANDLERS,
      ', since it runs no Java classes',
    );
    return handler === IAM_HANDLER ? iamLogin(entries, jaas) : tokenLogin(entries, jaas, isKcat);
  }
  if (jaas.text('tokenauth')?.toLowerCase() === 'true')
    refuseKey(
      'tokenauth',
      "in sasl.jaas.config asks for a delegation token, which Winnow can't use. Authenticate as a user",
    );
  const user = either(jaas.text('username'), entries.text('sasl.username'));
  const password = either(jaas.text('password'), entries.text('sasl.password'));
  if (user === undefined || password === undefined)
    refuseKey(mechanism, 'needs username and password in sasl.jaas.config, or sasl.username and sasl.password');
  return { user, password, options: { sasl: mechanism } };
}

function iamLogin(entries: Entries, jaas: Entries): UrlLogin {
  entries.choice(['sasl.client.callback.handler.class'], [`${MSK}.IAMClientCallbackHandler`, IAM_HANDLER]);
  // One process has one identity at AWS.
  const profile = jaas.text('awsProfileName');
  if (profile !== undefined && profile !== process.env['AWS_PROFILE'])
    refuseKey('awsProfileName', 'in sasl.jaas.config needs the variable AWS_PROFILE set to the same name');
  return { options: { sasl: 'aws-iam' } };
}

function tokenLogin(entries: Entries, jaas: Entries, isKcat: boolean): UrlLogin {
  const oauth = 'sasl.oauthbearer';
  entries.choice([`${oauth}.method`], ['oidc']);
  entries.choice([`${oauth}.grant.type`], ['client_credentials']);
  entries.choice([`${oauth}.jwt.retriever.class`], RETRIEVERS);
  const encodesSecret = entries.text(`${oauth}.header.urlencode`)?.toLowerCase() === 'true';
  const prefix = /^(extension_|oauth\.sasl\.extension\.)/;
  const extensions = [
    ...entries.list(`${oauth}.extensions`),
    ...jaas.unread(prefix).map((key) => `${key.replace(prefix, '')}=${jaas.text(key)}`),
  ];
  const common = { sasl: 'oauthbearer', extensions: extensions.length > 0 ? extensions.join() : undefined };
  const url = either(jaas.text('oauth.token.endpoint.uri'), entries.text(`${oauth}.token.endpoint.url`));
  const file = url?.startsWith('file:')
    ? entries.locate(url.replace(/^file:(\/\/)?/, ''))
    : jaas.path('oauth.access.token.location');
  if (file !== undefined) return { options: { ...common, token_file: file } };
  const credential = (name: string, inJaas: string): string | undefined =>
    either(entries.text(`${oauth}.client.credentials.${name}`, `${oauth}.${name}`), jaas.text(inJaas, `oauth.${name}`));
  const [user, password] = [credential('client.id', 'clientId'), credential('client.secret', 'clientSecret')];
  const options = {
    ...common,
    token_url: url,
    scope: either(entries.text(`${oauth}.scope`), jaas.text('scope', 'oauth.scope')),
    audience: jaas.text('oauth.audience'),
    assertion_file: jaas.path('oauth.client.assertion.location'),
  };
  const tls = {
    ...readTlsSettings(entries, 'https', isKcat),
    ...readTlsSettings(jaas, 'ssl'),
    ...readTlsSettings(jaas, 'oauth.ssl'),
  };
  if (url !== undefined && user !== undefined && (password ?? options.assertion_file) !== undefined)
    return { user, password, options, encodesSecret, ...(Object.keys(tls).length > 0 && { tls }) };
  // Before reporting missing settings, report any unsupported way to get a token, which is the likelier cause.
  jaas.refuseUnread(/token$|refresh|grant|assertion|unsecured/, ' in sasl.jaas.config');
  entries.refuseUnread(/^sasl\.oauthbearer\.(assertion|config)/);
  return refuseKey(
    'OAUTHBEARER',
    `needs ${oauth}.token.endpoint.url, and clientId and clientSecret in sasl.jaas.config`,
  );
}

/** Like `??`, but both arguments are evaluated. So both settings count as read, and neither is reported as unused. */
function either(first: string | undefined, second: string | undefined): string | undefined {
  return first ?? second;
}

/** Adds the token endpoint's settings that a URL can't express: its TLS files, and whether to encode the secret. */
export function tokenSourceWith(source: TokenLogin['source'], { tls, encodesSecret }: UrlLogin): TokenLogin['source'] {
  const text = 'secret' in source ? source.client + source.secret : '';
  const isVerbatim = !encodesSecret && encodeURIComponent(text) !== text;
  return { ...source, ...(tls && { tls }), ...(isVerbatim && { isVerbatim }) };
}

export function urlWith(address: string, { user, password, options }: UrlLogin, more = new URLSearchParams()): string {
  const query = new URLSearchParams(more);
  for (const [name, value] of Object.entries(options))
    if (value !== undefined && !more.has(name)) query.set(name, value);
  const secret = password === undefined ? '' : `:${encodeURIComponent(password)}`;
  const url =
    user === undefined ? address : address.replace(/:\/\/([^/]*@)?/, `://${encodeURIComponent(user)}${secret}@`);
  return query.size === 0 ? url : `${url}${url.includes('?') ? '&' : '?'}${query.toString()}`;
}
