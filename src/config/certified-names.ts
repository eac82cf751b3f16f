/** Compares the proxy's certificate with the names that clients are sent to under `kafka.server_names`. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { refuse } from '../core/error-codes.js';
import type { KafkaProxySettings } from './kafka-proxy-settings.js';
import { isCertificate, pemBlocks } from './pem.js';
import type { ServerNames } from './server-names.js';
import { type ReadFile, readLoginFile } from './tls-files.js';

/** Match names as Go's clients do, the strictest: ignore the common name, and wildcards such as `broker-*`. */
const STRICTLY = { subject: 'never', partialWildcards: false } as const;

export class CertifiedNames {
  private readonly certificate: X509Certificate;
  private readonly names: ServerNames;
  private readonly bootstrapHost: string;

  private constructor(certificate: X509Certificate, names: ServerNames, bootstrapHost: string) {
    this.certificate = certificate;
    this.names = names;
    this.bootstrapHost = bootstrapHost;
  }

  /**
   * Returns undefined without `kafka.server_names`. The brokers' node ids aren't known yet, so this throws only if the
   * certificate covers the name of no possible broker. `readTlsFiles` must have accepted the certificate's file.
   */
  static of(
    { serverNames, tls, advertised_host }: KafkaProxySettings,
    read: ReadFile = readLoginFile,
  ): CertifiedNames | undefined {
    if (serverNames === undefined || tls === undefined) return undefined;
    const own = pemBlocks(read('kafka.tls_cert', tls.cert).toString()).find(isCertificate)!;
    const certificate = new X509Certificate(own.text);
    const certified = new CertifiedNames(certificate, serverNames, advertised_host);
    if (certified.coversSomeBroker()) return certified;
    const { wildcard, pattern } = serverNames;
    return refuse(
      'invalid_request',
      `kafka.server_names: the certificate ${tls.cert} doesn't cover ${pattern}. Its subject alternative names must ` +
        `have ${wildcard === undefined ? '' : `${wildcard} or `}each broker's full name, such as ` +
        `${serverNames.nameOf(1)}. It has ${certificate.subjectAltName ?? 'none'}.`,
    );
  }

  /** Says why clients would refuse the address that we print for `bootstrap.servers`, if they would. */
  bootstrapFault(): string | undefined {
    if (this.covers(this.bootstrapHost)) return undefined;
    return `kafka.tls_cert doesn't cover ${this.bootstrapHost}, the host for bootstrap.servers. Set kafka.advertised_host to a name that it covers`;
  }

  /** Says why clients would refuse the certificate for this broker's host name, if they would. */
  brokerFault(nodeId: number): string | undefined {
    const name = this.names.nameOf(nodeId);
    if (this.covers(name)) return undefined;
    return `kafka.tls_cert doesn't cover ${name}, the name of broker ${nodeId}. Add it to the certificate`;
  }

  private coversSomeBroker(): boolean {
    const [firstLabel] = this.names.nameOf(1).split('.');
    const entries = this.certificate.subjectAltName?.split(', ') ?? [];
    return entries.some((entry) => {
      const name = entry.replace(/^DNS:/, '').replace(/^\*/, firstLabel!);
      return this.names.nodeOf(name) !== undefined && this.covers(name);
    });
  }

  private covers(host: string): boolean {
    if (isIP(host) === 0) return this.certificate.checkHost(host, STRICTLY) !== undefined;
    // A certificate can't name the zone of an IPv6 address, as in fe80::1%eth0.
    return this.certificate.checkIP(host.replace(/%.*/, '')) !== undefined;
  }
}
