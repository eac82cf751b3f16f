/**
 * Builds RFC 6901 pointers such as `/filters/0/id`, which refusals and warnings use to name a member.
 *
 * Code that walks a document appends `/` and one token to the parent's pointer.
 */

/** One reference token: a member's name with `~` and `/` escaped. */
export function pointerToken(key: string): string {
  return /[~/]/.test(key) ? key.replaceAll('~', '~0').replaceAll('/', '~1') : key;
}
