/** A path of `keep`, `hide` or `hash`, once it is read (docs/contract/hidden-fields.md "Paths"). */

/** The step `*`. The step `["*"]` is a name like any other. */
export const EVERY_KEY = null;

/** The step `**`, which stands for any number of names, or none. A path has at most one, and a name follows it. */
export const ANY_DEPTH = true;

export type Step = string | typeof EVERY_KEY | typeof ANY_DEPTH;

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

export function isName(step: unknown): step is string {
  return typeof step === 'string';
}

/** Repeats `**` once for each name that it stands for in a path of this length. Other paths stay as they are. */
export function stretched(steps: readonly Step[], length: number): readonly Step[] {
  const at = steps.indexOf(ANY_DEPTH);
  return at < 0
    ? steps
    : steps.toSpliced(at, 1, ...Array<Step>(Math.max(0, length - steps.length + 1)).fill(ANY_DEPTH));
}

/** Only ASCII letters change, so a name keeps its length in UTF-8. */
export function inLowerCase(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
