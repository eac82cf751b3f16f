/**
 * Turns the stores and keys of a Kafka client into plain PEM, in memory only. Node's own `pfx` won't do: it takes no
 * store without a key, nor the RC2 of older Java, and it trusts the issuers in a keystore.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import type Forge from 'node-forge';
import { lazyModule } from '../../core/lazy-module.js';
import { onceForEach } from '../../core/once-for-each.js';
import { shellWord } from '../../core/shell-word.js';
import { isPrivateKey, pemBlocks } from '../pem.js';
import type { SettingFault } from '../setting.js';
import type { KeySource, TlsUse } from '../tls-settings.js';
import { type KeyStore, readJks } from './jks.js';

const forge = lazyModule<typeof Forge>('node-forge');
const openedByPassword = onceForEach((_content: Buffer) => new Map<string, KeyStore>());

export function storeKindOf(content: Buffer): 'JKS' | 'PKCS#12' | undefined {
  const start = content.toString('hex', 0, 8);
  if (start.startsWith('feedfeed')) return 'JKS';
  // A long ASN.1 sequence whose first member is the version 3.
  return /^30(80|82.{4}|83.{6})020103/.test(start) ? 'PKCS#12' : undefined;
}

/** Returns the part of `content` that `use` needs. A fault reads on from the source's name. */
export function pemOf(content: Buffer, source: KeySource, use: TlsUse): string | SettingFault {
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
  try {
    return open().export({ type: 'pkcs8', format: 'pem' }) as string;
  } catch {
    return {
      fault: `has a key that can't be decrypted. Check ${setting.replace(/ssl\..*/, 'ssl.key.password')}.${advice}`,
    };
  }
}

/** Opening takes some tenths of a second, and a keystore is asked for both its certificate and its key. */
function openPkcs12(content: Buffer, password: string): KeyStore {
  const opened = openedByPassword(content);
  if (!opened.has(password)) opened.set(password, readPkcs12(content, password));
  return opened.get(password)!;
}

/** The library parses RSA keys and certificates, and leaves the others as ASN.1. */
function readPkcs12(content: Buffer, password: string): KeyStore {
  const { asn1, pkcs12, pki } = forge();
  const der = (value: Forge.asn1.Asn1): Buffer => Buffer.from(asn1.toDer(value).getBytes(), 'latin1');
  const { safeContents } = pkcs12.pkcs12FromAsn1(asn1.fromDer(content.toString('latin1')), password);
  const certificates: X509Certificate[] = [];
  const keys: KeyObject[] = [];
  for (const bag of safeContents.flatMap(({ safeBags }) => safeBags)) {
    if (bag.type === pki.oids['certBag']) {
      certificates.push(new X509Certificate(der(bag.cert ? pki.certificateToAsn1(bag.cert) : bag.asn1)));
    } else {
      const key = der(bag.key ? pki.wrapRsaPrivateKey(pki.privateKeyToAsn1(bag.key)) : bag.asn1);
      keys.push(createPrivateKey({ key, format: 'der', type: 'pkcs8' }));
    }
  }
  return {
    trusted: certificates,
    identities: keys.map((key) => ({ chain: chainOf(key, certificates), openKey: () => key })),
  };
}

/** A PKCS#12 store keeps its certificates in any order, and may have unrelated ones. */
function chainOf(key: KeyObject, certificates: readonly X509Certificate[]): X509Certificate[] {
  const chain: X509Certificate[] = [];
  const isNew = (one: X509Certificate): boolean => !chain.some(({ raw }) => raw.equals(one.raw));
  let next = certificates.find((one) => one.checkPrivateKey(key));
  while (next !== undefined) {
    chain.push(next);
    next = certificates.find((one) => chain.at(-1)!.checkIssued(one) && isNew(one));
  }
  return chain;
}
