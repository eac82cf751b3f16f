/**
 * Parses the URL of a Kafka cluster, as used in `[brokers]`, in environment variables and on the command line:
 *
 *   kafka://localhost:9092
 *   kafkas://USER:PASSWORD@one.example:9093,two.example:9093?sasl=scram-sha-512&ca=/etc/winnow/kafka.pem
 *   kafkas://CLIENT_ID:SECRET@one.example:9093?sasl=oauthbearer&token_url=https://login.example/token
 *   kafkas://b-1.shop.a1b2c3.c2.kafka.eu-west-1.amazonaws.com:9098?sasl=aws-iam
 *   kafka://localhost:19092?connect_to=kafka:9092=localhost:19092&client_id=support
 *
 * `kafkas` means Kafka over TLS. One broker's address is enough, because it tells us about the others. Special
 * characters in the user and the password must be percent-encoded.
 *
 * Invariant: error messages never repeat the URL, which may contain a password.
 */
import { isAbsolute } from 'node:path';
import type { Destination } from '../core/destination.js';
import { BYTE_RATE_MIN } from '../core/limits/catalog-limits.js';
import { isLoopback } from '../core/loopback.js';
import { unlessThrown } from '../core/unless-thrown.js';
import { readRegion, REGION_RULE, regionOfMskHost } from './aws-region.js';
import { absolutePath, readSize, type SettingFault, INVALID_ESCAPE } from './setting.js';
import { TLS_USES, type TlsSettings } from './tls-settings.js';

export const SASL_MECHANISMS = ['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer', 'aws-iam'] as const;

export interface BrokerAddress {
  readonly host: string;
  readonly port: number;
}

/** How to connect and log in to a cluster. */
export interface BrokerSettings {
  readonly addresses: readonly BrokerAddress[];
  readonly tls?: TlsSettings;
  readonly login?: Login;
  /** For Winnow's own requests. The default is `winnow`. */
  readonly clientId?: string;
  readonly connectTo?: readonly Detour[];
  /** The most bytes a second that searches fetch. */
  readonly byteRate?: number | undefined;
}

/** A broker that is reached at another address than it advertises, as behind Docker or a forwarded port. */
interface Detour {
  readonly advertised: BrokerAddress;
  readonly reached: BrokerAddress;
}

export type Login = PasswordLogin | TokenLogin | IamLogin;

export interface PasswordLogin {
  readonly mechanism: Exclude<(typeof SASL_MECHANISMS)[number], 'oauthbearer' | 'aws-iam'>;
  readonly user: string;
  readonly password: string;
}

export interface TokenLogin {
  readonly mechanism: 'oauthbearer';
  readonly source: TokenEndpoint | { readonly file: string };
  /** `NAME=VALUE`, sent with the token. */
  readonly extensions: readonly string[];
}

/** A login to Amazon MSK with the AWS keys of this process. */
export interface IamLogin {
  readonly mechanism: 'aws-iam';
  readonly region: string;
}

/** The OAuth client authenticates with a secret, or with a signed assertion that another program keeps in a file. */
export type TokenEndpoint = TokenRequest & ({ readonly secret: string } | { readonly assertionFile: string });

interface TokenRequest {
  readonly url: string;
  readonly tls?: BrokerSettings['tls'];
  readonly client: string;
  /** True if the id or secret has characters that RFC 6749 would encode, but that Kafka's clients send unencoded. */
  readonly isVerbatim?: boolean;
  /** The scope and the audience, if they are given. */
  readonly form: Readonly<Record<string, string>>;
}

interface UrlParts {
  readonly userInfo: string | undefined;
  readonly hosts: string;
  readonly options: URLSearchParams;
  readonly tls: BrokerSettings['tls'];
  /** A hint to append to an error about the hosts. Empty unless the password seems to need percent-encoding. */
  readonly advice: string;
}

export const BROKER_URL_FORM = 'kafka://HOST:PORT or kafkas://USER:PASSWORD@HOST:PORT?sasl=scram-sha-512';

export const NOT_KAFKA =
  'this is an Iggy server, and the Kafka listener works only with Kafka. To read Iggy, name it only in [brokers]';

export const ENCODING_ADVICE = ' (percent-encode the user and the password: / is %2F, ? is %3F, and @ is %40)';
const TLS_IN_CLIENT_FILE = 'set security.protocol to SASL_SSL or SSL';
const URL_PATTERN = /^([a-z]+):\/\/(?:([^@/?]*)@)?([^@/?]+)\/?(?:\?(.*))?$/;
const ADDRESS_PATTERN = /^(\[[0-9a-fA-F:.]+\]|[^:[\]\s]+)(?::([0-9]{1,5}))?$/;
const PORT = 9092;
/** The options that name a file. */
const FILE_OPTIONS: readonly string[] = [...TLS_USES, 'token_file', 'assertion_file'];
const FORM_OPTIONS = ['scope', 'audience'];
export const TOKEN_SOURCE_OPTIONS = ['token_url', 'token_file', 'assertion_file', ...FORM_OPTIONS];
const TOKEN_OPTIONS = [...TOKEN_SOURCE_OPTIONS, 'extensions'];
const OPTIONS = ['sasl', ...TLS_USES, ...TOKEN_OPTIONS, 'region', 'client_id', 'connect_to', 'byte_rate'];
/**
 * Every request carries the client id. This leaves room for the zone and other hints that some brokers read from it.
 */
