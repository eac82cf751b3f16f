/** Certificates from OpenSSL 3 or later. The `openssl` of macOS lacks some of these options. */
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';

/** Paths of PEM files. `both` has the key and the certificate. */
export interface Identity {
  readonly cert: string;
  readonly key: string;
  readonly both: string;
}

/** The certificate is its own issuer. With negative `days` it has expired. `hosts` are its alternative names. */
export function makeIdentity(
  folder: string,
  name: string,
  days = 2,
  hosts: readonly string[] = ['localhost'],
): Identity {
  const openssl = (words: string): unknown => execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'pipe' });
  const listed = alternativeNames(hosts);
  const subject = `-subj /CN=${name}${listed === '' ? '' : ` -addext subjectAltName=${listed}`}`;
  openssl(`req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 ${subject} -keyout ${name}.key -out request`);
  openssl(`x509 -req -in request -copy_extensions copy -key ${name}.key ${validityOf(days)} -out ${name}.crt`);
  const [cert, key, both] = [join(folder, `${name}.crt`), join(folder, `${name}.key`), join(folder, `${name}.pem`)];
  writeFileSync(both, Buffer.concat([readFileSync(key), readFileSync(cert)]));
  return { cert, key, both };
}

/** Python refuses an authority without this extension, which RFC 5280 requires and `openssl req -x509` leaves out. */
export const CA_KEY_USAGE = 'keyUsage=critical,digitalSignature,keyCertSign,cRLSign';

/** `subject` is in openssl's form, such as `/O=Example/CN=billing`. Without an issuer, the result is an authority. */
export function issueIdentity(
  folder: string,
  name: string,
  subject: string,
  issuer?: Identity,
  hosts: readonly string[] = ['localhost', '127.0.0.1'],
  extensions: readonly string[] = [],
): Identity {
  const [cert, key, both] = [join(folder, `${name}.crt`), join(folder, `${name}.key`), join(folder, `${name}.pem`)];
  const words = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 2 -utf8 -multivalue-rdn'.split(' ');
  const files = ['-keyout', key, '-out', cert, ...(issuer ? ['-CA', issuer.cert, '-CAkey', issuer.key] : [])];
  const names = ['-subj', subject, '-addext', `subjectAltName=${alternativeNames(hosts)}`];
  const added = extensions.flatMap((extension) => ['-addext', extension]);
  execFileSync('openssl', [...words, ...files, ...names, ...added], { stdio: 'pipe' });
  writeFileSync(both, Buffer.concat([readFileSync(key), readFileSync(cert)]));
  return { cert, key, both };
}

/** Returns the PEM of a revocation list from `openssl ca`. `options` go to that command. */
export function revocationList(issuer: Identity, revoked: readonly Identity[], options = '-crldays 1'): string {
  const cwd = dirname(issuer.cert);
  const serials = revoked.map(({ cert }) => new X509Certificate(readFileSync(cert)).serialNumber);
  const rows = serials.map((serial) => `R\t491231000000Z\t200101000000Z,keyCompromise\t${serial}\tunknown\t/CN=x\n`);
  writeFileSync(join(cwd, 'index.txt'), rows.join(''));
  writeFileSync(join(cwd, 'ca.cnf'), '[ca]\ndefault_ca = own\n[own]\ndatabase = index.txt\ndefault_md = sha256\n');
  const words = ['ca', '-gencrl', '-config', 'ca.cnf', '-cert', issuer.cert, '-keyfile', issuer.key];
  return execFileSync('openssl', [...words, ...options.split(' ')], { cwd, stdio: 'pipe' }).toString();
}

/** A newer OpenSSL refuses negative days, and takes dates instead. */
function validityOf(days: number): string {
  const needsDates = days < 0 && spawnSync('openssl', ['x509', '-help']).output.join().includes('-not_after');
  return needsDates ? '-not_before 20200101000000Z -not_after 20200102000000Z' : `-days ${days}`;
}

function alternativeNames(hosts: readonly string[]): string {
  return hosts.map((host) => `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`).join();
}
