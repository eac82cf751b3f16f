/**
 * Suggests CEL for a refused expression that was written for jq, SQL, Kibana or another Kafka UI, or that has a hyphen
 * or a dot in a name. A "habit" is such foreign syntax. A suggestion is valid, and selects what the other tool selects.
 * Where that depends on the records, a note says so.
 */
import type { CodecName } from '../../../../../core/codecs.js';
import { Refusal, isAllowed } from '../../../../../core/error-codes.js';
import { CEL_LIMITS } from '../../../../../core/limits/expression-limits.js';
import { COMPILED_PATTERNS_MAX } from '../../../../../core/limits/limits.js';
import { shellWord } from '../../../../../core/shell-word.js';
import { suggestionSentence } from '../../../../../core/suggestion.js';
import { refuseIn } from '../../../../../core/text-place.js';
import { unlessThrown } from '../../../../../core/unless-thrown.js';
import { QUOTED } from '../build.js';
import { canonicalText } from '../canonical.js';
import { checkCel } from '../check.js';
import { parseCel } from '../parse.js';
import type { CelNode } from '../tree.js';
import { clockAdvice } from './clock.js';
import { fromJq, JQ_LIST, looksLikeJq } from './jq.js';
import { fromKibana, joinsWords, looksLikeKibana, type Mapping } from './kibana.js';
import { fromSql, looksLikeSql } from './sql.js';
import { NoTranslation } from './translation.js';

/** A longer fix is no help on one line, and compiling it takes over 3 ms. */
export const FIX_LENGTH_MAX = 300;

