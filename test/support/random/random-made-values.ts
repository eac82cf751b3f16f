/** Random uses of CEL's lists, maps, bytes, parts of times and extensions, around the operands of another generator. */
import type { Seeded } from './seeded.js';

const TEXTS = ['""', '"a"', '"b"', '"ab"', '"é"', '"-"', '"0"', '"T"'];
const INDEXES = ['0', '0', '1', '1', '2', '-1', '9'];
const ZONES = ['', '', '"UTC"', '"Europe/Berlin"', '"America/St_Johns"', '"-08:00"', '@'];
const PARTS = 'FullYear Month Date DayOfMonth DayOfWeek DayOfYear Hours Minutes Seconds Milliseconds'.split(' ');
const TYPES = 'bool int uint double string bytes list map null_type google.protobuf.Timestamp'.split(' ');
const CLAUSES = ['%s', '%s', '%s', '%d', '%.2f', '%e', '%x', '%b', '%o', '%% %s'];

/** `@` is an operand, and `$` with a letter is one of the words below. */
const WORDS: Readonly<Record<string, readonly string[]>> = {
  T: [...TEXTS, '@', '@'],
  I: [...INDEXES, '@'],
  K: ['"a"', '"a"', '"b"', '1', 'true', '@'],
  V: ['@', '@', '@', '@', '1', '2.5', '"a"', 'null', 'b"a"', 'duration("1s")', '[]', '{}', '[@]'],
  Z: ZONES,
  P: PARTS,
  Y: TYPES,
  F: CLAUSES,
  L: [
    '@',
    '@',
    '[$V, $V]',
    '[@]',
    '{$K: $V, $K: $V}',
    '{"a": @}',
    'headers',
    '(@ + [$V])',
    '([$V] + @ + @)',
    '@.map(x, x)',
    '@.map(x, [x, $V])',
    '@.map(x, {"a": x})',
    '@.map(x, x != $V, string(x))',
    '@.map(x, json(x))',
    '@.filter(x, x != $V)',
    '@.filter(x, x > 0)',
    '@.filter(x, x in [@, x])',
    '@.split($T)',
    '@.split($T, $I)',
  ],
};

const VALUES = [
  '$L',
  '$L',
  '$L',
  '$L[$I]',
  '$L[$K]',
  'size($L)',
  'string($L)',
  'headers[@]',
  '$L.join()',
  '$L.join($T)',
  'bool(@)',
  'bytes(@)',
  '(bytes(@) + $V)',
  'type(@)',
  'base64.encode(@)',
  'base64.decode(@)',
  'hex($L)',
  'string(base64.decode(base64.encode(@)))',
  'timestamp(@).get$P($Z)',
  '@.get$P()',
  'duration(@).getSeconds()',
  '@.upperAscii()',
  '@.trim()',
  '@.reverse()',
  'strings.quote(@)',
  '@.charAt($I)',
  '@.substring($I)',
  '@.substring($I, $I)',
  '@.indexOf($T)',
  '@.indexOf($T, $I)',
  '@.lastIndexOf($T)',
  '@.lastIndexOf($T, $I)',
  '@.replace($T, $T)',
  '@.replace($T, $T, $I)',
  '"$F".format([$V])',
  '"$F $F".format($L)',
  '@.format([$V])',
];

const CONDITIONS = [
  '$L == $L',
  '$L != @',
  '$V in $L',
  '$L.exists(y, y == $V)',
  '$L.all(y, y in $L)',
  '$L[$I] == $V',
  '$L[$K] == $V',
  'type(@) == $Y',
  'type($L[$I]) in [$Y, $Y, $Y]',
  '@.matches(@)',
  'size(string($L)) % 2 == 0',
  'has($L.a)',
  'size("$F".format([$V])) % 2 == 0',
  'bytes(@) in $L',
];

export function randomMadeValue(random: Seeded, operand: () => string): string {
  return filled(random, random.pick(VALUES), operand);
}

export function randomMadeCondition(random: Seeded, operand: () => string): string {
  return filled(random, random.pick(CONDITIONS), operand);
}

function filled(random: Seeded, form: string, operand: () => string): string {
  return form.replaceAll(/@|\$(\w)/g, (_, letter: string | undefined) =>
    letter === undefined ? operand() : filled(random, random.pick(WORDS[letter]!), operand),
  );
}
