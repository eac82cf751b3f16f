/** Says what to write instead of a function that a filter doesn't have. */
import { suggestionSentence } from '../../../../../core/suggestion.js';
import { FUNCTIONS } from '../../../functions/table.js';
import { nearestWord } from '../../nearest-word.js';

/** The functions that people know from CEL's other extensions or from other languages. They are no misspellings. */
const INSTEAD: readonly (readonly [RegExp, string])[] = [
  // `withHabitsAdvice` answers this one, with a duration from the whole expression.
  [/^now$/, ''],
  [/^(?:any|some|every)$/, 'Test elements with `exists`, `all` or `exists_one`.'],
  [/^(?:slice|distinct|flatten|sort|sortBy)$/, 'Test the elements as they are, with `exists`, `all` or `filter`.'],
  [/^first$/, 'Write `a[0]`.'],
  [/^last$/, 'Write `a[size(a) - 1]`.'],
  [/^intersects$/, 'Write `a.exists(x, x in b)`.'],
  [/^equivalent$/, 'Write `a.all(x, x in b) && b.all(x, x in a)`.'],
  [/^(?:greatest|max)$/, 'Write `(a > b ? a : b)`.'],
  [/^(?:least|min)$/, 'Write `(a < b ? a : b)`.'],
  [/^abs$/, 'Write `(a < 0 ? -a : a)`.'],
  [
    /^(?:of|ofNonZeroValue|none|optMap|optFlatMap)$/,
    'Only `.?` and `[?…]` make an optional, as in `a.?b.orValue("")`.',
  ],
  [/^bind$/, 'Write the value in each place that uses it.'],
  [/^isEmail$/, 'Write a pattern, such as `a.matches("^[^@ ]+@[^@ ]+$")`.'],
  [/^isUuid$/, 'Write `a.matches("(?i)^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$")`.'],
  [/^isIp(?:v[46])?$/, 'Write `isIP(a)`, or `ip(a).family() == 4` for one version.'],
  [/^(?:isIpPrefix|cidr_?match|in_?(?:cidr|ip_?range|subnet))$/i, 'Write `cidr("10.0.0.0/8").containsIP(a)`.'],
  [/^(?:is(?:Uri|Host)\w*|test|regex)$/, 'Match a pattern with `name.matches("^a")`.'],
  [/^includes$/, 'Write `a.contains("x")` for a string, or `"x" in a` for a list.'],
  [/^(?:len|length|count)$/, 'Use `size(x)`.'],
  [/^(?:to)?(?:lower|upper)(?:case)?$/i, 'Use `x.lowerAscii()` or `x.upperAscii()`.'],
  [/^(?:decode|encode)$/, 'For base64, write `string(base64.decode(a))` or `base64.encode(bytes(a))`.'],
  [/^not$/i, 'Write `!(…)`.'],
];

/** `name` is the last part of a qualified name, so `abs` for `math.abs`. */
export function insteadOf(name: string): string {
  const names = [...FUNCTIONS.keys()];
  const nearest = nearestWord(name, names);
  const known = INSTEAD.find(([pattern]) => pattern.test(name))?.[1];
  return known ?? (nearest === undefined ? `It has ${names.join(', ')}.` : suggestionSentence(nearest));
}
