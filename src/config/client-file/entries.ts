/**
 * The key-value entries of a Kafka client's config file, or the options of its JAAS line. It tracks which keys were
 * read, so that no security setting is silently ignored, even one that Kafka adds later.
 *
 * Invariant: no message contains a value, or an odd key, which may be part of a secret after a stray line break.
 */
import { refuse } from '../../core/error-codes.js';

/** Advice for an unsupported key, by key pattern. The first match wins. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/cipher|curves|sigalgs|named\.groups/, "Remove it to use Node's defaults for TLS 1.2 and 1.3"],
  [/^aws/, "Remove it, and set AWS_PROFILE to a profile in AWS's config file, with role_arn if you need a role"],
  [/^oauth\.(access\.token|client\.assertion)$/, 'Put it in a file, and name that with .location after this key'],
  [
    /refresh\.token|password\.grant|assertion|unsecure/,
    'Authenticate with a client id and secret, or with a token file',
  ],
  [/^apicurio\./, 'Remove it, and name the registry in [registries] or with --schema-registry'],
  [/(basic|bearer)\.auth\./, 'It needs schema.registry.url, and a credentials.source that uses it'],
];

const PRINTABLE_KEY =
  /^(?=.{1,100}$)(([a-z]+\.)*(security|ssl|sasl|(trust|key)store|tls|https|o?auth|proxy)(\.[a-z]+)+|(aws(Role|Sts|Add)|unsecuredLogin)\w+)$/;

const UNFILLED = 'still has a {{ PLACEHOLDER }}';

/** What is wrong with a file. Reading goes on after a fault, so that all can be listed at once. */
export class Findings {
  /** The first error of each key. Later errors of that key are usually its consequences. */
  readonly faults = new Map<string, string>();
  readonly warnings: string[] = [];

  get text(): string {
    const faults = [...this.faults.values()];
    return [...faults, ...(faults.some((one) => one.endsWith(UNFILLED)) ? ['Fill in each placeholder'] : [])].join(
      '. ',
    );
  }

  add(key: string, why: string): void {
    if (!this.faults.has(key)) this.faults.set(key, `${key} ${why}`);
  }

  /** Runs `read`. If it throws `invalid_request`, records the error and returns undefined. */
  attempt<Value>(read: () => Value): Value | undefined {
    try {
      return read();
    } catch (thrown) {
      const { code, message } = thrown as NodeJS.ErrnoException;
      if (code !== 'invalid_request') throw thrown;
      const [key, why] = message.split(/ (.*)/s);
      return void this.add(key!, why!);
    }
  }
}

export class Entries {
  readonly findings: Findings;
  /** Makes a path absolute. */
  readonly locate: (path: string) => string;
  readonly #values: ReadonlyMap<string, string>;
  readonly #resolve: (value: string, key: string) => string;
  readonly #unread: Set<string>;

  /** `resolve` expands a value, such as `${env:NAME}`. It is called only for the values that are read. */
  constructor(
    values: ReadonlyMap<string, string>,
    { locate, findings }: Pick<Entries, 'locate' | 'findings'>,
    resolve = (value: string, _key: string): string => value,
  ) {
    this.locate = locate;
    this.findings = findings;
    this.#values = values;
    this.#resolve = resolve;
    this.#unread = new Set(values.keys());
  }

  /** Moves the matching keys into a separate `Entries`, whose errors don't make the whole file invalid. */
  split(pattern: RegExp): Entries {
    this.ignore(pattern);
    const values = new Map([...this.#values].filter(([key]) => pattern.test(key)));
    return new Entries(values, { locate: this.locate, findings: new Findings() }, this.#resolve);
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  /** `keys` are names for one setting. An empty value counts as none. */
  text(...keys: readonly string[]): string | undefined {
    const values = new Set<string>();
    for (const key of keys) {
      this.#unread.delete(key);
      const value = this.#resolve(this.#values.get(key) ?? '', key);
      if (/\{\{ ?[A-Z_]+ ?\}\}/.test(value)) this.findings.add(key, UNFILLED);
      if (/\p{Surrogate}/u.test(value)) refuseKey(key, 'has half of a character. Check its \\u escapes');
      if (value !== '') values.add(value);
    }
    if (values.size > 1)
      this.findings.add(keys.filter((key) => this.has(key)).join(' and '), 'differ. Remove one of them');
    return [...values][0];
  }

  required(...keys: readonly string[]): string {
    return this.text(...keys) ?? refuseKey(keys[0]!, 'is missing. Add it');
  }

  path(key: string): string | undefined {
    const path = this.text(key);
    return path && this.locate(path);
  }

  list(...keys: readonly string[]): string[] {
    return (this.text(...keys) ?? '').split(',').flatMap((item) => item.trim() || []);
  }

  /** Returns the value if it is one of `words`, ignoring case. For any other value, records an error. */
  choice<const Word extends string>(keys: readonly string[], words: readonly Word[], advice = ''): Word | undefined {
    const given = this.text(...keys)?.toLowerCase();
    const word = words.find((one) => one.toLowerCase() === given);
    if (given === undefined || word !== undefined) return word;
    const key = keys.find((one) => this.has(one))!;
    return void this.findings.add(key, `has a value that Winnow can't honour. Use ${words.join(' or ')}${advice}`);
  }

  /** Returns the matching keys that have a value and haven't been read. */
  unread(pattern: RegExp): string[] {
    return [...this.#unread].filter((key) => pattern.test(key) && this.#values.get(key)!.trim() !== '');
  }

  ignore(pattern: RegExp): void {
    for (const key of this.unread(pattern)) this.#unread.delete(key);
  }

  refuseUnread(pattern: RegExp, where = ''): void {
    for (const key of this.unread(pattern)) {
      const advice = ADVICE.find(([keys]) => keys.test(key))?.[1] ?? 'Use a copy of the file without it';
      this.findings.add(shownKey(key) + where, `is a security setting that Winnow can't honour. ${advice}`);
    }
    this.ignore(pattern);
  }

  /** Warns of unread keys. Skips prefixed copies of a setting, such as a Kafka Connect worker's `producer.ssl.…`. */
  warnOfUnread(pattern: RegExp, where = ''): void {
    const isCopy = (key: string): boolean => {
      const [, plain] = /\.((?:security|ssl|sasl)\..*)/.exec(key) ?? [];
      return plain !== undefined && this.#values.get(plain) === this.#values.get(key);
    };
    const names = new Set(this.unread(pattern).flatMap((key) => (isCopy(key) ? [] : shownKey(key))));
    if (names.size > 0) this.findings.warnings.push(`ignored as unknown or unused${where}: ${[...names].join(', ')}`);
  }
}

function shownKey(key: string): string {
  return PRINTABLE_KEY.test(key) ? key : 'a key that may be part of a secret';
}

export function refuseKey(key: string, why: string): never {
  return refuse('invalid_request', `${key} ${why}`);
}
