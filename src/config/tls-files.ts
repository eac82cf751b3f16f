/**
 * Reads and checks the PEM files of a TLS connection. Node accepts any bytes as `ca`, and also a key whose type differs
 * from its certificate's. Both mistakes would only fail at a handshake, and look like the peer's fault.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { refuse } from '../core/error-codes.js';
import { savedText } from '../core/saved-text.js';
import { shellWord } from '../core/shell-word.js';
import type { TlsOptions } from '../core/tls/options.js';
import { unlessThrown } from '../core/unless-thrown.js';
import { type PemFile, shownSubject } from './certificates.js';
import { convertToPem } from './client-file/key-stores.js';
import { formatFault } from './pem-advice.js';
import { blockName, isCertificate, isPrivateKey, isRevocationList, type PemBlock, pemBlocks } from './pem.js';
import { readBounded } from './read-bounded.js';
import { parseRevocationList } from './subject.js';
import { hashedFilesIn, systemAuthorities } from './system-authorities.js';
import { type KeySource, LOGIN_FILE_BYTES_MAX, TLS_USES, type TlsSettings, type TlsUse } from './tls-settings.js';

export interface ReadFile {
  /** Returns a file's content, or refuses. `owner` starts the message of a refusal, and names the setting. */
  (owner: string, path: string, use?: TlsUse): Buffer;
  /** Is told what was found in each file of a TLS connection, and may refuse it. */
  readonly onPem?: (file: PemFile) => void;
}

export function readTlsFiles(owner: string, settings: TlsSettings, read: ReadFile = readLoginFile): TlsOptions {
  const files: Partial<Record<TlsUse, Buffer>> = {};
  for (const use of TLS_USES) if (settings[use] !== undefined) files[use] = readPem(owner, settings, use, read);
  const { cert, key } = files;
  if (cert !== undefined) {
    const certName = nameOf(settings.cert!);
    if (key === undefined) refuse('invalid_request', `${owner}: the certificate ${certName} needs a key.`);
    const keyName = nameOf(settings.key!);
    const privateKey = createPrivateKey(key);
    const index = pemBlocks(cert.toString()).findIndex(({ text }) =>
      new X509Certificate(text).checkPrivateKey(privateKey),
    );
    if (index !== 0) {
      const advice = ` It belongs to certificate ${index + 1}. Put that certificate first, followed by its issuers.`;
      const fault = `the key ${keyName} isn't that of the first certificate in ${certName}.`;
      refuse('invalid_request', `${owner}: ${fault}${index > 0 ? advice : ''}`);
    }
    try {
      createSecureContext({ cert, key });
    } catch (thrown) {
      refuse('invalid_request', `${owner}: ${certName} and ${keyName} can't be used (${(thrown as Error).message}).`);
    }
  }
  return { ...files, ...(settings.trustsSystem && !files.ca && { ca: systemAuthorities() }), ...settings.rules };
}

