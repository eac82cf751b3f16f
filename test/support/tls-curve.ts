/**
 * Chooses the key exchange of a benchmark's TLS connections. Node follows the system's OpenSSL settings, and a
 * handshake with P-384 costs twice as much as one with X25519. `BENCH_TLS_CURVE` names another curve.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import tls from 'node:tls';

/** Java has other names for them. */
const JAVA_NAMES: Readonly<Record<string, string>> = { X25519: 'x25519', 'P-256': 'secp256r1', 'P-384': 'secp384r1' };

let isPrinted = false;

/** It holds for this process and those that it starts from now on. Each offers only that curve. */
export function chooseTlsCurve(folder: string): void {
  const curve = process.env['BENCH_TLS_CURVE'] ?? 'X25519';
  const javaName = JAVA_NAMES[curve];
  if (javaName === undefined) throw new Error(`BENCH_TLS_CURVE must be one of ${Object.keys(JAVA_NAMES).join(', ')}.`);
  const settings = ['openssl_conf = init', 'nodejs_conf = init', '[init]', 'ssl_conf = ssl', '[ssl]'];
  settings.push('system_default = chosen', '[chosen]', `Groups = ${curve}`, '');
  process.env['OPENSSL_CONF'] = join(folder, 'openssl.cnf');
  writeFileSync(process.env['OPENSSL_CONF'], settings.join('\n'));
  tls.DEFAULT_ECDH_CURVE = curve;
  if (isPrinted) return;
  isPrinted = true;
  process.env['_JAVA_OPTIONS'] = `-Djdk.tls.namedGroups=${javaName} ${process.env['_JAVA_OPTIONS'] ?? ''}`;
  // On standard error, because a benchmark may be in the middle of printing a table.
  console.warn(`TLS exchanges keys with ${curve}.`);
}
