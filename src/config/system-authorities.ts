/** Finds the CAs that OpenSSL, and so librdkafka, trusts on this machine. Node brings its own list instead. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { isCertificate, pemBlocks } from './pem.js';
import { unlessThrown } from '../core/unless-thrown.js';

/** The paths of the CA bundle on Debian and Alpine, Red Hat, SUSE, Homebrew (twice), and macOS itself. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/opt/homebrew/etc/openssl@3/cert.pem',
  '/usr/local/etc/openssl@3/cert.pem',
  '/etc/ssl/cert.pem',
];

/** Returns the machine's CAs as PEM. Node's own CAs are included, because setting the option `ca` turns them off. */
export function systemAuthorities(): string[] {
  const { SSL_CERT_FILE, SSL_CERT_DIR = '/etc/ssl/certs', NODE_EXTRA_CA_CERTS } = process.env;
  const inFolders = SSL_CERT_DIR.split(delimiter).flatMap((folder) => hashedFilesIn(folder) ?? []);
  const files = [SSL_CERT_FILE ?? BUNDLES.find(existsSync), NODE_EXTRA_CA_CERTS, ...inFolders];
  const ofNode = process.getBuiltinModule('node:tls').getCACertificates();
  // OpenSSL also goes on without a default file that it can't read.
  const texts = files.map((file = '') => unlessThrown(() => readFileSync(file, 'latin1')) ?? '');
  const blocks = [...ofNode, ...texts].flatMap(pemBlocks).filter(isCertificate);
  return [...new Set(blocks.map(({ text }) => text))];
}

/** In a folder, OpenSSL sees only the names that `openssl rehash` gives. Undefined if `path` can't be listed. */
export function hashedFilesIn(path: string): string[] | undefined {
  const names = unlessThrown(() => readdirSync(path))?.filter((name) => /^[\da-f]{8}\.\d+$/.test(name));
  return names?.map((name) => join(path, name)).filter(existsSync);
}
