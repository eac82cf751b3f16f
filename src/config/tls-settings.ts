/** The TLS settings of a connection to a broker, a registry or a token endpoint. */
import type { TlsOptions } from '../core/tls/options.js';

/** `ca` is for servers that the system doesn't trust; `cert` and `key` identify this client. */
export const TLS_USES = ['ca', 'cert', 'key'] as const;
export type TlsUse = (typeof TLS_USES)[number];

/** For a store, a key or a logins file. A bundle of all public CAs has under 1 MiB. */
export const LOGIN_FILE_BYTES_MAX = 32 * 1024 * 1024;

/** A text is the path of a PEM file. */
export interface TlsSettings extends Readonly<Partial<Record<TlsUse, string | KeySource>>> {
  readonly rules?: TlsRules;
  /** Without `ca`, the machine's CAs count beside Node's own. */
  readonly trustsSystem?: true;
}

/** What a Kafka client's file gives: a JKS, PKCS#12 or PEM file, a folder of CAs, or PEM itself. */
export type KeySource = ({ readonly path: string } | { readonly text: string }) & {
  /** Its key in that file, for messages. */
  readonly setting: string;
  readonly password?: string | undefined;
  readonly keyPassword?: string | undefined;
};

export type TlsRules = Pick<TlsOptions, 'minVersion' | 'maxVersion' | 'acceptsAnyHost' | 'allowPartialTrustChain'>;
