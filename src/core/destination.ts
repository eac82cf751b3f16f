/** Where a socket to a broker connects. */

export interface Destination {
  readonly host: string;
  readonly port: number;
  /** The broker's own name, if `host` only leads to it. It is the TLS server name. The certificate may have either. */
  readonly advertisedHost?: string;
}
