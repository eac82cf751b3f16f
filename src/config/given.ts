/**
 * What the operator gave for each setting, and where: in the file, in a variable or as an option. Nothing is parsed
 * yet.
 *
 * Invariants:
 * - What is added later overrides what was added before.
 * - A relative path in the file is made absolute here, so every later check sees absolute paths only.
 * - A secret `KEY` may be given as `KEY_file`. That file is read only if nothing overrides it.
 */
import { dirname, resolve } from 'node:path';
import { keyLines } from './grant.js';
import { readSecretFile } from './secret-file.js';
import { absolutePath, isFault, type NamedEntries, type Setting } from './setting.js';
import { NAMED_SECTIONS } from './named-sections.js';
import { SETTINGS } from './settings.js';

export const FIXED = new Map<string, Readonly<Record<string, Setting<unknown>>>>(Object.entries(SETTINGS));
export const NAMED = new Map<string, NamedEntries<unknown>>(Object.entries(NAMED_SECTIONS));

export type Variables = Readonly<Record<string, string | undefined>>;

export interface GivenValue {
  readonly value: unknown;
  /** The name of the file, variable or option. */
  readonly origin: string;
  /** True if `value` is the path of a file that holds the secret. */
  readonly isInFile?: boolean;
}

/**
 * Variables that the CLI's commands read themselves. They aren't settings, but mustn't be refused as unknown, because
 * the same shell may start a service.
 */
const COMMAND_VARIABLES = [
  'WINNOW_ADDRESS',
  'WINNOW_TOKEN',
  'WINNOW_TOKEN_FILE',
  'WINNOW_TLS_CA',
  'WINNOW_TLS_CERT',
  'WINNOW_TLS_KEY',
  'WINNOW_CONFIG',
];

/**
 * The `NAME=VALUE` pairs that Kubernetes gives a pod for each Service of its namespace, which are ignored. The patterns
 * check the value too: a Service named `winnow-http` sets `WINNOW_HTTP_PORT=tcp://10.0.0.1:80`, whereas
 * `WINNOW_PORT=80` is an operator's mistake that must be reported.
 */
const KUBERNETES_VARIABLES = [
  /^\w+_SERVICE_HOST=[\da-f.:]+$/i,
  /^\w+_SERVICE_PORT(_\w+)?=\d+$/,
  /^\w+_PORT(_\d+_[A-Z]+)?=(tcp|udp|sctp):\/\//,
  /^\w+_PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)=/,
];

export class GivenSettings {
  readonly faults: string[] = [];
  /** Set if the file isn't valid TOML. Nothing is then known of its settings. */
  syntaxFault: string | undefined;
  /** By section and key. */
  readonly sections = new Map(
    [...FIXED.keys(), ...NAMED.keys()].map((section) => [section, new Map<string, GivenValue>()]),
  );

  /** Relative paths start from the folder of `file`, also if that is a link. Without `file` they stay relative. */
  addFile(root: Record<string, unknown>, file?: string): this {
    const folder = file === undefined ? undefined : dirname(resolve(file));
    const place = new Set<GivenValue>();
    for (const [section, body] of Object.entries(root)) {
      if (typeof body !== 'object' || body === null || Array.isArray(body) || body instanceof Date) {
        this.faults.push(`${section}: unknown key outside a section (put it under a heading such as [http])`);
        continue;
      }
      const origin = file ?? 'the file';
      for (const [key, value] of Object.entries(body)) {
        const anchor = secretBehind(section, key, value) === undefined ? declared(section, key)?.anchor : absolutePath;
        const anchored = anchor && folder !== undefined && typeof value === 'string' ? anchor(value, folder) : value;
        this.add(`${section}.${key}`, section, key, { value: anchored, origin }, place);
      }
      if (!this.sections.has(section))
        this.faults.push(`${section}: unknown section (the sections are ${[...this.sections.keys()].join(', ')})`);
    }
    return this;
  }

  addVariables(env: Variables): this {
    const place = new Set<GivenValue>();
    const isSetting = (name: string): boolean =>
      name.startsWith('WINNOW_') &&
      env[name] !== undefined &&
      !COMMAND_VARIABLES.includes(name) &&
      !KUBERNETES_VARIABLES.some((pattern) => pattern.test(`${name}=${env[name]}`));
    for (const name of Object.keys(env).filter(isSetting)) {
      const [, section, key] = /^WINNOW_([A-Z]+)_([A-Z0-9_]+)$/.exec(name)?.map((part) => part.toLowerCase()) ?? [];
      if (section === undefined || key === undefined) {
        this.faults.push(
          `${name}: unknown variable (the form is WINNOW_SECTION_KEY, all in capitals, such as WINNOW_HTTP_PORT, or WINNOW_STORES_EV for the store ev)`,
        );
      } else
        this.add(
          name,
          section,
          this.keyMeantBy(name, section, key, env[name]),
          { value: env[name], origin: name },
          place,
        );
    }
    return this;
  }

