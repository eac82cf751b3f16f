/**
 * Parses the URL of a Kafka cluster, as used in `[brokers]`, in environment variables and on the command line:
 *
 *   kafka://localhost:9092
 *   kafkas://USER:PASSWORD@one.example:9093,two.example:9093?sasl=scram-sha-512&ca=/etc/winnow/kafka.pem
 *
 * `kafkas` means Kafka over TLS. One broker's address is enough, because it tells us about the others. Special
 * characters in the user and the password must be percent-encoded.
 *
 * Invariant: error messages never repeat the URL, which may contain a password.
 */
import { isAbsolute } from 'node:path';

export const SASL_MECHANISMS = ['plain', 'scram-sha-256', 'scram-sha-512'] as const;

export interface BrokerAddress {
  readonly host: string;
  readonly port: number;
}

/** How to connect and log in to a cluster. */
export interface BrokerSettings {
  readonly addresses: readonly BrokerAddress[];
  /** Paths of PEM files. `ca` is for brokers that the system doesn't trust; `cert` and `key` identify this client. */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly login?: {
    readonly mechanism: (typeof SASL_MECHANISMS)[number];
    readonly user: string;
    readonly password: string;
  };
}

export const BROKER_URL_FORM = 'kafka://HOST:PORT or kafkas://USER:PASSWORD@HOST:PORT?sasl=scram-sha-512';

const URL_PATTERN = /^(kafkas?):\/\/(?:([^@/?]*)@)?([^@/?]+)\/?(?:\?(.*))?$/;
const ADDRESS_PATTERN = /^(\[[0-9a-fA-F:.]+\]|[^:[\]\s]+)(?::([0-9]{1,5}))?$/;
const PORT = 9092;
const FILES = ['ca', 'cert', 'key'] as const;

/** Parses a cluster's URL. An error names the invalid part without quoting it. */
export function readBrokerUrl(url: string): BrokerSettings | { readonly fault: string } {
  const parts = URL_PATTERN.exec(url);
  if (parts === null) return { fault: `expected ${BROKER_URL_FORM}` };
  const [, scheme, userInfo, hosts, query = ''] = parts;
  const addresses = hosts!.split(',').map((text) => readAddress(text));
  const wrong = addresses.indexOf(undefined);
  if (wrong >= 0) return { fault: `address ${wrong + 1} isn't HOST:PORT` };
  const options = new URLSearchParams(query);
  const unknown = [...options.keys()].find((name) => name !== 'sasl' && !FILES.some((file) => file === name));
  if (unknown !== undefined) return { fault: `unknown option in the URL: the options are sasl, ${FILES.join(', ')}` };
  const tls = readTls(scheme === 'kafkas', options);
  if (tls !== undefined && 'fault' in tls) return tls;
  const login = readLogin(userInfo, options.get('sasl'));
  if (login !== undefined && 'fault' in login) return login;
  return {
    addresses: addresses as BrokerAddress[],
    ...(tls === undefined ? {} : { tls }),
    ...(login === undefined ? {} : { login }),
  };
}

/** Parses `HOST:PORT`. An IPv6 address stands in brackets. */
export function readAddress(text: string, portMin = 1): BrokerAddress | undefined {
  const [, host, port = PORT] = ADDRESS_PATTERN.exec(text) ?? [];
  if (host === undefined || Number(port) < portMin || Number(port) > 65_535) return undefined;
  return { host: host.replaceAll(/[[\]]/g, ''), port: Number(port) };
}

export function addressText({ host, port }: BrokerAddress): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

function readTls(isTls: boolean, options: URLSearchParams): BrokerSettings['tls'] | { readonly fault: string } {
  const given = FILES.filter((name) => options.has(name));
  if (!isTls)
    return given.length === 0
      ? undefined
      : { fault: `${given.join(', ')} can only be used with TLS: start the URL with kafkas://` };
  const relative = given.find((name) => !isAbsolute(options.get(name)!));
  if (relative !== undefined) return { fault: `${relative} must be an absolute path` };
  if (options.has('cert') !== options.has('key')) return { fault: 'cert and key must be given together' };
  return Object.fromEntries(given.map((name) => [name, options.get(name)!]));
}

function readLogin(
  userInfo: string | undefined,
  given: string | null,
): BrokerSettings['login'] | { readonly fault: string } {
  if (userInfo === undefined && given === null) return undefined;
  const mechanism = SASL_MECHANISMS.find((one) => one === given?.toLowerCase());
  if (userInfo === undefined) return { fault: 'sasl needs USER:PASSWORD@ before the host' };
  if (mechanism === undefined) return { fault: `a user needs the option sasl, one of ${SASL_MECHANISMS.join(', ')}` };
  const colon = userInfo.indexOf(':');
  if (colon < 1) return { fault: 'expected USER:PASSWORD before the @' };
  try {
    const [user, password] = [userInfo.slice(0, colon), userInfo.slice(colon + 1)].map(decodeURIComponent);
    return { mechanism, user: user!, password: password! };
  } catch {
    // Don't pass the error on, because it could reveal the password.
    return { fault: 'the user or password contains an invalid % escape: write a literal % as %25' };
  }
}