/** A header's name with dots, as in `headers.error.class`. The name of a method is no part of it. */
const DOTTED_HEADER = /(?<![\w.])(?:record\.headers?|headers)\.(\w+(?:-\w+)*(?:\.\w+(?:-\w+)*\b(?!\s*\())+)/g;

type Rewrite = readonly [RegExp, string];

/** The start of a Redpanda Console script (`return`), or of a query in the Kafka tool yozefu (`from begin`). */
const OPENING = /^\s*(?:return|from\s+begin(?:ning)?(?:\s+where)?)\b(?=\s*[\w("]|\s*!(?!=))(?!\s+in\b)/;

/** A statement of JavaScript. Its first word is no field. */
const SCRIPT = /(?<![\w.])(?:return|const|let|var|if|function)\b(?!\s+in\b)\s*(?:[\w("]|!(?!=))/;

/** After an OPENING, a plain name is a part of the record, and no field. */
const VARIABLES: readonly Rewrite[] = [
  [OPENING, ''],
  [/(?<![\w.])value(?=\s+(?:contains|starts\s+with)\b)/g, 'string(payload)'],
  [/(?<![\w.])value\b/g, 'payload'],
  [/(?<![\w.])partitionID\b/g, 'partition'],
  [/(?<![\w.])timestamp\s*([<>]=?)\s*("\d+")/g, 'record.time $1 timestamp($2)'],
  [/(?<![\w.])(?:key|offset|partition|topic|size|timestamp)\b(?!\()/g, 'record.$&'],
  [/\.length\b/g, '.size()'],
  [/(payload(?:\.\w+)+)\s*!==?\s*undefined\b/g, 'has($1)'],
  [/(payload(?:\.\w+)+)\s*===?\s*undefined\b/g, '!has($1)'],
  // In those tools, a missing field is unequal to every text and number.
  [/(?<=(?:^|[(&|])\s*)(payload(?:\.\w+)+)\s*!==?\s*("\d+"|\d+)(?=\s*(?:$|[;)&|]))/g, '(!has($1) || $1 != $2)'],
];

/** Applied in order. String literals are masked as `"0"`, `"1"` and so on, including those that a rule writes. */
const REWRITES: readonly Rewrite[] = [
  // JavaScript.
  [/([=!]=)=/g, '$1'],
  [/;\s*$/, ''],
  [/\.includes\(/g, '.contains('],
  // yozefu.
  [/\s+contains\s+("\d+")/g, '.contains($1)'],
  [/\s+starts\s+with\s+("\d+")/g, '.startsWith($1)'],
  [/(?<=(?<![\w.-])\d[\d_]*)_(?=\d)/g, ''],
  // In Kafbat UI, a tombstone has no `record.value`.
  [/!\s*has\(\s*record\.value(?:AsText)?\s*\)/g, '(payload == null)'],
  [/(?<![\w.])has\(\s*record\.value(?:AsText)?\s*\)/g, '(payload != null)'],
  [/(?<![\w.])record\.valueAsText(?=\s*[=!]=\s*null\b)/g, 'payload'],
  [/(?<![\w.])record\.valueAsText\b/g, 'string(payload)'],
  [/(?<![\w.])record\.keyAsText\b/g, 'record.key'],
  [/(?<![\w.])record\.value\b/g, 'payload'],
  [DOTTED_HEADER, "headers['$1']"],
  [/(?<![\w.])record\.headers?\b/g, 'headers'],
  // Both kafbat and Conduktor count milliseconds.
  [/(?<![\w.])record\.timestampMs\b/g, 'record.timestamp'],
  [/(?<=^|[(&|]\s*)record\.timestamp\s*([<>=!]=?)\s*(\d+)(?=\s*(?:$|[)&|]))/g, "record.time $1 timestamp($2, 'ms')"],
  [/(?<![\w.]|[*/%]\s*)record\.timestamp\s*\/\s*1000(?![\w.])/g, 'int(record.time)'],
  [/(?<=has\(\s*)record\.timestamp\b/g, 'record.time'],
  [/(?<![\w.])record\.timestamp\b(?=\.|\s*[-+<>=!]=?\s*(?:timestamp|duration|now)\b)/g, 'record.time'],
  [/(?<![\w.])record\.timestamp\b/g, '(int(record.time) * 1000 + record.time.getMilliseconds())'],
  // The name of a field as jq writes it, such as `.a."b-c"`.
  [/^\s*\.(?=[A-Za-z_["])/, 'payload.'],
  [/\.(?:\[("\d+")\]|("\d+"))/g, '[$1$2]'],
  [/\.([A-Za-z_]\w*(?:-\w+)+)/g, "['$1']"],
  [/(?<![\w.-])[A-Za-z_]\w*(?:-\w+)+/g, "payload['$&']"],
];

/** What to write for a name, if the whole expression can't be offered. */
const NAMES: readonly (readonly [RegExp, string])[] = [
  [/(?<![\w.])record\.value\b/, 'Write `payload` for `record.value`.'],
  [/(?<![\w.])record\.valueAsText\b/, 'Write `string(payload)` for `record.valueAsText`.'],
  [/(?<![\w.])record\.keyAsText\b/, 'Write `record.key` for `record.keyAsText`.'],
  [/(?<![\w.])record\.headers?\b/, 'The headers are `headers`, as in `headers["error.class"]`.'],
  [
    /(?<![\w.])record\.timestamp(?:Ms)?\b/,
    'Compare `record.time` with a time, as in `timestamp(1769846400000, "ms")`.',
  ],
  [
    /(?<![\w.])headers(?:\.\w+|\[""\])(?:\[""\]|\.\w+\b(?!\s*\())/,
    'Write `headers["a.b"]` for a name with dots, and `json(headers.a).b` for JSON in a header.',
  ],
  [/\slimit\s+\d/, 'Leave out `limit`. In winnow grep, that is -m.'],
  [
    /^\s*from\s+(?:end\b|[\d"])/,
    'Write `from begin` to have the rest translated, and choose the start with --since, --newest or `record.offset >= 42`.',
  ],
  [/(?<![\w.])sets\.contains\(/, 'To test that the list `a` has all of `b`, write `b.all(x, x in a)`.'],
];

/** The other ways to read a query of Kibana. */
const MAPPINGS: readonly (readonly [Mapping, string])[] = [
  [{ seeksWords: true }, 'To find the words within a string'],
  [{ quotesNumbers: true }, 'If the numbers are in quotes'],
  [{ isFlat: true }, 'If the dots are part of a name'],
];

const KIBANA_USE = 'Compare with `==`, as in `level == "ERROR"`, and join tests with `&&` or `||`.';
const JQ_USE =
  'This jq has no exact translation. In CEL, write `a.b` for `.a.b`. A missing field is unknown instead of null, so test it with `has(a)`, and `<` compares only values of one type.';
const SQL_USE =
  'This SQL has no exact translation. In CEL, write `==`, `&&`, `||` and `a in [1, 2]`. Unlike in SQL, `a != 1` selects a field that is null.';
const STORED_TEXT =
  '`string(payload)` is compact JSON. For the text as it is stored, use the codec text (--codec text).';

/** An id such as `ORD-1042`, a UUID or an e-mail address. It would be read as a subtraction, or not at all. */
const BARE_VALUE = /^(?:(?=.*\d)\w+(?:-\w+)+|[\w.+-]+@[\w-]+(?:\.[\w-]+)+)$/;

/** Words that no other language with a translation has. */
const SQL_ONLY = /<>|(?:^|\s)(?:where|between|like|is)\s/i;

/** The name `now`, or a call such as `Date.now()`. */
const NOW = /(?<![\w.])now\b|\.now\s*\(/;

/** Returns the CEL for a text, or undefined if it is refused. */
type Offer = (text: string | undefined) => string | undefined;

/** Returns the message of a refusal at `index`, extended by a CEL version of the whole expression if there is one. */
export function withHabitsAdvice(detail: string, text: string, index: number, codec: CodecName): string {
  const offer: Offer = (rewritten) => {
    const tree = rewritten === undefined ? undefined : validTree(rewritten, codec);
    return tree && canonicalText(tree);
  };
  const [mistake = '', ...ownAdvice] = detail.split(/(?<=\.) (?=[A-Z])/);
  const isShort = text.length <= FIX_LENGTH_MAX;
  const search = isShort && BARE_VALUE.test(text) ? offer(`search("${text}")`) : undefined;
  if (search !== undefined)
    return `A filter needs a condition such as \`mode == "safe"\`, but this is only a value. ${suggestionSentence(search)}`;
  const bare = text.slice(0, CEL_LIMITS.source_bytes_max).replaceAll(QUOTED, '""');
  const isJq = isShort && looksLikeJq(bare) && !looksLikeKibana(text);
  const isSql = isShort && !isJq && looksLikeSql(bare) && !looksLikeKibana(text) && !OPENING.test(bare);
  const translated = isJq || isSql ? translationAdvice(text, isJq ? fromJq : fromSql, offer) : [];
  if (translated.length > 0 || isJq) {
    const each = JQ_LIST.exec(text)?.[1] ?? '.[]';
    if (translated.length === 0) translated.push(JQ_USE);
    if (each !== '.[]') translated.push(`To test each element in a file, use winnow grep --each ${shellWord(each)}`);
    if (NOW.test(bare)) translated.push(clockAdvice(text));
    return [mistake, ...translated].join(' ');
  }
  // Don't just rewrite SQL with `!=`: that operator selects a null in CEL, but not in SQL.
  const meant = isShort && !(isSql && bare.includes('!=')) ? offer(rewriteForeignSyntax(text)) : undefined;
  const isKibana = isShort && meant === undefined && looksLikeKibana(text);
  const names = NAMES.flatMap(([name, advice]) => (name.test(bare) ? advice : []));
  // For an unknown `record.x`, the checker advises a payload field. Drop that advice if `x` is another tool's name.
  const fallback = names.length > 0 && text.endsWith('record.', index) ? names : [...ownAdvice, ...names];
  const advice = isKibana ? kibanaAdvice(text, offer) : habitsAdvice(bare, meant, fallback, codec);
  const words = isShort && joinsWords(text) ? offer(fromKibana(text)) : undefined;
  if (words !== undefined) advice.push(`To search for the words, write \`${words}\`.`);
  if (isSql && meant === undefined && words === undefined && SQL_ONLY.test(bare)) advice.push(SQL_USE);
  if (NOW.test(isKibana ? text : bare)) advice.push(clockAdvice(text));
  return [mistake, ...advice].join(' ');
}

/** Offers the exact filter, and a shorter one for fields of one type. Returns no advice if the text wasn't understood. */
function translationAdvice(text: string, translate: typeof fromJq, offer: Offer): string[] {
  let reason = '';
  const [exact, short] = [false, true].map((hasOneType) => {
    try {
      const filter = translate(text, hasOneType);
      // `offer` doesn't compile patterns, so it doesn't count them.
      return filter.split('.matches(').length - 1 > COMPILED_PATTERNS_MAX ? undefined : offer(filter);
    } catch (thrown) {
      if (!(thrown instanceof NoTranslation)) throw thrown;
      reason = thrown.message;
      return undefined;
    }
  });
  const advice = exact === undefined ? [reason].filter(Boolean) : [suggestionSentence(exact)];
  if (short !== undefined && short !== exact)
    advice.push(`If each field has only the expected type, write \`${short}\`.`);
  return advice;
}

function kibanaAdvice(text: string, offer: Offer): string[] {
  const meant = offer(fromKibana(text));
  if (meant === undefined) return [KIBANA_USE];
  const others = MAPPINGS.flatMap(([mapping, when]) => {
    const other = offer(fromKibana(text, mapping)) ?? meant;
    return other === meant ? [] : `${when}, write \`${other}\`.`;
  });
  return [suggestionSentence(meant), ...others];
}

/** `bare` is the expression with its string literals emptied. `meant` is its translation, if there is one. */
function habitsAdvice(bare: string, meant: string | undefined, fallback: string[], codec: CodecName): string[] {
  if (meant === undefined) {
    if (SCRIPT.test(bare))
      return ['A filter is one condition, without statements, as in `id == 2 && record.key == "a"`.'];
    return fallback;
  }
  const advice = [suggestionSentence(meant)];
  if (meant.includes('string(payload)') && bare.includes('valueAsText') && codec !== 'text') advice.push(STORED_TEXT);
  const [[written, name] = []] = bare.matchAll(DOTTED_HEADER);
  if (written !== undefined && /^headers(?:\.[A-Za-z_]\w*)+$/.test(written)) {
    const inHeader = name!.replace(/\w+/, 'json(headers.$&)');
    advice.push(`For JSON in a header, write \`${inHeader}\`, and for a field of the payload \`payload.${written}\`.`);
  }
  return advice;
}

/** Returns undefined if the text is refused. */
export function validTree(text: string, codec: CodecName): CelNode | undefined {
  const tree = unlessThrown(() => parseCel(text), Refusal);
  return tree && isAllowed(() => checkCel(tree, codec, refuseIn(text))) ? tree : undefined;
}

/** Rewrites other tools' syntax as CEL. Returns undefined if there is none. The result may still be invalid. */
export function rewriteForeignSyntax(text: string): string | undefined {
  const quoted: string[] = [];
  const mask = (one: string): string => (one.startsWith('//') ? '' : `"${quoted.push(one) - 1}"`);
  const masked = text.replaceAll(QUOTED, mask);
  const habits = OPENING.test(masked) ? [...VARIABLES, ...REWRITES] : REWRITES;
  const rewritten = habits.reduce(
    (rest, [habit, instead]) => rest.replace(habit, instead).replaceAll(/'[^']*'/g, mask),
    masked,
  );
  if (rewritten === masked) return undefined;
  // Conduktor's SQL has the same names as its CEL.
  return rewritten
    .replaceAll(/\sand\s/gi, ' && ')
    .replaceAll(/\sor\s/gi, ' || ')
    .replaceAll(/(?<![=!<>])=(?!=)/g, '==')
    .replaceAll(/"(\d+)"/g, (_, at) => quoted[Number(at)]!);
}
