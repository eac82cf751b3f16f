/**
 * Reads the TLS files of the HTTP port or the Kafka proxy, and warns of a certificate that clients will refuse.
 * These are only warnings, because a client may be set up to accept such a certificate.
 */
import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import type { TlsOptions } from '../core/tls/options.js';
import { unlessThrown } from '../core/unless-thrown.js';
import { type PemFile, shownSubject } from './certificates.js';
import { type ReadFile, readTlsFiles } from './tls-files.js';
import type { ServerTls } from './tls-settings.js';

const SERVER_AUTH_OID = '1.3.6.1.5.5.7.3.1';

/** The least that OpenSSL accepts at security level 2, which is the default of Debian's curl and of Node. */
const RSA_BITS_MIN = 2048;

/** As in `Example Intermediate CA`, `Example Issuing CA 2` and `example-sub-ca`. */
const INTERMEDIATE_NAME = /intermediate|issuing|subordinate|\bsub[ -]?ca\b/i;

/**
 * `section` is that of the settings `tls_cert`, `tls_key` and `tls_ca`. Refuses if a file can't be used, but first gives
 * `onRefusal` the text of `tls_ca`, so that a mistake can't keep a removed CA alive.
 */
export function readServerTlsFiles(
  section: string,
  paths: ServerTls,
  read: ReadFile,
  onRefusal: (authorities: string) => void,
): TlsOptions {
  const owner = `${section}.tls_cert, tls_key and tls_ca`;
  let authorities: readonly X509Certificate[] = [];
  // The CAs are read before the certificate.
  const onPem = (file: PemFile): void => {
    if (file.use === 'ca') authorities = file.certificates;
    const faults = file.use === 'cert' ? findServerFaults(file.certificates, authorities) : [];
    read.onPem?.({ ...file, warnings: [...file.warnings, ...faults.map((fault) => `${file.title} ${fault}`)] });
  };
  const readFile: ReadFile = (...file) => read(...file);
  try {
    return readTlsFiles(owner, { ...paths, takesRevocations: true }, Object.assign(readFile, { onPem }));
  } catch (thrown) {
    if (paths.ca !== undefined) onRefusal(read(owner, paths.ca, 'ca').toString());
    throw thrown;
  }
}

/** `chain` starts with the server's certificate. Each fault continues a sentence that starts with the file's name. */
export function findServerFaults(chain: readonly X509Certificate[], authorities: readonly X509Certificate[]): string[] {
  const own = chain[0]!;
  const faults: string[] = [];
  if (lacksIntermediate(own, [...chain, ...authorities]))
    faults.push(
      `lacks the certificate of its issuer, ${shownSubject({ subject: own.issuer })}, which seems to be an intermediate ` +
        "CA. Clients that trust only the root CA will refuse the server. Append the issuer's certificate to the file.",
    );
  // Node's `keyUsage` is the extended key usage.
  if (own.keyUsage?.includes(SERVER_AUTH_OID) === false)
    faults.push(
      `has a certificate for ${shownSubject(own)} that isn't for servers, so clients will refuse it. ` +
        'Use a certificate whose extended key usage has serverAuth.',
    );
  for (const certificate of chain) {
    const bits = rsaBitsOf(certificate) ?? Infinity;
    if (bits < RSA_BITS_MIN)
      faults.push(
        `has a certificate for ${shownSubject(certificate)} with an RSA key of ${bits} bits, which clients such as curl ` +
          `refuse. Use a key of at least ${RSA_BITS_MIN} bits.`,
      );
  }
  return faults;
}

/**
 * A certificate doesn't say whether its issuer is a root, and one from a private root needs no chain. So we go by two
 * signs of an intermediate CA: its name, and a URL to download it from, which public CAs put into each certificate.
 * `sent` includes `tls_ca`, from which OpenSSL completes the chain.
 */
function lacksIntermediate(own: X509Certificate, sent: readonly X509Certificate[]): boolean {
  if (own.issuer === own.subject || sent.some((issuer) => own.checkIssued(issuer))) return false;
  const hasSign = INTERMEDIATE_NAME.test(own.issuer) || (own.infoAccess ?? '').includes('CA Issuers');
  return hasSign && !rootCertificates.some((root) => own.checkIssued(new X509Certificate(root)));
}

function rsaBitsOf(certificate: X509Certificate): number | undefined {
  // If Node doesn't know the key's algorithm, it isn't RSA.
  const key = unlessThrown(() => certificate.publicKey);
  return key?.asymmetricKeyType?.startsWith('rsa') ? key.asymmetricKeyDetails?.modulusLength : undefined;
}
