/** Translates the `ssl.` settings of Java and librdkafka. No file is read yet. */
import { existsSync, statSync } from 'node:fs';
import { shellWord } from '../../core/shell-word.js';
import type { KeySource, TlsRules, TlsSettings } from '../tls-settings.js';
import { type Entries, refuseKey } from './entries.js';

const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;

/** `ssl` starts each key. A registry and a token endpoint have the same settings under a longer one. */
export function tlsOf(entries: Entries, ssl: string): TlsSettings {
  const source = (files: readonly string[], texts: readonly string[]): KeySource | undefined => {
    const [setting, other] = [...files, ...texts].map((key) => `${ssl}.${key}`).filter((key) => entries.text(key));
    if (setting === undefined) return undefined;
    if (other !== undefined) refuseKey(setting, `can't be combined with ${other}. Remove one of them`);
    return setting.endsWith('.location')
      ? { setting, path: entries.path(setting)! }
      : { setting, text: entries.text(setting)! };
  };
  // The content tells which of these a store is.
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
  if (ca && 'path' in ca && existsSync(ca.path) && statSync(ca.path).isDirectory())
    refuseKey(ca.setting, `is a folder. Name the file from: cat ${shellWord(ca.path)}/*.[0-9] > ca.pem`);
  const cert = source(['keystore.location', 'certificate.location'], ['keystore.certificate.chain', 'certificate.pem']);
  const key = source(['keystore.location', 'key.location'], ['keystore.key', 'key.pem']);
  if (cert && !key) refuseKey(cert.setting, `needs its key, in ${ssl}.keystore.key or ${ssl}.key.location`);
  if (key && !cert)
    refuseKey(
      key.setting,
      `needs its certificate, in ${ssl}.keystore.certificate.chain or ${ssl}.certificate.location`,
    );
  const trust = { password: entries.text(`${ssl}.truststore.password`) };
  const own = { password: entries.text(`${ssl}.keystore.password`), keyPassword: entries.text(`${ssl}.key.password`) };
  const rules = rulesOf(entries, ssl);
  return {
    ...(ca && { ca: { ...ca, ...trust } }),
    ...(cert && key && { cert: { ...cert, ...own }, key: { ...key, ...own } }),
    ...(Object.keys(rules).length > 0 && { rules }),
  };
}

function rulesOf(entries: Entries, ssl: string): TlsRules {
  const newest = entries.choice([`${ssl}.protocol`], ['TLS', 'SSL', ...VERSIONS]);
  const listed = entries.list(`${ssl}.enabled.protocols`);
  const versions = VERSIONS.filter((version) =>
    listed.length > 0 ? listed.includes(version) : newest !== 'TLSv1.2' || version === newest,
  );
  if (versions.length === 0) refuseKey(`${ssl}.enabled.protocols`, `must list ${VERSIONS.join(' or ')}`);
  // Java turns the check off with an empty value, and librdkafka with `none`.
  const check = `${ssl}.endpoint.identification.algorithm`;
  const acceptsAnyHost = entries.has(check) && entries.choice([check], ['https', 'none']) !== 'https';
  return {
    ...(versions.length === 1 && { minVersion: versions[0]!, maxVersion: versions[0]! }),
    ...(acceptsAnyHost && { acceptsAnyHost }),
  };
}
