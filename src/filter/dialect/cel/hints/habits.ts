/** Rewrites a refused expression that was written for jq or for another Kafka UI, or that has a hyphen in a name. */
import type { CodecName } from '../../../../core/codecs.js';
import { Refusal } from '../../../../core/error-codes.js';
import { refuseIn } from '../../../../core/text-place.js';
import { QUOTED } from '../build.js';
import { canonicalText } from '../canonical.js';
import { checkCel } from '../check.js';
import { parseCel } from '../parse.js';
import type { CelNode } from '../tree.js';

/** A longer fix is no help on one line, and compiling it takes over 3 ms. */
export const FIX_LENGTH_MAX = 300;

/** Each text in quotes is `"N"` while these apply. They apply in order. */
const HABITS: readonly (readonly [RegExp, string])[] = [
  [/(?<![\w.])record\.valueAsText\b/g, 'string(payload)'],
  [/(?<![\w.])record\.keyAsText\b/g, 'record.key'],
  [/(?<![\w.])record\.value\b/g, 'payload'],
  [/(?<![\w.])record\.headers\b/g, 'headers'],
  [/(?<![\w.])record\.timestamp(?:Ms)?\s*([<>=!]=?)\s*(\d{13})\b/g, "record.time $1 timestamp($2, 'ms')"],
  [/(?<![\w.])record\.timestamp(?:Ms)?\b/g, 'record.time'],
  [/^\s*(?:\.\[\]\s*\|\s*)?select\s*\((.*)\)\s*$/s, '$1'],
  [/(?<![\w\])"]\s*)\.(?=[A-Za-z_["])|(?<=\b(?:and|or|in)\s+)\./g, 'payload.'],
  [/\.(?:\[("\d+")\]|("\d+"))/g, '[$1$2]'],
  [/\s*\|\s*(?:test|match)\(/g, '.matches('],
  [/\s*\|\s*(starts|ends)with\(/g, '.$1With('],
  [/\s*\|\s*contains\(/g, '.contains('],
  [/\s*\|\s*length\b/g, '.size()'],
  [/\.([A-Za-z_]\w*(?:-\w+)+)/g, "['$1']"],
  [/(?<![\w.'-])[A-Za-z_]\w*(?:-\w+)+/g, "payload['$&']"],
];

/** Returns the detail of a refusal, with the whole expression in CEL as its advice if that can be told. */
export function withHabitsAdvice(detail: string, text: string, codec: CodecName): string {
  const rewritten = text.length <= FIX_LENGTH_MAX ? withoutHabits(text) : undefined;
  const tree = rewritten === undefined ? undefined : validTree(rewritten, codec);
  return tree === undefined
    ? detail
    : `${detail.split(/(?<=\.) (?=[A-Z])/)[0]} Did you mean \`${canonicalText(tree)}\`?`;
}

/** Returns undefined if the text is refused. */
export function validTree(text: string, codec: CodecName): CelNode | undefined {
  try {
    const tree = parseCel(text, refuseIn(text));
    checkCel(tree, codec, refuseIn(text));
    return tree;
  } catch (thrown) {
    if (thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}

function withoutHabits(text: string): string | undefined {
  const quoted: string[] = [];
  const masked = text.replaceAll(QUOTED, (one) => (one.startsWith('//') ? '' : `"${quoted.push(one) - 1}"`));
  const rewritten = HABITS.reduce((rest, [habit, instead]) => rest.replace(habit, instead), masked);
  if (rewritten === masked) return undefined;
  return rewritten
    .replaceAll(/\s(and|or)\s/g, (_, word) => (word === 'and' ? ' && ' : ' || '))
    .replaceAll(/"(\d+)"/g, (_, at) => quoted[Number(at)]!);
}
