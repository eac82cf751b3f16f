/** What a TLS client connects with. It is plain data, so that it can go to a socket thread. */
import type { SecureContextOptions } from 'node:tls';

export interface TlsOptions extends SecureContextOptions {
  /** The server's certificate must be trusted, but may be for another host. */
  readonly acceptsAnyHost?: boolean;
}
