/**
 * The entries of a client's file, or the options of its JAAS line. It notes which were read, so that a security setting
 * that nothing honours is refused, even one that Kafka adds later.
 *
 * Invariant: a refusal names the key, and never its value.
 */
import { refuse } from '../../core/error-codes.js';

/** What to do instead, by the key that is refused. The first that fits counts. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/^(consumer|producer|admin|spring|kafka)\./, 'Write the key without its prefix, as for --command-config'],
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

export class Entries {
  /** Makes a path absolute. */
  readonly locate: (path: string) => string;
  readonly #values: ReadonlyMap<string, string>;
  readonly #resolve: (value: string, key: string) => string;
  readonly #unread: Set<string>;

  /** `resolve` sees only the values that are read. */
  constructor(
    values: ReadonlyMap<string, string>,
    locate: (path: string) => string,
    resolve = (value: string, _key: string): string => value,
  ) {
    this.locate = locate;
    this.#values = values;
    this.#resolve = resolve;
    this.#unread = new Set(values.keys());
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
      if (/\{\{ ?[A-Z_]+ ?\}\}/.test(value))
        refuseKey(key, 'still has a {{ PLACEHOLDER }}. Fill it in, or remove the line');
      if (/\p{Surrogate}/u.test(value)) refuseKey(key, 'has half of a character. Check its \\u escapes');
      if (value !== '') values.add(value);
    }
    if (values.size > 1) refuseKey(keys.filter((key) => this.has(key)).join(' and '), 'differ. Remove one of them');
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

  /** Upper and lower case are the same. */
  choice<const Word extends string>(keys: readonly string[], words: readonly Word[], advice = ''): Word | undefined {
    const given = this.text(...keys)?.toLowerCase();
    const word = words.find((one) => one.toLowerCase() === given);
    if (given === undefined || word !== undefined) return word;
    const key = keys.find((one) => this.has(one))!;
    return refuseKey(key, `has a value that Winnow can't honour. Use ${words.join(' or ')}${advice}`);
  }

  /** Those that have a value. */
  unread(pattern: RegExp): string[] {
    return [...this.#unread].filter((key) => pattern.test(key) && this.#values.get(key)!.trim() !== '');
  }

  ignore(pattern: RegExp): void {
    for (const key of this.unread(pattern)) this.#unread.delete(key);
  }

  refuseUnread(pattern: RegExp, place = ''): void {
    const [key] = this.unread(pattern);
    if (key === undefined) return;
    const advice =
      ADVICE.find(([keys]) => keys.test(key))?.[1] ?? 'Check its spelling, or use a copy of the file without it';
    // Any other key may be the rest of a secret whose line or quotes are broken.
    const name = /^[\w.-]{1,100}$/.test(key) ? key : 'a key with unusual characters';
    refuseKey(name + place, `is a security setting that Winnow can't honour. ${advice}`);
  }
}

export function refuseKey(key: string, why: string): never {
  return refuse('invalid_request', `${key} ${why}`);
}
