/**
 * Resolves the references to Kafka's config providers, which keep secrets out of a client's file:
 *
 *   ${env:NAME}    ${file:/run/secrets.properties:KEY}    ${directory:/run/secrets:FILE}
 *
 * As in Kafka, the first word must be listed in `config.providers`. Any other `${…}` is plain text.
 */
import { basename, join, resolve, sep } from 'node:path';
import { readSecretFile } from '../secret-file.js';
import { type Entries, refuseKey } from './entries.js';
import { parseProperties } from './formats.js';
import { unlessThrown } from '../../core/unless-thrown.js';

const REFERENCE = /\$\{([^{}:]*):(?:([^{}:]*):)?([^{}]*)\}/g;
const [FILE, DIRECTORY, ENV] = ['File', 'Directory', 'EnvVar'].map(
  (kind) => `org.apache.kafka.common.config.provider.${kind}ConfigProvider`,
) as [string, string, string];
const STRIMZI_ENV = 'io.strimzi.kafka.EnvVarConfigProvider';

/** Replaces the provider references in `value`, which is the value of the setting `key`. */
export function resolveProviders(entries: Entries, value: string, key: string): string {
  if (key.startsWith('config.providers')) return value;
  return value.replaceAll(REFERENCE, (reference, provider: string, path: string | undefined, name: string) => {
    if (!entries.list('config.providers').includes(provider)) return reference;
    const prefix = `config.providers.${provider}`;
    entries.required(`${prefix}.class`);
    const kind = entries.choice([`${prefix}.class`], [FILE, DIRECTORY, ENV, STRIMZI_ENV]);
    if (kind === undefined) return reference;
    let provided: string | undefined;
    if (kind === FILE) provided = parseProperties(fileText(entries, prefix, path ?? '')).get(name);
    else if (kind === DIRECTORY) provided = fileText(entries, prefix, join(path ?? '', basename(name)));
    else provided = variable(entries, prefix, name);
    return provided ?? refuseKey(key, `refers to ${reference}, which isn't set`);
  });
}

function fileText(entries: Entries, prefix: string, given: string): string {
  const [path, limit] = [entries.locate(given), `${prefix}.param.allowed.paths`];
  const allowed = entries.list(limit);
  if (allowed.length > 0 && !allowed.some((one) => (path + sep).startsWith(join(resolve(one), sep))))
    refuseKey(limit, `doesn't allow ${path}`);
  const text = readSecretFile(path);
  return typeof text === 'string' ? text : refuseKey(prefix, `can't use ${path}: ${text.fault}`);
}

function variable(entries: Entries, prefix: string, name: string): string | undefined {
  const limit = `${prefix}.param.allowlist.pattern`;
  const pattern = entries.text(limit) ?? '.*';
  const allowed = unlessThrown(() => new RegExp(`^(?:${pattern})$`, 'u'));
  if (!allowed)
    return refuseKey(limit, "isn't a regular expression that JavaScript knows. List the names, as in ONE|OTHER");
  if (!allowed.test(name)) refuseKey(limit, `doesn't allow ${name}`);
  return Object.hasOwn(process.env, name) ? process.env[name] : undefined;
}
