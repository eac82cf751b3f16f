/** Turns the certificates in use, and the renewals that fail, into a bounded set of series. */
import type { X509Certificate } from 'node:crypto';
import type { GaugeSeries } from './group-figures.js';

export interface CertificateFile {
  readonly path: string;
  /** True for a file of trusted CAs. Otherwise the file has Winnow's own certificate, followed by its chain. */
  readonly isTrusted: boolean;
  readonly certificates: readonly X509Certificate[];
}

/** A file with more CAs is a public bundle. Some root in it always expires soon, and few are ever used. */
const AUTHORITIES_MAX = 16;

/** `kafka.logins_file` can name a certificate for each client. Those that expire first get the series. */
const CERTIFICATES_PER_SETTING_MAX = 64;

const SUBJECT_LENGTH_MAX = 256;

interface Validity {
  readonly labels: { readonly file: string; readonly kind: string; readonly subject: string };
  readonly startSeconds: number;
  readonly endSeconds: number;
}

/** The keys of both maps are names of settings, such as `http.tls_cert`. */
export function renewalSeries(
  files: ReadonlyMap<string, readonly CertificateFile[]>,
  faults: ReadonlyMap<string, string | undefined>,
  unixMs: number,
): GaugeSeries {
  const rows = [...files].flatMap(([setting, ofSetting]) =>
    ofSetting
      .flatMap((file) => readValidities(file, unixMs / 1000))
      .sort(byEnd)
      .slice(0, CERTIFICATES_PER_SETTING_MAX)
      .map((validity) => ({ ...validity, labels: { setting, ...validity.labels } })),
  );
  return {
    certificate_start_seconds: rows.map(({ labels, startSeconds }) => [labels, startSeconds]),
    certificate_end_seconds: rows.map(({ labels, endSeconds }) => [labels, endSeconds]),
    renewal_failing: [...faults].map(([setting, fault]) => [{ setting }, fault === undefined ? 0 : 1]),
  };
}

function readValidities({ path, isTrusted, certificates }: CertificateFile, nowSeconds: number): Validity[] {
  const all = certificates.map(({ subject = '', validFrom, validTo }, index): Validity => ({
    labels: {
      file: path,
      kind: isTrusted ? 'authority' : index === 0 ? 'own' : 'chain',
      subject: subject.split('\n').reverse().join(',').slice(0, SUBJECT_LENGTH_MAX),
    },
    startSeconds: Date.parse(validFrom) / 1000,
    endSeconds: Date.parse(validTo) / 1000,
  }));
  // A renewed CA keeps its subject, and the file may have its old certificate too. Use the one that expires last.
  const latest = new Map(
    all.sort(byEnd).map((validity) => [`${validity.labels.kind} ${validity.labels.subject}`, validity]),
  );
  const validities = [...latest.values()].sort(byEnd);
  if (!isTrusted) return validities;
  // An old root that was left in the file does no harm while another one is valid.
  const valid = validities.filter(({ endSeconds }) => endSeconds > nowSeconds);
  return valid.length === 0 || valid.length > AUTHORITIES_MAX ? validities.slice(-1) : valid;
}

function byEnd(one: Validity, other: Validity): number {
  return one.endSeconds - other.endSeconds;
}
