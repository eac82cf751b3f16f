/**
 * Makes a server trust an intermediate CA in its `tls_ca`, without trusting the root above that CA.
 *
 * OpenSSL accepts a chain only if it ends at a self-signed certificate, or at a certificate that is marked as trusted.
 * So we mark an intermediate CA whose issuer isn't in the file, as `openssl x509 -addtrust clientAuth` would. Node's
 * `allowPartialTrustChain` has no effect on a server.
 *
 * Invariants:
 * - A CA whose issuer is in the file gets no mark, so the issuer's dates and constraints still apply to it.
 * - OpenSSL checks neither the dates nor the extended key usage of a marked CA, so we check both before we mark it.
 * - A certificate that already has trust settings from the operator keeps them, even if they say to reject it.
 */
import { X509Certificate } from 'node:crypto';
import { isCertificate, type PemBlock, pemBlocks } from './pem.js';

const CLIENT_AUTH_OID = '1.3.6.1.5.5.7.3.2';

/** OpenSSL's X509_CERT_AUX in DER, which follows the certificate: SEQUENCE { trust SEQUENCE { clientAuth } }. */
const TRUSTED_FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex');

export interface ClientAuthorities {
  /** For the option `ca` of a TLS server. */
  readonly ca: string;
  /** When an intermediate CA next expires or becomes valid. From then on, `ca` is outdated. */
  readonly changesAtMs: number;
}

/** Takes the `ca` that `readTlsFiles` has returned. */
export function trustIntermediates(pem: string, unixMs: number): ClientAuthorities {
  const blocks = pemBlocks(pem).filter(isCertificate);
  const certificates = blocks.map(({ text }) => new X509Certificate(text));
  let changesAtMs = Infinity;
  const texts = blocks.map((block, index) => {
    const certificate = certificates[index]!;
    if (!needsMark(block, certificate, certificates)) return block.text;
    const [startMs, endMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
    changesAtMs = Math.min(changesAtMs, ...[startMs, endMs].filter((ms) => ms > unixMs));
    return startMs <= unixMs && unixMs < endMs ? markTrusted(certificate) : block.text;
  });
  return { ca: texts.join(''), changesAtMs };
}

function needsMark(block: PemBlock, certificate: X509Certificate, all: readonly X509Certificate[]): boolean {
  const hasOwnMarks = Buffer.byteLength(block.base64, 'base64') > certificate.raw.length;
  // Node's `keyUsage` is the extended key usage. A CA without one may issue certificates for any purpose.
  const isForClients = certificate.keyUsage?.includes(CLIENT_AUTH_OID) ?? true;
  // A root is its own issuer.
  return certificate.ca && isForClients && !hasOwnMarks && !all.some((issuer) => certificate.checkIssued(issuer));
}

function markTrusted({ raw }: X509Certificate): string {
  const lines = Buffer.concat([raw, TRUSTED_FOR_CLIENTS])
    .toString('base64')
    .replaceAll(/.{1,64}/g, '$&\n');
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
}
