/**
 * Reads and checks the PEM files of a TLS connection. Node takes any bytes as `ca`, and a key of another type than its
 * certificate's. Both would fail much later, and look like the other side's fault.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { refuse } from '../core/error-codes.js';
import { savedText } from '../core/saved-text.js';
import { shellWord } from '../core/shell-word.js';
import type { TlsOptions } from '../core/tls/options.js';
import { pemOf, storeKindOf } from './client-file/key-stores.js';
import { type KeySource, TLS_USES, type TlsSettings, type TlsUse } from './tls-settings.js';

/**
 * Returns a file's content, or refuses. `owner` starts the message of a refusal, and names the setting. `use` is given
 * for the files of a TLS connection, and `toPem` if their content must be converted.
 */
export type ReadFile = (owner: string, path: string, use?: TlsUse, toPem?: (content: Buffer) => Buffer) => Buffer;

const readOnce: ReadFile = (owner, path, _use, toPem = (content) => content) => toPem(readLoginFile(owner, path));

export function readTlsFiles(owner: string, settings: TlsSettings, read = readOnce): TlsOptions {
  const files: Partial<Record<TlsUse, Buffer>> = {};
  for (const use of TLS_USES) if (settings[use] !== undefined) files[use] = readPem(owner, settings[use], use, read);
  try {
    const { cert, key } = files;
    createSecureContext(files);
    if (cert === undefined || new X509Certificate(cert).checkPrivateKey(createPrivateKey(key!)))
      return { ...files, ...settings.rules };
  } catch (thrown) {
    const { code = '', message } = thrown as NodeJS.ErrnoException;
    if (!code.endsWith('_MISMATCH')) refuse('invalid_request', `${owner}: the TLS files can't be used (${message}).`);
  }
  return refuse(
    'invalid_request',
    `${owner}: the key ${nameOf(settings.key!)} isn't that of the first certificate in ${nameOf(settings.cert!)}.`,
  );
}

function readPem(owner: string, source: string | KeySource, use: TlsUse, read: ReadFile): Buffer {
  const name = nameOf(source);
  const refuseFor = (fault: string): never =>
    refuse('invalid_request', `${owner}: ${typeof source === 'string' ? 'the file ' : ''}${name} ${fault}`);
  let pem: Buffer;
  if (typeof source === 'string') pem = read(owner, source, use);
  else {
    const toPem = (content: Buffer): Buffer => {
      const text = pemOf(content, source, use);
      return typeof text === 'string' ? Buffer.from(text) : refuseFor(text.fault);
    };
    pem =
      'path' in source ? read(`${owner}: ${source.setting}`, source.path, use, toPem) : toPem(Buffer.from(source.text));
  }
  const fault = pemFault(pem, use === 'key', shellWord(name));
  return fault === undefined ? pem : refuseFor(fault);
}

function nameOf(source: string | KeySource): string {
  if (typeof source === 'string') return source;
  return 'path' in source ? `${source.setting} (${source.path})` : source.setting;
}

export function readLoginFile(owner: string, path: string): Buffer {
  try {
    return plainContent(readFileSync(path));
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException;
    return refuse('invalid_request', `${owner}: the file ${path} can't be read (${code}). Check its path and mode.`);
  }
}

/** Returns text as plain UTF-8. Other bytes stay as they are: they may be a keystore, or PEM with remarks in Latin-1. */
export function plainContent(bytes: Buffer): Buffer {
  const text = savedText(bytes);
  return typeof text === 'string' ? Buffer.from(text) : bytes;
}

function pemFault(content: Buffer, isKey: boolean, file: string): string | undefined {
  const [kind, text] = [storeKindOf(content), content.toString('latin1')];
  const toPem = (store: string): string => `openssl pkcs12 -in ${store} -nodes -out store.pem`;
  if (kind === 'JKS') {
    const toPkcs12 = `keytool -importkeystore -srckeystore ${file} -destkeystore store.p12`;
    return `is a Java keystore. Use the PEM file from: ${toPkcs12} && ${toPem('store.p12')}`;
  }
  if (kind === 'PKCS#12') return `is a PKCS#12 store. Use the PEM file from: ${toPem(file)}`;
  if (!isKey) return /BEGIN [\w ]*CERTIFICATE-/.test(text) ? undefined : 'has no certificate in PEM form.';
  if (/BEGIN ENCRYPTED|4,ENCRYPTED/.test(text))
    return `has a key with a password. Use the file from: openssl pkey -in ${file} -out plain.key`;
  return text.includes('PRIVATE KEY-') ? undefined : 'has no private key in PEM form.';
}
