/**
 * Recognises short patterns of the most common syntax, such as `^site/7/[a-z]+/(?:temp|load)$`, as valid. Asking the
 * engine takes about a millisecond for each, which is seconds for a long list of filters.
 *
 * Invariant: the engine compiles every pattern that counts as simple. Any other pattern may be valid too.
 */
import { REGEX_PROGRAM_BYTES_MAX } from '../../../core/limits/limits.js';
import { refuseIn } from '../../../core/text-place.js';
import { matchAt } from './pattern-classes.js';
import { flaggedProgramBytes } from './pattern-size.js';

/** It keeps a pattern far below the engine's limits on nesting and on the time for compiling. */
const LENGTH_MAX = 256;

const ESCAPE = String.raw`\\[dswtnfr\\.+*?()|[\]{}^$/-]`;
const BRACKET = String.raw`\[\^?(?:a-[fz]|A-[FZ]|[01]-9|[\w ./:+@]|${ESCAPE})+-?\]`;
const ATOM = String.raw`[^\\+*?()|[\]{}^$\p{Surrogate}]|${ESCAPE}|\\[DSW]|${BRACKET}`;
const REPETITION = String.raw`(?:[*+?]|\{(?<least>\d\d?)(?:,(?<most>\d\d?)?)?\})\??`;
const TOKEN = new RegExp(
  String.raw`(?<open>\(\?:)|[|^$]|\\b|\(\?-u:\\b\)|(?:(?<close>\))|${ATOM})(?:${REPETITION})?`,
  'uy',
);

/** `source` has no capturing groups. */
export function isSimplePattern(source: string): boolean {
  if (source.length > LENGTH_MAX) return false;
  let depth = 0;
  for (let at = 0; at < source.length;) {
    const token = matchAt(TOKEN, source, at);
    if (token === null) return false;
    const { open, close, least, most } = token.groups!;
    depth += open ? 1 : close ? -1 : 0;
    if (depth < 0 || Number(least) > Number(most)) return false;
    at += token[0].length;
  }
  return depth === 0 && flaggedProgramBytes(source, refuseIn(source)) <= REGEX_PROGRAM_BYTES_MAX;
}
