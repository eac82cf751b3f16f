/**
 * Tells a value in another form from one that is none, when a conversion such as `double(price)` fails on a text.
 * `"12,50"` and `"BOI="` are prices that it can't read, so the row can't be judged. `""` and `"unknown"` are no prices.
 */
import type { Path } from '../../core/record/path.js';
import type { Predicate } from '../ir.js';
import { patternTest } from './event-tests.js';

const NUMBER = String.raw`^[-+( $€£¥]*\.?\d`;

/** Connect writes a decimal so, unless it is told otherwise. */
const BASE64 = '^(?:[A-Za-z0-9+/]{4})*[A-Za-z0-9+/]{2}[A-Za-z0-9+/=]{2}$';

/** These have the letters and the length of base64 only by chance. */
const WORD = '^(?:[a-z]+|None|NULL|-?Infinity)$';

const OF_INTEGER = { others: `${NUMBER}|${BASE64}`, own: String.raw`^[+-]?\d+$|${WORD}` };

/** By the function's name. A text of its `own` form fails only by its value, such as February 30. */
const FORMS = new Map<string, { readonly others: string; readonly own: string }>([
  ['int', OF_INTEGER],
  ['uint', OF_INTEGER],
  ['double', { ...OF_INTEGER, own: String.raw`^[+-]?(?:\d+\.?\d*|\.\d+)(?:[Ee][+-]?\d+)?$|${WORD}` }],
  ['base64.decode', { others: NUMBER, own: BASE64 }],
  ['timestamp', { others: NUMBER, own: String.raw`^\d{4}-\d\d-\d\d[Tt ][\d:.]+(?:[Zz]|[+-]\d\d:?\d\d)$` }],
  ['duration', { others: String.raw`${NUMBER}|^-?PT?\d`, own: '[hms]$' }],
  ['bool', { others: '(?i)^(?:y|n|yes|no|on|off)$', own: '^$' }],
]);

/** Matches if the text at `path` is a value for this function in another form. */
export function otherFormTests(name: string, path: Path): Predicate[] {
  const forms = FORMS.get(name);
  if (forms === undefined) return [];
  const isOwn = patternTest(path, forms.own);
  return [{ node: 'all', children: [patternTest(path, forms.others), { node: 'not', child: isOwn }] }];
}
