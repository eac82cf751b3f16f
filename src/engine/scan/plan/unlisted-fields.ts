/**
 * Finds where a view's lists deliver a hidden or hashed field as soon as its producer renames it, although the owner
 * hasn't asked for future fields (docs/contract/hidden-fields.md "Private views must list their fields").
 */
import { EVERY_KEY, isName, type Step } from '../../rewrite/listed-path.js';
import { covers, listedText, type RecordPath } from './field-lists.js';

/** True if the lists hide or hash, but have no `keep`. */
export function lacksKeep(paths: readonly RecordPath[]): boolean {
  return paths.length > 0 && paths.every(({ list }) => list !== 'keep');
}

/**
 * Returns the paths of `keep` that keep an object whole around a hidden or hashed field, as `buyer` does around
 * `buyer.card`. A path that ends in `*`, such as `buyer.*`, asks for future fields, and isn't returned.
 */
export function findKeptWhole(paths: readonly RecordPath[]): RecordPath[] {
  const masks = paths.filter(({ list }) => list !== 'keep');
  return paths.filter(
    (path) =>
      path.list === 'keep' &&
      path.steps.at(-1) !== EVERY_KEY &&
      findMasksInside(path, masks).length > 0 &&
      !masks.some((mask) => covers(mask, path)),
  );
}

/** Returns the paths of `hide` and `hash` that have no wildcard, and lie inside the field `outer`. */
export function findMasksInside(outer: RecordPath, masks: readonly RecordPath[]): RecordPath[] {
  return masks.filter(
    (mask) => mask.steps.length > outer.steps.length && mask.steps.every(isName) && covers(outer, mask),
  );
}

/**
 * Returns the paths that keep in the payload's field `to` what `keep` delivers of the field `from`: `before.id` for
 * `after.id`. It leaves out the hidden and hashed ones, which the new path would deliver as they are.
 */
export function copyKeptPaths(paths: readonly RecordPath[], from: readonly Step[], to: readonly Step[]): RecordPath[] {
  const masks = paths.filter(({ list }) => list !== 'keep');
  return paths
    .filter(
      ({ list, part, steps }) => list === 'keep' && part === 'payload' && from.every((step, at) => steps[at] === step),
    )
    .filter((path) => !masks.some((mask) => covers(mask, path)))
    .map((path) => {
      const steps = [...to, ...path.steps.slice(from.length)];
      return { ...path, steps, text: listedText('payload', steps) };
    });
}
