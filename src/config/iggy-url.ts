/**
 * Parses the URL of an Iggy server, as used in `[brokers]`, in environment variables and on the command line:
 *
 *   iggy://USER:PASSWORD@localhost:8090
 *   iggy://USER:PASSWORD@one.example,two.example,three.example
 *   iggys://iggy.example?token_file=/run/secrets/iggy&ca=/etc/winnow/iggy.pem
 *
 * Invariant: error messages never repeat the URL, which may contain a password or a token.
 */
import { type BrokerAddress, readAddress, readByteRate, readUser, splitUrl } from './broker-url.js';
import type { SettingFault } from './setting.js';
import type { TlsSettings } from './tls-settings.js';

export interface IggySettings {
  readonly address: BrokerAddress;
  /** Other nodes of the same cluster, for when the first is down. */
  readonly spares?: readonly BrokerAddress[];
  /** `ca` is the path of a PEM file, for a server that the system doesn't trust. */
  readonly tls?: TlsSettings;
  /** A token is a personal access token. */
  readonly login:
    | { readonly user: string; readonly password: string }
    | { readonly token: string }
    | { readonly tokenFile: string };
  /** The server encrypts its records at rest. */
  readonly isEncrypted?: true;
  /** The most bytes a second that searches fetch. */
  readonly byteRate?: number | undefined;
}

const FORM = 'iggy://USER:PASSWORD@HOST:PORT or iggys://HOST:PORT?token_file=FILE';
const PORT = 8090;

export function readIggyUrl(url: string): IggySettings | SettingFault {
  const parts = splitUrl(url, 'iggy', FORM, ['ca', 'token', 'token_file', 'encrypted', 'byte_rate']);
  if ('fault' in parts) return parts;
  const { userInfo, hosts, options, tls, advice } = parts;
  const read = hosts.split(',').map((text) => readAddress(text, 1, PORT));
  const wrong = read.indexOf(undefined);
  if (wrong >= 0) return { fault: `address ${wrong + 1} isn't HOST:PORT${advice}` };
  const [address, ...spares] = read as [BrokerAddress, ...BrokerAddress[]];
  const [token, tokenFile] = [options.get('token'), options.get('token_file')];
  if ([userInfo, token, tokenFile].filter(Boolean).length !== 1 || userInfo?.includes(':') === false)
    return {
      fault: 'Iggy needs one set of credentials: USER:PASSWORD@ before the host, ?token=SECRET or ?token_file=FILE',
    };
  const isEncrypted = options.has('encrypted');
  if (isEncrypted && options.get('encrypted') !== 'true') return { fault: 'write encrypted=true, or leave it out' };
  // A token is base64, so restore each + that URL decoding has turned into a space.
  const login = userInfo
    ? readUser(userInfo)
    : token
      ? { token: token.replaceAll(' ', '+') }
      : { tokenFile: tokenFile! };
  if ('fault' in login) return login;
  const rate = readByteRate(options);
  if ('fault' in rate) return rate;
  const nodes = { address, ...(spares.length > 0 && { spares }) };
  return { ...nodes, ...(tls && { tls }), login, ...(isEncrypted && { isEncrypted }), ...rate };
}

export function addressesOf({ address, spares = [] }: IggySettings): BrokerAddress[] {
  return [address, ...spares];
}
