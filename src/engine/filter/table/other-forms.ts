/**
 * Tells a value in another form from one that is none, when a conversion such as `double(price)` fails.
 * `"12,50"` and `"BOI="` are prices that it can't read, so the row can't be judged. `""` and `"unknown"` are no prices.
 */
import type { Path } from '../../../core/record/path.js';
import type { Predicate } from '../ir.js';
import { objectTest, patternTest, retypedTest } from './event-tests.js';

const NUMBER = String.raw`^(?:[A-Z]{3} |[A-Z]{0,2}\p{Sc}|[-+( ])*\.?\d`;

/** Connect writes a decimal so, unless it is told otherwise. */
const BASE64 = '^(?:[A-Za-z0-9+/]{4})*[A-Za-z0-9+/]{2}[A-Za-z0-9+/=]{2}$';

/** `"Free"` is base64 too, but a column of decimals has few such values, and all its others give the view's warning. */
const WORD = '^(?:[A-Z]?[a-z]+|[A-Z]+)$';

const OF_INTEGER = { others: `${NUMBER}|${BASE64}`, own: String.raw`^[+-]?\d+$|${WORD}` };

/** By the function's name. A text of its `own` form fails only by its value, such as February 30. */
const FORMS = new Map<string, { readonly others: string; readonly own: string }>([
  ['int', OF_INTEGER],
  ['uint', OF_INTEGER],
  ['double', { ...OF_INTEGER, own: String.raw`^[+-]?(?:\d+\.?\d*|\.\d+)(?:[Ee][+-]?\d+)?$|${WORD}` }],
  ['base64.decode', { others: NUMBER, own: BASE64 }],
  [
    'timestamp',
    {
      others: String.raw`${NUMBER}|\d:\d\d`,
      own: String.raw`^0000-|^\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d:[\d.]+(?:[Zz]|[+-]\d\d:?\d\d)$`,
    },
  ],
  ['duration', { others: String.raw`${NUMBER}|^-?PT?\d`, own: String.raw`^[+-]?(?:[\d.]+(?:[muµn]s|[hms]))+$` }],
  ['bool', { others: '(?i)^(?:t|f|true|false|y|n|yes|no|on|off)$', own: '^$' }],
]);

/** Each matches if the column at `path`, which this function gets as it is, has a value in another form. */
export function otherFormTests(name: string, path: Path): Predicate[] {
  const forms = FORMS.get(name);
  if (forms === undefined) return [];
  // Debezium writes a decimal without a fixed scale as an object.
  const tests = [objectTest(path), textTest(path, forms.others, forms.own)];
  // A count that is no time in seconds has another unit.
  if (name === 'timestamp') tests.push(retypedTest(path, ['string']));
  return tests;
}

/** The same for a column that is edited first, as in `double(price.trim())`. Its own form is unknown, but is no base64. */
export function otherEncodingTests(name: string, path: Path): Predicate[] {
  const forms = FORMS.get(name);
  return forms?.others === OF_INTEGER.others ? [objectTest(path), textTest(path, BASE64, forms.own)] : [];
}

function textTest(path: Path, pattern: string, except: string): Predicate {
  return { node: 'all', children: [patternTest(path, pattern), { node: 'not', child: patternTest(path, except) }] };
}
