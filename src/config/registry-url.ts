/**
 * Parses the URL of a schema registry. The options for TLS and OAuth are those of a broker:
 *
 *   https://USER:PASSWORD@registry.example?ca=/etc/winnow/ca.pem
 *   https://CLIENT_ID:SECRET@registry.example?token_url=https://login.example/token&cluster=lsrc-1&identity_pool=pool-a
 *
 * Invariant: messages never repeat the URL, which may contain a password.
 */
import { isLoopback } from '../core/loopback.js';
import { unlessThrown } from '../core/unless-thrown.js';
import {
  type BrokerSettings,
  readOptions,
  readTokenSource,
  TOKEN_SOURCE_OPTIONS,
  type TokenLogin,
} from './broker-url.js';
import { type GlueSettings, readGlueUrl } from './glue-url.js';
import { readSecretFile } from './secret-file.js';
import type { SettingFault } from './setting.js';
import { TLS_USES } from './tls-settings.js';
import { INVALID_ESCAPE } from './setting.js';

export interface RegistrySettings {
  /** Without credentials, options and a slash at the end. */
  readonly url: string;
  /** The origins of all the registry's nodes, if it has several. The first is the origin of `url`. */
  readonly origins?: readonly string[];
  readonly tls?: BrokerSettings['tls'];
  /** The value of the `Authorization` header. */
  readonly authorization?: string;
  /** The file that the token came from. Another program may renew it. */
  readonly tokenFile?: string;
  /** Where bearer tokens come from, instead of `authorization`. */
  readonly tokenSource?: TokenLogin['source'];
  /** What Confluent Cloud needs beside a bearer token. */
  readonly tokenHeaders?: Readonly<Record<string, string>>;
  /** Set if the URL is `glue://`. */
  readonly glue?: GlueSettings;
}

type Credentials = Pick<RegistrySettings, 'authorization' | 'tokenSource'>;

const OPTIONS = [...TLS_USES, 'token', ...TOKEN_SOURCE_OPTIONS, 'cluster', 'identity_pool'];
const VISIBLE_ASCII = /^[!-~]*$/;

/**
 * Returns the `Authorization` header, reading the token's file again. While the file has no valid token, as when it is
 * being replaced, the token that was read at startup is used.
 */
export function authorizationNow({ authorization, tokenFile }: RegistrySettings): string | undefined {
  const token = tokenFile === undefined ? undefined : readSecretFile(tokenFile);
  return typeof token === 'string' && VISIBLE_ASCII.test(token) ? `Bearer ${token}` : authorization;
}

/** Returns undefined if no registry is configured. The other arguments are options that have settings of their own. */
export function readRegistry(
  text: string,
  token: string,
  cluster = '',
  identityPool = '',
  tokenFile?: string,
): RegistrySettings | SettingFault | undefined {
  if (text === '') return undefined;
  if (text.startsWith('glue:')) {
    if (token + cluster + identityPool !== '')
      return { fault: "Glue takes AWS's keys, so leave out the token, cluster and identity pool" };
    // AWS's libraries read the process's own variables too.
    const glue = readGlueUrl(text, process.env);
    return 'fault' in glue ? glue : { url: text.replace(/\/$/, ''), glue };
  }
  if (!/^https?:\/\/[^#]+$/.test(text) || !URL.canParse(text) || new URL(text).pathname.includes('@'))
    return {
      fault:
        'expected glue://REGION, http://HOST:PORT or https://USER:PASSWORD@HOST/PATH; write a / in the password as %2F',
    };
  const address = new URL(text);
  const read = readOptions(address.search, 'http', address.protocol === 'https:', OPTIONS);
  if ('fault' in read) return read;
  const { options, tls = {} } = read;
  for (const [name, setting] of Object.entries({ token, cluster, identity_pool: identityPool })) {
    if (setting !== '' && options.has(name))
      return { fault: `give either ${name} in the URL or schemas.registry_${name}, but not both` };
    // A token may be base64, so restore each + that URL decoding has turned into a space.
    const value = options.get(name)?.replaceAll(' ', '+') ?? setting;
    if (!VISIBLE_ASCII.test(value))
      return { fault: 'the token, cluster and identity pool may only contain visible ASCII characters' };
    options.set(name, value);
  }
  const credentials = readCredentials(address, options);
  if ('fault' in credentials) return credentials;
  const headers = Object.entries({
    'target-sr-cluster': options.get('cluster')!,
    'confluent-identity-pool-id': options.get('identity_pool')!,
  }).filter(([, value]) => value !== '');
  if (headers.length > 0 && !options.get('token') && credentials.tokenSource === undefined)
    return { fault: 'a cluster or an identity pool needs a token' };
  return {
    url: address.origin + address.pathname.replace(/\/$/, ''),
    ...credentials,
    ...(Object.keys(tls).length > 0 && { tls }),
    ...(headers.length > 0 && { tokenHeaders: Object.fromEntries(headers) }),
    ...(token !== '' && tokenFile !== undefined && { tokenFile }),
  };
}

function readCredentials(address: URL, options: URLSearchParams): Credentials | SettingFault {
  const token = options.get('token');
  const oauthOption = TOKEN_SOURCE_OPTIONS.find((name) => options.has(name));
  if (oauthOption !== undefined)
    return token ? { fault: `give either ${oauthOption} or a token, but not both` } : readOauth(address, options);
  const { username, password } = address;
  if (username === '' && password === '') return token ? { authorization: `Bearer ${token}` } : {};
  if (token) return { fault: 'give either USER:PASSWORD or a token, but not both' };
  const login = unlessThrown(() => decodeURIComponent(`${username}:${password}`));
  return login ? { authorization: `Basic ${Buffer.from(login).toString('base64')}` } : { fault: INVALID_ESCAPE };
}

function readOauth(
  { protocol, hostname, username, password }: URL,
  options: URLSearchParams,
): Credentials | SettingFault {
  const isTls = protocol === 'https:';
  if (options.has('assertion_file') && !isTls && !isLoopback(hostname.replaceAll(/[[\]]/g, '')))
    return {
      fault: 'assertion_file needs TLS, because whoever sees the token can use it: start the URL with https://',
    };
  const userInfo = password === '' ? username || undefined : `${username}:${password}`;
  const tokenSource = readTokenSource(userInfo, options, isTls);
  return 'fault' in tokenSource ? tokenSource : { tokenSource };
}
