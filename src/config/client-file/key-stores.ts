/**
 * Turns the stores and keys of a Kafka client into plain PEM, in memory only. Node's own `pfx` won't do: it takes no
 * store without a key, nor the RC2 of older Java, and it trusts the issuers in a keystore.
 */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { statSync } from 'node:fs';
import { onceForEach } from '../../core/once-for-each.js';
import { shellWord } from '../../core/shell-word.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { isPrivateKey, pemBlocks } from '../pem.js';
import { readBounded } from '../read-bounded.js';
import type { SettingFault } from '../setting.js';
import { type KeySource, LOGIN_FILE_BYTES_MAX, type TlsUse } from '../tls-settings.js';
import { type KeyStore, readJks } from './jks.js';
import { readPkcs12 } from './pkcs12.js';

/** The OID of a PKCS#12 bag with an encrypted key. It is stored unencrypted, so a byte search finds a key cheaply. */
const KEY_BAG = Buffer.from('2a864886f70d010c0a0102', 'hex');
/** The OID of a bag with a symmetric key. Such a bag contains KEY_BAG too, although it has no private key. */
const SECRET_BAG = Buffer.from('2a864886f70d010c0a0105', 'hex');
const openedByPassword = onceForEach((_content: Buffer) => new Map<string, KeyStore>());

export function storeKindOf(content: Buffer): 'JKS' | 'PKCS#12' | undefined {
  const start = content.toString('hex', 0, 8);
  if (start.startsWith('feedfeed')) return 'JKS';
  // An ASN.1 sequence whose first member is the version 3.
  return /^30([0-7].|80|81..|82.{4}|83.{6})020103/.test(start) ? 'PKCS#12' : undefined;
}

/** Returns the PEM that `use` needs from `content`. An error text continues a sentence that starts with its name. */
export function convertToPem(content: Buffer, source: KeySource, use: TlsUse): string | SettingFault {
  const { setting, password, keyPassword = password ?? '' } = source;
  const kind = storeKindOf(content);
  const file = shellWord('path' in source ? source.path : 'FILE');
  if (kind === undefined) {
    const key = pemBlocks(content.toString()).find(isPrivateKey);
    if (use !== 'key' || !key?.isEncrypted) return content.toString();
    const old = `If it is right, the cipher is too old. Use the key from: openssl pkey -provider legacy -provider default -in ${file} -aes256`;
    return plainKey(() => createPrivateKey({ key: key.text, passphrase: keyPassword }), setting, ` ${old}`);
  }
  let store: KeyStore;
  try {
    store = kind === 'JKS' ? readJks(content, password, keyPassword) : openPkcs12(content, password ?? '');
  } catch {
    const otherwise =
      kind === 'JKS'
        ? 'the file is damaged.'
        : `use the PEM file from: openssl pkcs12 -in ${file} -nodes -out store.pem`;
    return {
      fault: `can't be opened. Check ${setting.replace(/location$/, 'password')}. If it is right, ${otherwise}`,
    };
  }
  if (use === 'ca')
    return store.trusted.length > 0 ? store.trusted.join('') : { fault: 'has no certificate to trust.' };
  const [identity, other] = store.identities;
  if (identity === undefined)
    return { fault: 'has no private key. If the server wants no certificate, remove that line.' };
  if (other !== undefined)
    return {
      fault: `has several keys. Use the store from: keytool -importkeystore -srckeystore ${file} -srcalias ALIAS -destkeystore one.p12`,
    };
  return use === 'cert' ? identity.chain.join('') : plainKey(() => identity.openKey(), setting);
}

function plainKey(open: () => KeyObject, setting: string, advice = ''): string | SettingFault {
  const fault = `has a key that can't be decrypted. Check ${setting.replace(/ssl\..*/, 'ssl.key.password')}.${advice}`;
  return unlessThrown(() => open().export({ type: 'pkcs8', format: 'pem' }) as string) ?? { fault };
}

/** Opens a store, with a cache: that takes tenths of a second, and its certificate and key are read separately. */
function openPkcs12(content: Buffer, password: string): KeyStore {
  const opened = openedByPassword(content);
  return opened.getOrInsertComputed(password, () => readPkcs12(content, password));
}

/** True for a keystore without a private key. Java accepts one, and then presents no client certificate. */
export function isStoreWithoutKey(path: string, password: string | undefined): boolean {
  try {
    const content = statSync(path).isFile() ? readBounded(path, LOGIN_FILE_BYTES_MAX) : undefined;
    const kind = content && storeKindOf(content);
    if (!content || !kind || (content.includes(KEY_BAG) && !content.includes(SECRET_BAG))) return false;
    const store = kind === 'JKS' ? readJks(content, password, '') : readPkcs12(content, password ?? '');
    return store.identities.length === 0;
  } catch {
    // Its fault is reported when the store is needed.
    return false;
  }
}