const CLIENT_ID_CHARS_MAX = 1024;
/** RFC 7628 allows only letters in the name of a SASL extension, and reserves the name `auth` for the token. */
const EXTENSION_PATTERN = /^(?!auth=)[A-Za-z]+=[ -~]+$/;

/** Parses a cluster's URL. An error names the invalid part without quoting it. */
export function readBrokerUrl(url: string): BrokerSettings | SettingFault {
  if (/^iggy(s|\+[a-z]+)?:/.test(url)) return { fault: NOT_KAFKA };
  const parts = splitUrl(url, 'kafka', BROKER_URL_FORM, OPTIONS);
  if ('fault' in parts) return parts;
  const { userInfo, hosts, options, tls, advice } = parts;
  const read = hosts.split(',').map((text) => readAddress(text));
  const wrong = read.indexOf(undefined);
  if (wrong >= 0) return { fault: `address ${wrong + 1} isn't HOST:PORT${advice}` };
  const addresses = read as BrokerAddress[];
  const login = readLogin(userInfo, options, addresses, tls !== undefined);
  if (login !== undefined && 'fault' in login) return login;
  const connectTo = readConnectTo(options);
  if ('fault' in connectTo) return connectTo;
  const clientId = options.get('client_id');
  if (clientId !== null && (clientId === '' || clientId.length > CLIENT_ID_CHARS_MAX))
    return { fault: `client_id must have 1 to ${CLIENT_ID_CHARS_MAX} characters` };
  const rate = readByteRate(options);
  if ('fault' in rate) return rate;
  const isLocal = addresses.every((address) => isLoopback(destinationOf(address, { connectTo }).host));
  const exposed = login && tls === undefined && !isLocal && optionNeedingTls(login);
  if (exposed) {
    const why = 'needs TLS, because whoever sees the token can use it';
    return {
      fault: `${exposed} ${why}: start the URL with kafkas://`,
      inClientFile: `${login.mechanism === 'aws-iam' ? 'IAM' : exposed} ${why}: ${TLS_IN_CLIENT_FILE}`,
    };
  }
  return {
    addresses,
    ...(tls === undefined ? {} : { tls }),
    ...(login === undefined ? {} : { login }),
    ...(clientId === null ? {} : { clientId }),
    ...(connectTo.length === 0 ? {} : { connectTo }),
    ...rate,
  };
}

export function readByteRate(options: URLSearchParams): Pick<BrokerSettings, 'byteRate'> | SettingFault {
  if (!options.has('byte_rate')) return {};
  const byteRate = readSize(options.get('byte_rate')) ?? 0;
  const fault = `byte_rate must be a size such as 20MiB, of at least ${BYTE_RATE_MIN} bytes a second`;
  return byteRate >= BYTE_RATE_MIN ? { byteRate } : { fault };
}

/** Applies `connect_to`. The URL itself may name a broker by either of its addresses. */
export function destinationOf(address: BrokerAddress, { connectTo }: Pick<BrokerSettings, 'connectTo'>): Destination {
  const pair =
    connectTo?.find(({ advertised }) => isSameAddress(advertised, address)) ??
    connectTo?.find(({ reached }) => isSameAddress(reached, address));
  return pair ? { ...pair.reached, advertisedHost: pair.advertised.host } : { host: address.host, port: address.port };
}

export function isSameAddress(one: BrokerAddress, other: BrokerAddress | undefined): boolean {
  return one.port === other?.port && one.host.toLowerCase() === other.host.toLowerCase();
}

/** Reads what the URLs of all brokers share. An `s` after the `scheme` means TLS. */
export function splitUrl(url: string, scheme: string, form: string, known: readonly string[]): UrlParts | SettingFault {
  // Other clients put the transport into the scheme, as in iggy+tcp:// or kafka+ssl://.
  if (url.startsWith(`${scheme}+`))
    return { fault: `start the URL with ${scheme}://, or with ${scheme}s:// for TLS. Winnow connects only over TCP` };
  const [, given, userInfo, hosts, query = ''] = URL_PATTERN.exec(url) ?? [];
  // An unencoded / or ? in a password ends the password early, so the @ that follows it shows up in a later part.
  const advice = (hosts === undefined ? url : query).includes('@') ? ENCODING_ADVICE : '';
  // A path, as in iggy://me:secret@host/fleet. If an @ follows, the slash is more likely part of the password.
  if (/^[a-z]+:\/\/[^/?]+\/[^@?]+(\?[^@]*)?$/.test(url)) return { fault: `expected ${form}, without a path` };
  if (hosts === undefined || (given !== scheme && given !== `${scheme}s`))
    return { fault: `expected ${form}${advice}` };
  const read = readOptions(query, scheme, given !== scheme, known);
  return 'fault' in read ? read : { userInfo, hosts, advice, ...read };
}

