/** A parsed field path from a view's `keep`, `hide` or `hash` list (docs/contract/hidden-fields.md "Paths"). */

/** The step `*`. The step `["*"]` is a name like any other. */
export const EVERY_KEY = null;

/** The step `**`, which stands for any number of names, or none. A path has at most one, and a name follows it. */
export const ANY_DEPTH = true;

export type Step = string | typeof EVERY_KEY | typeof ANY_DEPTH;

export interface ListedPath {
  /** As the user wrote it. */
  readonly text: string;
  /** Relative to the payload, the key or the headers. A path without steps means that whole part of the record. */
  readonly steps: readonly Step[];
}

export interface ListedPaths {
  /** Null if there is no `keep` list, so that every field is kept unless `hide` or `hash` names it. */
  readonly keep: readonly ListedPath[] | null;
  readonly hide: readonly ListedPath[];
  readonly hash: readonly ListedPath[];
}

export type ListName = keyof ListedPaths;

export function isName(step: unknown): step is string {
  return typeof step === 'string';
}

/**
 * Repeats `**` until the path has `length` steps: `a.**.b` becomes `a.**.**.b` for 4, and `a.b` for 2 or less. A path
 * without `**` is returned unchanged.
 */
export function expandAnyDepth(steps: readonly Step[], length: number): readonly Step[] {
  const at = steps.indexOf(ANY_DEPTH);
  return at < 0
    ? steps
    : steps.toSpliced(at, 1, ...Array<Step>(Math.max(0, length - steps.length + 1)).fill(ANY_DEPTH));
}

/** Only ASCII letters change, so a name keeps its length in UTF-8. */
export function inLowerCase(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
