/** `JSON.stringify` throws on a bigint, and many readers would round it as a number. */

/** Returns JSON in which each bigint is a decimal string. */
export function jsonWithBigints(value: unknown): string {
  return JSON.stringify(value, (_key, member: unknown) => (typeof member === 'bigint' ? String(member) : member));
}
