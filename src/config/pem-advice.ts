/** Recognizes a TLS file that isn't PEM, and gives the command that converts it to PEM. */
import { storeKindOf } from './client-file/key-stores.js';

const JCEKS_MARK = 'cececece';
/** The object identifier of PKCS#7's signed data, which follows the header of the first sequence. */
const SIGNED_DATA = '06092a864886f70d010702';
const BEGIN_AS_BASE64 = 'LS0tLS1CRUdJTi';

/**
 * Returns the error for a file that has no PEM certificate, or with `isKey` no PEM key. The text is to follow the
 * file's name, as in "is in DER form. …". `file` must already be quoted for a shell.
 */
export function formatFault(content: Buffer, isKey: boolean, file: string): string {
  const [kind, start] = [storeKindOf(content), content.toString('hex', 0, 16)];
  const convert = (format: string, command: string): string => `is ${format}. Use the PEM file from: ${command}`;
  const unpack = (store: string): string => `openssl pkcs12 -in ${store} -nodes -out store.pem`;
  if (kind === 'JKS' || start.startsWith(JCEKS_MARK)) {
    const toPkcs12 = `keytool -importkeystore -srckeystore ${file} -destkeystore store.p12`;
    return convert('a Java keystore', `${toPkcs12} && ${unpack('store.p12')}`);
  }
  if (kind === 'PKCS#12') return convert('a PKCS#12 store', unpack(file));
  const out = isKey ? 'converted.key' : 'converted.pem';
  const isDer = /^30(8[0-3]|..0201)/.test(start);
  if (!isKey && (start.includes(SIGNED_DATA) || content.includes('BEGIN PKCS7')))
    return convert(
      'a PKCS#7 bundle',
      `openssl pkcs7 -print_certs -inform ${isDer ? 'DER' : 'PEM'} -in ${file} -out ${out}`,
    );
  if (isDer) return convert('in DER form', `openssl ${isKey ? 'pkey' : 'x509'} -inform DER -in ${file} -out ${out}`);
  if (content.includes(BEGIN_AS_BASE64)) return convert('encoded as base64', `base64 -d < ${file} > ${out}`);
  return `has no ${isKey ? 'private key' : 'certificate'} in PEM form.`;
}