/** Returns the PEM blocks that `use` needs, and warns of the others. A damaged CA is skipped if another is valid. */
function readPem(owner: string, settings: TlsSettings, use: TlsUse, read: ReadFile): Buffer {
  const source = settings[use]!;
  const path = pathOf(source);
  const title = `${owner}: ${typeof source === 'string' ? 'the file ' : ''}${nameOf(source)}`;
  const fail = (fault: string): never => refuse('invalid_request', `${title} ${fault}`);
  const content = contentOf(owner, source, use, read);
  const text = typeof source === 'string' ? content.toString() : convertToPem(content, source, use);
  const blocks = typeof text === 'string' ? pemBlocks(text) : fail(text.fault);
  const wanted = blocksFor(use, blocks);
  if (wanted.length === 0) fail(formatFault(content, use === 'key', shellWord(path)));
  if (wanted[0]!.isEncrypted)
    fail(`has a key with a password. Use the file from: openssl pkey -in ${shellWord(path)} -out plain.key`);

  const parsed = wanted.map(parseBlock);
  const damaged = wanted.filter((_, place) => parsed[place] === undefined);
  const sound = wanted.filter((block) => !damaged.includes(block));
  const faults = damaged.map((block) => `has ${blockName(block)} cut off or damaged. Copy it again, or remove it.`);
  if (sound.length === 0 || (use === 'cert' && damaged.length > 0)) fail(faults[0]!);
  const lists = use === 'ca' && settings.takesRevocations ? blocks.filter(isRevocationList) : [];
  const damagedList = lists.find(({ base64 }) => parseRevocationList(base64) === undefined);
  if (damagedList) fail(`has ${blockName(damagedList)} cut off or damaged. Copy it again.`);

  // One file may serve as both `cert` and `key`. `openssl ecparam` repeats a key's curve in a block of its own.
  const used = TLS_USES.flatMap((one) => (pathOf(settings[one] ?? '') === path ? blocksFor(one, blocks) : []));
  const needs = use === 'key' ? 'the first private key counts' : 'certificates count';
  for (const block of blocks)
    if (!used.includes(block) && !lists.includes(block) && block.label !== 'EC PARAMETERS')
      faults.push(`has ${blockName(block)}, which is ignored. Only ${needs} here.`);
  const certificates = parsed.filter((one) => one instanceof X509Certificate);
  for (const one of use === 'cert' ? certificates.slice(1) : [])
    if (!certificates.some((other) => other !== one && other.checkIssued(one)))
      faults.push(`has a further certificate, for ${shownSubject(one)}. Only the first and its issuers count.`);
  read.onPem?.({ path, title, use, certificates, damaged, warnings: faults.map((fault) => `${title} ${fault}`) });
  return Buffer.from([...sound, ...lists].map((block) => block.text).join(''));
}

function contentOf(owner: string, source: string | KeySource, use: TlsUse, read: ReadFile): Buffer {
  if (typeof source === 'string') return read(owner, source, use);
  if ('path' in source) {
    const title = `${owner}: ${source.setting}`;
    const files = source.setting.endsWith('.ca.location') ? hashedFilesIn(source.path) : undefined;
    if (files === undefined) return read(title, source.path, use);
    if (files.length === 0)
      refuse(
        'invalid_request',
        `${title} is a folder without hashed names. Run: openssl rehash ${shellWord(source.path)}`,
      );
    return Buffer.from(files.map((file) => read(title, file, use).toString()).join('\n'));
  }
  // A property value that continues over several lines has lost its line ends, also those after comments in the PEM.
  // Put each BEGIN back on its own line, unless it directly follows a `#`.
  return Buffer.from(source.text.replaceAll(/(?<=[^#\s] *)-----BEGIN/g, '\n$&'));
}

function blocksFor(use: TlsUse, blocks: readonly PemBlock[]): PemBlock[] {
  return use === 'key' ? blocks.filter(isPrivateKey).slice(0, 1) : blocks.filter(isCertificate);
}

export function parseBlock(block: PemBlock): X509Certificate | KeyObject | undefined {
  return unlessThrown(() => (isCertificate(block) ? new X509Certificate(block.text) : createPrivateKey(block.text)));
}

function pathOf(source: string | KeySource): string {
  if (typeof source === 'string') return source;
  return 'path' in source ? source.path : source.setting;
}

function nameOf(source: string | KeySource): string {
  if (typeof source === 'string') return source;
  return 'path' in source ? `${source.setting} (${source.path})` : source.setting;
}

export function readLoginFile(owner: string, path: string): Buffer {
  try {
    const content = readBounded(path, LOGIN_FILE_BYTES_MAX);
    if (content !== undefined) return plainContent(content);
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException;
    return refuse('invalid_request', `${owner}: the file ${path} can't be read (${code}). Check its path and mode.`);
  }
  return refuse('invalid_request', `${owner}: the file ${path} has more than ${LOGIN_FILE_BYTES_MAX} bytes.`);
}

/** Returns text as plain UTF-8. Other bytes stay as they are: they may be a keystore, or PEM with remarks in Latin-1. */
export function plainContent(bytes: Buffer): Buffer {
  const text = savedText(bytes);
  return typeof text === 'string' ? Buffer.from(text) : bytes;
}
