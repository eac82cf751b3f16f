/** Translates the `ssl.` settings of Java and librdkafka. */
import { shellWord } from '../../core/shell-word.js';
import type { KeySource, TlsRules, TlsSettings } from '../tls-settings.js';
import type { Entries } from './entries.js';
import { isStoreWithoutKey } from './key-stores.js';

const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;

/** Reads the TLS settings whose keys start with the prefix `ssl`, such as `ssl` or `schema.registry.ssl`. */
export function readTlsSettings(entries: Entries, ssl: string, isKcat = false): TlsSettings {
  const source = (files: readonly string[], texts: readonly string[]): KeySource | undefined => {
    const given = [...files, ...texts].map((key) => `${ssl}.${key}`).filter((key) => entries.text(key));
    // Java reads only its stores, whatever the file has for librdkafka.
    const stores = given.filter((key) => key.includes('store.'));
    const [setting, other] = stores.length > 0 ? stores : given;
    if (setting === undefined) return undefined;
    if (other !== undefined) entries.findings.add(setting, `can't be combined with ${other}. Remove one of them`);
    return setting.endsWith('.location')
      ? { setting, path: entries.path(setting)! }
      : { setting, text: entries.text(setting)! };
  };
  // The type is only validated. A store's real format is detected from its content.
  for (const store of ['truststore', 'keystore']) {
    const path = shellWord(entries.path(`${ssl}.${store}.location`) ?? 'FILE');
    const convert = `keytool -importkeystore -srckeystore ${path} -destkeystore ${store}.p12 -deststoretype PKCS12`;
    entries.choice([`${ssl}.${store}.type`], ['JKS', 'PKCS12', 'PEM'], `. To convert a store: ${convert}`);
  }
  for (const manager of ['trustmanager', 'keymanager'])
    entries.choice([`${ssl}.${manager}.algorithm`], ['PKIX', 'SunX509']);
  // librdkafka's word for the system's authorities.
  const isDefault = entries.text(`${ssl}.ca.location`) === 'probe';
  const ca = source(
    ['truststore.location', ...(isDefault ? [] : ['ca.location'])],
    ['truststore.certificates', 'ca.pem'],
  );
  const cert = source(['keystore.location', 'certificate.location'], ['keystore.certificate.chain', 'certificate.pem']);
  const key = source(['keystore.location', 'key.location'], ['keystore.key', 'key.pem']);
  if (cert && !key) entries.findings.add(cert.setting, `needs its key, in ${ssl}.keystore.key or ${ssl}.key.location`);
  if (key && !cert)
    entries.findings.add(
      key.setting,
      `needs its certificate, in ${ssl}.keystore.certificate.chain or ${ssl}.certificate.location`,
    );
  const trust = { password: entries.text(`${ssl}.truststore.password`) };
  const own = { password: entries.text(`${ssl}.keystore.password`), keyPassword: entries.text(`${ssl}.key.password`) };
  const hasNoKey = key !== undefined && 'path' in key && isStoreWithoutKey(key.path, own.password);
  if (hasNoKey) entries.findings.warnings.push(`${key.setting} has no private key, so Winnow shows no certificate`);
  // Java trusts each certificate of a truststore. OpenSSL wants a chain up to a root.
  const rules = {
    ...rulesOf(entries, ssl),
    ...(ca?.setting.includes('truststore') && { allowPartialTrustChain: true }),
  };
  return {
    ...(!ca && (isKcat || isDefault) && { trustsSystem: true }),
    ...(ca && { ca: { ...ca, ...trust } }),
    ...(cert && key && !hasNoKey && { cert: { ...cert, ...own }, key: { ...key, ...own } }),
    ...(Object.keys(rules).length > 0 && { rules }),
  };
}

/** Overrides the file's TLS settings with the URL's. A `ca` in the URL also turns off `allowPartialTrustChain`. */
export function overridden({ rules: given, ...files }: TlsSettings, ofUrl: TlsSettings = {}): TlsSettings {
  const rules = { ...given };
  if (ofUrl.ca !== undefined) delete rules.allowPartialTrustChain;
  return { ...files, ...ofUrl, ...(Object.keys(rules).length > 0 && { rules }) };
}

function rulesOf(entries: Entries, ssl: string): TlsRules {
  const newest = entries.choice([`${ssl}.protocol`], ['TLS', 'SSL', ...VERSIONS]);
  const listed = entries.list(`${ssl}.enabled.protocols`);
  const versions = VERSIONS.filter((version) =>
    listed.length > 0 ? listed.includes(version) : newest !== 'TLSv1.2' || version === newest,
  );
  if (versions.length === 0) entries.findings.add(`${ssl}.enabled.protocols`, `must list ${VERSIONS.join(' or ')}`);
  // Java turns the check off with an empty value, and librdkafka with `none`.
  const check = `${ssl}.endpoint.identification.algorithm`;
  const acceptsAnyHost = entries.has(check) && entries.choice([check], ['https', 'none']) !== 'https';
  return {
    ...(versions.length === 1 && { minVersion: versions[0]!, maxVersion: versions[0]! }),
    ...(acceptsAnyHost && { acceptsAnyHost }),
  };
}
