/**
 * For views with `as_table`: when a conversion such as `double(price)` fails, tells a changed format from junk.
 * `"12,50"` and `"BOI="` (base64) are prices in another format, so the row can't be evaluated. `""` and `"unknown"` are
 * not prices at all, so the row simply doesn't match.
 */
import type { Path } from '../../../core/record/path.js';
import type { Predicate } from '../ir.js';
import { objectTest, patternTest, retypedTest } from './event-tests.js';

const NUMBER = String.raw`^(?:[A-Z]{3} |[A-Z]{0,2}\p{Sc}|[-+( ])*\.?\d`;

/** Base64 is how Kafka Connect writes a decimal by default. */
const BASE64 = '^(?:[A-Za-z0-9+/]{4})*[A-Za-z0-9+/]{2}[A-Za-z0-9+/=]{2}$';

/**
 * Plain words such as `"Free"` are valid base64 too, but count as junk. Few base64 decimals look like a word, and the
 * column's other values still trigger the view's warning.
 */
const WORD = '^(?:[A-Z]?[a-z]+|[A-Z]+)$';

const OF_INTEGER = { others: `${NUMBER}|${BASE64}`, own: String.raw`^[+-]?\d+$|${WORD}` };

/**
 * Regexes by function name. `own` is the format that the function reads, in which only a bad value fails, such as
 * February 30. `others` matches the same kind of value in other formats.
 */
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

/** For a column that is passed directly to the function `name`: each test matches a value in another format. */
export function otherFormTests(name: string, path: Path): Predicate[] {
  const forms = FORMS.get(name);
  if (forms === undefined) return [];
  // Debezium writes a decimal without a fixed scale as an object.
  const tests = [objectTest(path), textTest(path, forms.others, forms.own)];
  // If `timestamp()` fails on a number, the number must be in another unit than seconds.
  if (name === 'timestamp') tests.push(retypedTest(path, ['string']));
  return tests;
}

/** For a column that is edited first, as in `double(price.trim())`. Only base64 and objects count as other formats. */
export function otherEncodingTests(name: string, path: Path): Predicate[] {
  const forms = FORMS.get(name);
  return forms?.others === OF_INTEGER.others ? [objectTest(path), textTest(path, BASE64, forms.own)] : [];
}

function textTest(path: Path, pattern: string, except: string): Predicate {
  return { node: 'all', children: [patternTest(path, pattern), { node: 'not', child: patternTest(path, except) }] };
}
