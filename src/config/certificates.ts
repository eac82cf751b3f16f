/** Judges the certificates of a PEM file: what to warn of, and whether they may replace those in use. */
import type { X509Certificate } from 'node:crypto';
import type { PemBlock } from './pem.js';
import type { TlsUse } from './tls-settings.js';

/** The first line of a certificate has its serial number. Less could be the start of any certificate. */
const TELLING_LENGTH = 64;

/** What was found in one file of a TLS connection. */
export interface PemFile {
  /** For PEM that stands in a Kafka client's file, its key there. */
  readonly path: string;
  /** The setting and the file, to start a message with. */
  readonly title: string;
  readonly use: TlsUse;
  readonly certificates: readonly X509Certificate[];
  /** Certificates that can't be parsed. */
  readonly damaged: readonly PemBlock[];
  /** Whole messages about what isn't used. */
  readonly warnings: readonly string[];
}

export function warningsOf(file: PemFile, unixMs: number): string[] {
  return [...file.warnings, ...outOfDate(file, [], unixMs).map((one) => dateFault(file, one, unixMs))];
}

/** Says why a file mustn't replace the certificates in use, and when that ends by itself. */
export function renewalFault(
  file: PemFile,
  inUse: readonly X509Certificate[],
  unixMs: number,
): { fault: string; untilMs: number } | undefined {
  // An authority whose first part is still there wasn't removed. The file is only half written.
  const cut = file.damaged.find(
    ({ base64 }) =>
      base64.length >= TELLING_LENGTH && inUse.some(({ raw }) => raw.toString('base64').startsWith(base64)),
  );
  if (cut) return { fault: `${file.title} is cut off in the certificate at line ${cut.line}.`, untilMs: Infinity };
  const stale = outOfDate(file, inUse, unixMs).find((one) => !inUse.some(({ raw }) => raw.equals(one.raw)));
  if (stale === undefined) return undefined;
  const startMs = Date.parse(stale.validFrom);
  return { fault: dateFault(file, stale, unixMs), untilMs: startMs > unixMs ? startMs : Infinity };
}

/** Leaves out those that do no harm: an issuer beside its renewal, and an old root that was left in a bundle. */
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