/** Reads the query of a broker's or a registry's URL. */
export function readOptions(
  query: string,
  scheme: string,
  isTls: boolean,
  known: readonly string[],
): Pick<UrlParts, 'options' | 'tls'> | SettingFault {
  const options = new URLSearchParams(query);
  const advice = query.includes('@') ? ENCODING_ADVICE : '';
  if ([...options.keys()].some((name) => !known.includes(name)))
    return {
      fault: `unknown option in the URL: the options are ${known.join(', ')}${advice}`,
      inClientFile: `unknown option in the URL: the options are bootstrap, ${known.join(', ')}${advice}`,
    };
  const tls = readTls(scheme, isTls, options);
  if (tls !== undefined && 'fault' in tls) return tls;
  const relative = FILE_OPTIONS.find((name) => !isAbsolute(options.get(name) ?? '/'));
  if (relative !== undefined) return { fault: `${relative} must be an absolute path` };
  return { options, tls };
}

/** Parses `HOST:PORT`. An IPv6 address stands in brackets. */
export function readAddress(text: string, portMin = 1, usualPort = PORT): BrokerAddress | undefined {
  const [, host, port = usualPort] = ADDRESS_PATTERN.exec(text) ?? [];
  if (host === undefined || Number(port) < portMin || Number(port) > 65_535) return undefined;
  return { host: host.replaceAll(/[[\]]/g, ''), port: Number(port) };
}

export function addressText({ host, port }: BrokerAddress): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** The mechanism as Kafka names it, such as `SCRAM-SHA-512`. An IAM login travels as a token. */
export function kafkaMechanismOf({ mechanism }: Login): string {
  return mechanism === 'aws-iam' ? 'OAUTHBEARER' : mechanism.toUpperCase();
}

/**
 * If the login uses the machine's own identity (AWS IAM or an assertion file), returns the URL option that selects it.
 * The tokens of such a login may be sent to another machine only over TLS.
 */
export function optionNeedingTls(login: Login): string | undefined {
  if (login.mechanism === 'aws-iam') return 'sasl=aws-iam';
  return login.mechanism === 'oauthbearer' && 'assertionFile' in login.source ? 'assertion_file' : undefined;
}

function readConnectTo(options: URLSearchParams): Detour[] | SettingFault {
  const pairs: Detour[] = [];
  for (const entry of options.getAll('connect_to').flatMap((list) => list.split(','))) {
    // A port is required, or the 19092 of kafka:9092=19092 would pass for a host.
    const [advertised, reached, ...more] = entry.split('=').map((text) => readAddress(text, 1, 0));
    if (advertised === undefined || reached === undefined || more.length > 0)
      return { fault: 'expected connect_to=ADVERTISED_HOST:PORT=HOST:PORT, with a comma between brokers' };
    if (pairs.some((pair) => isSameAddress(pair.advertised, advertised)))
      return { fault: 'connect_to names an advertised address twice' };
    pairs.push({ advertised, reached });
  }
  return pairs;
}

function readTls(scheme: string, isTls: boolean, options: URLSearchParams): BrokerSettings['tls'] | SettingFault {
  const given = TLS_USES.filter((name) => options.has(name));
  if (!isTls)
    return given.length === 0
      ? undefined
      : {
          fault: `${given.join(', ')} can only be used with TLS: start the URL with ${scheme}s://`,
          inClientFile: `${given.join(', ')} can only be used with TLS: ${TLS_IN_CLIENT_FILE}`,
        };
  if (options.has('cert') !== options.has('key')) return { fault: 'cert and key must be given together' };
  return Object.fromEntries(given.map((name) => [name, options.get(name)!]));
}

