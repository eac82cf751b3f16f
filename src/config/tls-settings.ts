/** The TLS settings of a connection to a broker, a registry or a token endpoint, and those of Winnow's own ports. */
import type { TlsOptions } from '../core/tls/options.js';

/** `ca` is for servers that the system doesn't trust; `cert` and `key` identify this client. */
export const TLS_USES = ['ca', 'cert', 'key'] as const;
export type TlsUse = (typeof TLS_USES)[number];

/** The size limit of a keystore, a PEM file or a logins file. A bundle of all public CAs has under 1 MiB. */
export const LOGIN_FILE_BYTES_MAX = 32 * 1024 * 1024;

/** A string in `ca`, `cert` or `key` is the path of a PEM file. */
export interface TlsSettings extends Readonly<Partial<Record<TlsUse, string | KeySource>>> {
  readonly rules?: TlsRules;
  /** Without `ca`, the machine's CAs count beside Node's own. */
  readonly trustsSystem?: true;
  /** Revocation lists in `ca` are kept, and not ignored. Only Winnow's own ports check them. */
  readonly takesRevocations?: true;
}

/** What a Kafka client's file gives: a JKS, PKCS#12 or PEM file, a folder of CAs, or PEM itself. */
export type KeySource = ({ readonly path: string } | { readonly text: string }) & {
  /** The name of the property in the client's file, for messages. */
  readonly setting: string;
  readonly password?: string | undefined;
  readonly keyPassword?: string | undefined;
};

export type TlsRules = Pick<TlsOptions, 'minVersion' | 'maxVersion' | 'acceptsAnyHost' | 'allowPartialTrustChain'>;

/** Paths of PEM files. With `ca`, clients need a certificate that it issued. */
export interface ServerTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
}

/** Returns undefined if the section's port has no TLS. Adds to `faults` what is wrong. */
export function readServerTls(
  section: string,
  { tls_cert: cert, tls_key: key, tls_ca: ca }: Readonly<Record<`tls_${TlsUse}`, string>>,
  faults: string[],
): ServerTls | undefined {
  if (cert === '' && key === '' && ca === '') return undefined;
  if (cert !== '' && key !== '') return { cert, key, ...(ca === '' ? {} : { ca }) };
  return void faults.push(`${section}.${cert === '' ? 'tls_cert' : 'tls_key'}: required for TLS`);
}
