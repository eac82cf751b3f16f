/** A path of `keep`, `hide` or `hash`, once it is read (docs/contract/hidden-fields.md "Paths"). */

/** The step `*`. The step `["*"]` is a name like any other. */
export const EVERY_KEY = null;

export type Step = string | typeof EVERY_KEY;

export interface ListedPath {
  /** As the user wrote it. */
  readonly text: string;
  /** From the payload, the key or the headers down. Without steps, it names that whole part. */
  readonly steps: readonly Step[];
}

export interface ListedPaths {
  /** Null if all is kept that the other lists don't name. */
  readonly keep: readonly ListedPath[] | null;
  readonly hide: readonly ListedPath[];
  readonly hash: readonly ListedPath[];
}

export type ListName = keyof ListedPaths;

/** Only ASCII letters change, so a name keeps its length in UTF-8. */
export function inLowerCase(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