function readLogin(
  userInfo: string | undefined,
  options: URLSearchParams,
  addresses: readonly BrokerAddress[],
  isTls: boolean,
): Login | undefined | SettingFault {
  const mechanism = SASL_MECHANISMS.find((one) => one === options.get('sasl')?.toLowerCase());
  if (/^aws[-_]msk[-_]iam$/i.test(options.get('sasl') ?? '')) return { fault: 'for IAM, write sasl=aws-iam' };
  if (mechanism !== 'aws-iam' && options.has('region'))
    return { fault: 'region needs sasl=aws-iam', inClientFile: 'region needs IAM' };
  if (mechanism === 'oauthbearer') {
    const extensions = options.getAll('extensions').flatMap((list) => list.split(','));
    if (!extensions.every((one) => EXTENSION_PATTERN.test(one)))
      return { fault: 'expected extensions=NAME=VALUE,NAME=VALUE, with only letters in each NAME' };
    const source = readTokenSource(userInfo, options, isTls);
    return 'fault' in source ? source : { mechanism, source, extensions };
  }
  const misplaced = TOKEN_OPTIONS.find((name) => options.has(name));
  if (misplaced !== undefined) return { fault: `${misplaced} needs sasl=oauthbearer` };
  if (mechanism === 'aws-iam')
    return userInfo === undefined
      ? readIamLogin(options.get('region'), addresses)
      : { fault: "sasl=aws-iam takes no USER:PASSWORD@: it finds keys as AWS's tools do, such as in AWS_PROFILE" };
  if (userInfo === undefined)
    return options.has('sasl') ? { fault: 'sasl needs USER:PASSWORD@ before the host' } : undefined;
  if (mechanism === undefined)
    return {
      fault: `a user needs the option sasl, one of ${SASL_MECHANISMS.filter((one) => one !== 'aws-iam').join(', ')}`,
    };
  const user = readUser(userInfo);
  return 'fault' in user ? user : { mechanism, ...user };
}

function readIamLogin(given: string | null, addresses: readonly BrokerAddress[]): IamLogin | SettingFault {
  const named = new Set(addresses.flatMap(({ host }) => regionOfMskHost(host) ?? []));
  if (given === null && named.size !== 1)
    return {
      fault: "sasl=aws-iam can't tell the cluster's region from the host names: add region=, as in region=eu-west-1",
      inClientFile: "IAM can't tell the cluster's region from the host names: set AWS_REGION",
    };
  const region = readRegion(given ?? [...named][0]!);
  return region === undefined ? { fault: REGION_RULE } : { mechanism: 'aws-iam', region };
}

export function readTokenSource(
  userInfo: string | undefined,
  options: URLSearchParams,
  isTls: boolean,
): TokenLogin['source'] | SettingFault {
  const [url, file] = [options.get('token_url'), options.get('token_file')];
  const assertionFile = options.get('assertion_file');
  const form = [...options].filter(([name]) => FORM_OPTIONS.includes(name));
  if (assertionFile !== null && (file !== null || url === null || !/^[^:]+$/.test(userInfo ?? '')))
    return { fault: 'assertion_file needs token_url, and CLIENT_ID@ before the host, without a secret' };
  if (file !== null && url === null && userInfo === undefined && form.length === 0) return { file };
  if (file !== null || url === null || userInfo === undefined)
    return {
      fault: 'OAuth needs either CLIENT_ID:SECRET@ before the host and token_url, or only token_file',
    };
  if (!/^https?:\/\/[^@/]+(\/|$)/.test(url) || !URL.canParse(url))
    return {
      fault: 'expected token_url=https://HOST/PATH, without a user',
      inClientFile: 'expected a token endpoint such as https://HOST/PATH, without a user',
    };
  const isExposed = url.startsWith('http:') && !isLoopback(new URL(url).hostname.replaceAll(/[[\]]/g, ''));
  if (isExposed && (assertionFile !== null || isTls)) {
    const [option, proof] = assertionFile === null ? ['TLS', 'secret'] : ['assertion_file', 'assertion'];
    const rule = `must start with https://, or the ${proof} would travel unencrypted`;
    return {
      fault: `with ${option}, token_url ${rule}`,
      inClientFile: `with ${option}, the token endpoint's URL ${rule}`,
    };
  }
  const user = readUser(assertionFile === null ? userInfo : `${userInfo}:`);
  if ('fault' in user) return user;
  const proof = assertionFile === null ? { secret: user.password } : { assertionFile };
  return { url, client: user.user, ...proof, form: Object.fromEntries(form) };
}

export function readUser(userInfo: string): { user: string; password: string } | SettingFault {
  const colon = userInfo.indexOf(':');
  if (colon < 1) return { fault: 'expected USER:PASSWORD before the @' };
  const parts = unlessThrown(() => [userInfo.slice(0, colon), userInfo.slice(colon + 1)].map(decodeURIComponent));
  return parts ? { user: parts[0]!, password: parts[1]! } : { fault: INVALID_ESCAPE };
}

/** Returns the URL with the files that it names relative to `folder` made absolute. */
export function anchorBrokerUrl(url: string, folder: string): string {
  const [address, query] = url.split(/\?(.*)/s);
  if (query === undefined) return url;
  const options = new URLSearchParams(query);
  for (const name of FILE_OPTIONS) if (options.has(name)) options.set(name, absolutePath(options.get(name)!, folder));
  return `${address}?${options.toString()}`;
}
