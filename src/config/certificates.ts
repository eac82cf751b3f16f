/** Checks the certificates of a PEM file: what to warn of, and whether they may replace the certificates in use. */
import type { X509Certificate } from 'node:crypto';
import type { PemBlock } from './pem.js';
import type { TlsUse } from './tls-settings.js';

/**
 * How many base64 characters are needed to recognize a cut-off certificate. The first line of 64 has the serial number.
 * A shorter text could be the start of any certificate.
 */
const TELLING_LENGTH = 64;

/** What was found in one file of a TLS connection. */
export interface PemFile {
  /** The file's path. For PEM that is inline in a Kafka client's configuration file, the name of that property. */
  readonly path: string;
  /** The setting and the file, to start a message with. */
  readonly title: string;
  readonly use: TlsUse;
  readonly certificates: readonly X509Certificate[];
  /** Certificates that can't be parsed. */
  readonly damaged: readonly PemBlock[];
  /** Complete warning messages, such as about parts of the file that are ignored. */
  readonly warnings: readonly string[];
}

export function warningsOf(file: PemFile, unixMs: number): string[] {
  return [...file.warnings, ...outOfDate(file, [], unixMs).map((one) => dateFault(file, one, unixMs))];
}

/**
 * Returns why a changed file must not replace the certificates in use, or undefined if it may. `untilMs` is when a
 * certificate that isn't valid yet becomes valid, and otherwise Infinity.
 */
export function renewalFault(
  file: PemFile,
  inUse: readonly X509Certificate[],
  unixMs: number,
): { fault: string; untilMs: number } | undefined {
  // If a damaged block is the start of a CA certificate in use, that CA wasn't removed: the file is only half written.
  const cut = file.damaged.find((block) => inUse.some((certificate) => isStartOf(block, certificate)));
  if (cut) return { fault: `${file.title} is cut off in the certificate at line ${cut.line}.`, untilMs: Infinity };
  const stale = outOfDate(file, inUse, unixMs).find((one) => !inUse.some(({ raw }) => raw.equals(one.raw)));
  if (stale === undefined) return undefined;
  const startMs = Date.parse(stale.validFrom);
  return { fault: dateFault(file, stale, unixMs), untilMs: startMs > unixMs ? startMs : Infinity };
}

/** True if the block has the certificate, whole or cut off. */
export function isStartOf({ base64 }: PemBlock, { raw }: X509Certificate): boolean {
  return base64.length >= TELLING_LENGTH && raw.toString('base64').startsWith(base64);
}

/**
 * Returns the certificates that have expired or aren't valid yet. Leaves out harmless ones: an issuer whose renewed
 * certificate is in the same file, and an old root that was left in a CA bundle.
 */
function outOfDate(
  { use, certificates }: PemFile,
  inUse: readonly X509Certificate[],
  unixMs: number,
): X509Certificate[] {
  const isCurrent = ({ validFrom, validTo }: X509Certificate): boolean =>
    Date.parse(validFrom) <= unixMs && unixMs <= Date.parse(validTo);
  return certificates.filter((one, place) => {
    if (isCurrent(one)) return false;
    if (use === 'cert' && place === 0) return true;
    const isCurrentTwin = (other: X509Certificate): boolean => other.subject === one.subject && isCurrent(other);
    if (certificates.some(isCurrentTwin)) return false;
    return use === 'cert' || !certificates.some(isCurrent) || inUse.some(isCurrentTwin);
  });
}

function dateFault({ title }: PemFile, certificate: X509Certificate, unixMs: number): string {
  const { validFrom, validTo } = certificate;
  const when = Date.parse(validFrom) > unixMs ? `isn't valid before ${validFrom}` : `expired on ${validTo}`;
  return `${title} has a certificate for ${shownSubject(certificate)} that ${when}. Replace it, or correct this machine's clock.`;
}

export function shownSubject({ subject = 'an empty subject' }: Pick<X509Certificate, 'subject'>): string {
  return subject.split('\n').reverse().join(',');
}