  /** A variable can't spell every name, so `WINNOW_BROKERS_PROD_EU` also stands for the file's `prod-eu` or `Prod_EU`. */
  private keyMeantBy(variable: string, section: string, key: string, value: unknown): string {
    if (!NAMED.has(section)) return key;
    const spelt = secretBehind(section, key, value) ?? key;
    const owners = section === 'registries' ? [...NAMED.keys()] : [section, 'registries'];
    const names = new Set(owners.flatMap((owner) => [...this.sections.get(owner)!.keys()]));
    if (names.has(spelt)) return key;
    const [name = spelt, other] = [...names].filter((one) => one.toLowerCase().replaceAll('-', '_') === spelt);
    if (other !== undefined) this.faults.push(`${variable}: could mean ${name} or ${other}, so rename one of them`);
    return name + key.slice(spelt.length);
  }

  /** Returns the value as written, or the content of `KEY_file`. Undefined if there is none, or the file is refused. */
  value(section: string, key: string): unknown {
    const { value, isInFile, origin } = this.sections.get(section)!.get(key) ?? {};
    if (isInFile !== true) return value;
    const text = readSecretFile(value);
    if (isFault(text)) return void this.faults.push(`${section}.${key}: ${text.fault} (named in ${origin})`);
    if (!Array.isArray(FIXED.get(section)?.[key]?.fallback)) return text;
    if (section === 'auth' && key === 'keys') return keyLines(text).filter((entry) => entry !== undefined);
    return text.split('\n').flatMap((line) => line.trim() || []);
  }

  /** Returns the path of the file that holds a secret, if it was given that way. */
  fileOf(section: string, key: string): string | undefined {
    const { value, isInFile } = this.sections.get(section)!.get(key) ?? {};
    return isInFile === true ? String(value) : undefined;
  }

  /**
   * `name` is the key as the operator wrote it. `place` collects the values from one source, either the file or the
   * variables, so that `KEY` and `KEY_file` in the same source can be reported as a conflict.
   */
  private add(name: string, section: string, key: string, given: GivenValue, place: Set<GivenValue>): void {
    const secret = secretBehind(section, key, given.value);
    if (declared(section, secret ?? key) === undefined) {
      const keys = FIXED.has(section) ? ` ([${section}] has ${Object.keys(FIXED.get(section)!).join(', ')})` : '';
      return void this.faults.push(`${name}: unknown key${keys}`);
    }
    const values = this.sections.get(section)!;
    const before = values.get(secret ?? key);
    const hasOtherForm = before !== undefined && place.has(before) && !isEmpty(before.value);
    if (isEmpty(given.value) && (hasOtherForm || secret !== undefined)) return;
    if (hasOtherForm) {
      const plain = secret === undefined ? name : name.slice(0, -'_file'.length);
      const inFile = `${plain}${name.startsWith('WINNOW_') ? '_FILE' : '_file'}`;
      this.faults.push(`${plain}: cannot be combined with ${inFile}, so remove one of them`);
    }
    const entry = { ...given, isInFile: secret !== undefined };
    place.add(entry);
    values.set(secret ?? key, entry);
  }
}

export function declared(section: string, key: string): Setting<unknown> | NamedEntries<unknown> | undefined {
  const settings = FIXED.get(section) ?? {};
  return Object.hasOwn(settings, key) ? settings[key] : NAMED.get(section);
}

/** Returns `KEY` if `key` is `KEY_file` of a secret. A broker named `main_file` is told apart by its URL value. */
function secretBehind(section: string, key: string, value: unknown): string | undefined {
  const [, secret] = /^(.+)_file$/.exec(key) ?? [];
  if (secret === undefined || (NAMED.has(section) && typeof value === 'string' && value.includes('://')))
    return undefined;
  return declared(section, secret)?.isSecret ? secret : undefined;
}

/** An empty value often means "not set", because deployment templates write one for each unset option. */
function isEmpty(value: unknown): boolean {
  return value === '' || (Array.isArray(value) && value.length === 0);
}
