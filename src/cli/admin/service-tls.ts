/** Gives a command's client the CA and the client certificate of `--tls-ca`, `--tls-cert` and `--tls-key`. */
import type { ConnectionOptions } from '../../client/connection.js';
import { refuse } from '../../core/error-codes.js';
import { HTTPS_ADVICE, type TlsAdvice } from '../../core/tls/diagnosis.js';

const OWNER = '--tls-ca, --tls-cert and --tls-key (WINNOW_TLS_CA, _CERT and _KEY)';

const ADVICE: TlsAdvice = {
  ...HTTPS_ADVICE,
  trust: "Name a PEM file with its issuer's certificate in --tls-ca or WINNOW_TLS_CA",
  identify: 'Name one in --tls-cert and --tls-key, or in WINNOW_TLS_CERT and WINNOW_TLS_KEY',
};

export interface TlsArguments {
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

export type ServiceTls = Pick<ConnectionOptions, 'fetch' | 'tlsAdvice'>;

/** Throws if a file can't be used. Renewed files apply from the next request. An empty variable counts as unset. */
export async function tlsOptions(address: string, { tlsCa, tlsCert, tlsKey }: TlsArguments): Promise<ServiceTls> {
  if (!tlsCa && !tlsCert && !tlsKey) return { tlsAdvice: ADVICE };
  // Over http://, the API key would cross the network in clear text before the service could refuse it.
  if (address.startsWith('http://'))
    refuse(
      'invalid_request',
      `${OWNER} need an address with https://. Give one in --address or WINNOW_ADDRESS. ` +
        'For a service without TLS, leave them out.',
    );
  if (tlsKey && !tlsCert) refuse('invalid_request', '--tls-key (WINNOW_TLS_KEY) needs --tls-cert (WINNOW_TLS_CERT).');
  const { currentTls, followedTls } = await import('../../config/followed-tls.js');
  const { proxiedFetch } = await import('../proxied-fetch.js');
  const paths = { ...(tlsCa && { ca: tlsCa }), ...(tlsCert && { cert: tlsCert, key: tlsKey || tlsCert }) };
  const files = followedTls(OWNER, paths);
  return { tlsAdvice: ADVICE, fetch: proxiedFetch(fetch, () => currentTls(files)) };
}
