/** Where a socket to a broker connects. */

export interface Destination {
  readonly host: string;
  readonly port: number;
  /** The broker's own name, if `host` only forwards to it. Sent as TLS server name. The certificate may name either. */
  readonly advertisedHost?: string;
}
