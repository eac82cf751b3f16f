/** The path of `--each`, which says where the records are inside a JSON document. It is spelt as in jq. */
import { refuse } from '../../core/error-codes.js';

/** A key, an index, or null for `[]`: every element of a list, or every value of an object. */
export type EachStep = string | number | null;

export interface EachPath {
  readonly steps: readonly EachStep[];
  /** True if the user wrote no `[]`, so that one was appended. The path must then lead to a list, not an object. */
  readonly namesList: boolean;
}

const QUOTED = String.raw`"(?:[^"\\\p{Control}]|\\["\\/bfnrt]|\\u\p{AHex}{4})*"|'[^']*'`;
/** In jq, `.a | .b` is `.a.b`. */
const DOT = String.raw`(?:\s*\|\s*)?\.`;
const STEP = new RegExp(
  String.raw`(?:^|${DOT})(?<key>[^\s.[\]"'|,()?*]+|${QUOTED})|(?:${DOT})?\[(?:(?<inBrackets>${QUOTED})|(?<index>\d{1,15})|\*?)\]`,
  'guy',
);

/** Takes `Records`, `.Records[]`, `.hits.hits[]._source` and JSONPath's `$.items[*]`. Undefined for any other text. */
export function eachPathOf(written: string): EachPath | undefined {
  const text = written.trim().replace(/^\$(?=[.[])|^\.$/, '');
  const found = [...text.matchAll(STEP)];
  if (written.trim() === '' || found.map(([step]) => step).join('') !== text) return undefined;
  const steps = found.map(({ groups }): EachStep => {
    const { index, inBrackets, key = inBrackets } = groups!;
    if (key === undefined) return index === undefined ? null : Number(index);
    return key.startsWith('"') ? (JSON.parse(key) as string) : key.replace(/^'(.*)'$/s, '$1');
  });
  return steps.includes(null) ? { steps, namesList: false } : { steps: [...steps, null], namesList: true };
}

export function eachText(steps: readonly EachStep[]): string {
  const parts = steps.map((step) => {
    if (typeof step !== 'string') return `[${step ?? ''}]`;
    return `.${/^[A-Za-z_]\w*$/.test(step) ? step : JSON.stringify(step)}`;
  });
  return parts.join('').replace(/^(?!\.)/, '.');
}

/** Refuses `--each`, if it was given. Call it for inputs that aren't JSON text, such as logs and Avro files. */
export function refuseEach({ each }: { readonly each?: EachPath }): void {
  if (each === undefined) return;
  refuse(
    'invalid_request',
    '--each is for JSON documents, and this input is a log or an Avro file. ' +
      "To look into its records' lists, leave out --each and write a test such as items.exists(x, x.id == 7).",
  );
}
