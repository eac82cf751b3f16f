/** The TLS settings of a connection to a broker, a registry or a token endpoint. */
import type { TlsOptions } from '../core/tls/options.js';

/** `ca` is for servers that the system doesn't trust; `cert` and `key` identify this client. */
export const TLS_USES = ['ca', 'cert', 'key'] as const;
export type TlsUse = (typeof TLS_USES)[number];

/** A text is the path of a PEM file. */
export interface TlsSettings extends Readonly<Partial<Record<TlsUse, string | KeySource>>> {
  readonly rules?: TlsRules;
}

/** What a Kafka client's file gives: a JKS, PKCS#12 or PEM file, or PEM itself. */
export type KeySource = ({ readonly path: string } | { readonly text: string }) & {
  /** Its key in that file, for messages. */
  readonly setting: string;
  readonly password?: string | undefined;
  readonly keyPassword?: string | undefined;
};

export type TlsRules = Pick<TlsOptions, 'minVersion' | 'maxVersion' | 'acceptsAnyHost'>;
