/**
 * Reads a PKCS#12 store (RFC 7292) with node-forge's ASN.1 and ciphers. node-forge's own reader re-encodes
 * certificates, which can break their signatures. It also fails on a secret key, and on AES with a non-ASCII password.
 *
 *   store:   version, (type, [octets of safes]), ((algorithm, digest), salt, iterations)
 *   safe:    data, [octets of bags]  |  encryptedData, [(version, (type, algorithm, encrypted bags))]
 *   bag:     type, [value], attributes
 */
import { createHmac, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import type Forge from 'node-forge';
import { lazyModule } from '../../core/lazy-module.js';
import type { KeyStore } from './jks.js';

type Asn1 = Forge.asn1.Asn1;

/** What the library's types leave out. */
interface Untyped {
  readonly asn1: { fromDer(bytes: string, options: { parseAllBytes: boolean }): Asn1 };
  readonly pbe: {
    readonly maxIterations: number;
    getCipher(oid: string, parameters: Asn1, password: string, total: Work): Forge.cipher.BlockCipher;
  };
}

/** The library adds up a store's iterations here, and refuses too many. */
interface Work {
  iterations: number;
}

const forge = lazyModule<typeof Forge & Untyped>('node-forge');
/** The attribute that keytool gives a trusted certificate. */
const TRUSTED_BY_JAVA = '2.16.840.1.113894.746875.1.1';
const MAC_KEY_ID = 3;

/** Throws if the store is damaged or `password` is wrong. */
export function readPkcs12(content: Buffer, password: string): KeyStore {
  const store = parsed(content.toString('latin1'));
  const [safes, mac] = [octets(at(store, 1, 1)), members(store)[2]];
  if (mac !== undefined) checkMac(mac, safes, password);
  const work: Work = { iterations: 0 };
  const bags = members(parsed(safes)).flatMap((safe) => {
    if (typeOf(safe) === 'data') return members(parsed(octets(at(safe, 1))));
    return members(parsed(decrypted(members(at(safe, 1, 0, 1)).slice(1), password, work)));
  });
  const certificates: X509Certificate[] = [];
  const marked: X509Certificate[] = [];
  const keys: KeyObject[] = [];
  for (const bag of bags) {
    const [type, value, attributes] = [typeOf(bag), at(bag, 1, 0), members(bag)[2]];
    if (type === 'certBag') {
      const certificate = new X509Certificate(Buffer.from(octets(at(value, 1)), 'latin1'));
      certificates.push(certificate);
      if (attributes && members(attributes).some((one) => oidOf(one) === TRUSTED_BY_JAVA)) marked.push(certificate);
    } else if (type === 'keyBag' || type === 'pkcs8ShroudedKeyBag') {
      const der = type === 'keyBag' ? forge().asn1.toDer(value).getBytes() : decrypted(members(value), password, work);
      keys.push(createPrivateKey({ key: Buffer.from(der, 'latin1'), format: 'der', type: 'pkcs8' }));
    }
  }
  const identities = keys.map((key) => {
    const own = certificates.find((one) => one.checkPrivateKey(key));
    return { chain: chainOf(own, certificates), openKey: () => key };
  });
  // Java trusts certificates with TRUSTED_BY_JAVA, and each key's own. A store from OpenSSL has no such attribute, so
  // there every certificate whose chain reaches a root is trusted.
  const isTrusted = (one: X509Certificate): boolean =>
    marked.includes(one) ||
    identities.some(({ chain }) => chain[0] === one) ||
    (marked.length === 0 && chainOf(one, certificates).some(({ subject, issuer }) => subject === issuer));
  return { trusted: certificates.filter(isTrusted), identities };
}

function checkMac(mac: Asn1, safes: string, password: string): void {
  const { md, pbe, pkcs12, util } = forge();
  const [digest, salt, count] = members(mac) as [Asn1, Asn1, Asn1?];
  const iterations = count === undefined ? 1 : parseInt(util.bytesToHex(octets(count)), 16);
  if (iterations > pbe.maxIterations) throw new Error('too many iterations');
  const name = typeOf(at(digest, 0)) as 'md5' | 'sha1' | 'sha256' | 'sha384' | 'sha512';
  const [hash, expected] = [md[name].create(), octets(at(digest, 1))];
  const { digestLength } = hash;
  const key = pkcs12.generateKey(password, util.createBuffer(octets(salt)), MAC_KEY_ID, iterations, digestLength, hash);
  const found = createHmac(name, Buffer.from(key.getBytes(), 'latin1')).update(safes, 'latin1').digest('binary');
  if (found !== expected) throw new Error('wrong digest');
}

/** PBES2 takes the password as UTF-8, and the older ciphers as UTF-16. */
function decrypted([algorithm, data]: readonly Asn1[], password: string, work: Work): string {
  const { pbe, util } = forge();
  const secret = typeOf(algorithm!) === 'pkcs5PBES2' ? util.encodeUtf8(password) : password;
  const cipher = pbe.getCipher(oidOf(algorithm!), at(algorithm!, 1), secret, work);
  cipher.update(util.createBuffer(octets(data!)));
  if (!cipher.finish()) throw new Error('wrong padding');
  return cipher.output.getBytes();
}

/** A store keeps its certificates in any order, and may have unrelated ones. */
function chainOf(first: X509Certificate | undefined, certificates: readonly X509Certificate[]): X509Certificate[] {
  const chain: X509Certificate[] = [];
  const isNew = (one: X509Certificate): boolean => !chain.some(({ raw }) => raw.equals(one.raw));
  for (let next = first; next; next = certificates.find((one) => chain.at(-1)!.checkIssued(one) && isNew(one)))
    chain.push(next);
  return chain;
}

/** As in Java, bytes after the value don't matter, such as a line end. */
function parsed(bytes: string): Asn1 {
  return forge().asn1.fromDer(bytes, { parseAllBytes: false });
}

function members({ value }: Asn1): Asn1[] {
  if (typeof value === 'string') throw new Error('expected members');
  return value;
}

function at(value: Asn1, ...path: readonly number[]): Asn1 {
  // SAFETY: a missing member throws where it is used, which counts as damage.
  return path.reduce((outer, index) => members(outer)[index]!, value);
}

/** BER may split an octet string into parts. */
function octets({ value }: Asn1): string {
  return typeof value === 'string' ? value : value.map(octets).join('');
}

function oidOf(sequence: Asn1): string {
  return forge().asn1.derToOid(forge().util.createBuffer(octets(at(sequence, 0))));
}

function typeOf(sequence: Asn1): string | undefined {
  return forge().pki.oids[oidOf(sequence)];
}
