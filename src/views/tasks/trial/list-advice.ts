/** Writes the corrected `keep`, `hide` or `hash` lists for a finding, so that the view's owner can paste them. */
import type { Remedy } from '../../../core/remedy.js';
import { shellWord } from '../../../core/shell-word.js';
import type { RecordPath } from '../../../engine/scan/plan/field-lists.js';

export type Addition = Pick<RecordPath, 'list' | 'text'>;

/** In characters. A longer list would bury the finding, so the advice then names only the paths to add. */
const WHOLE_LENGTH_MAX = 2000;

/** Returns words such as `give hide = ["a","b"] (--hide a,b)`, for each list that gets an addition. */
export function listsAdvice(paths: readonly Addition[], additions: readonly Addition[]): Remedy {
  const advice = [...new Set(additions.map(({ list }) => list))].map((list) => {
    const textsIn = (some: readonly Addition[]): string[] => [
      ...new Set(some.filter((path) => path.list === list).map(({ text }) => text)),
    ];
    const whole = textsIn([...paths, ...additions]);
    const cli =
      whole.join(',').length > WHOLE_LENGTH_MAX
        ? `add ${JSON.stringify(textsIn(additions))} to \`${list}\``
        : wholeListAdvice(list, whole);
    const quoted = textsIn(additions).map((text) => JSON.stringify(text));
    return { cli, console: `${list} ${quoted.join(', ')}` };
  });
  return { cli: advice.map((one) => one.cli).join(' and '), console: advice.map((one) => one.console).join(' and ') };
}

export function wholeListAdvice(list: Addition['list'], texts: readonly string[]): string {
  return `give ${list} = ${JSON.stringify(texts)} (--${list} ${shellWord(texts.join(','))})`;
}
